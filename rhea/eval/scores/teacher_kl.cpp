#include "rhea/eval/scores/teacher_kl.h"

#include "rhea/core/error.h"
#include "rhea/core/printable.h"
#include "rhea/core/stop_signal.h"

#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

ops::LazyLogits lazy_logits(Model& model, const ModelInputs& inputs) {
  auto [hidden, head] = model.forward(inputs);
  return {.hidden = hidden.flatten(0, 1), .head = std::move(head)};
}

struct KlTotals {
  double forward = 0, reverse = 0;
  std::int64_t tokens = 0;
};

// Packs continuations into one row, and adds their divergences to the totals of their examples.
class KlRow {
 public:
  KlRow(Model& model, Model& teacher)
      : model_(&model), teacher_(&teacher), context_(std::min(model.shape().max_seq_len, teacher.shape().max_seq_len)) {}

  // A continuation that is longer than the context loses its beginning.
  void add(const Continuation& scored, KlTotals& totals) {
    constexpr std::int64_t kRowTokens = 1024;
    const std::int64_t end = std::ssize(scored.tokens) - 1, first = std::max<std::int64_t>(0, end - context_);
    if (std::ssize(tokens_) + end - first > std::min(kRowTokens, context_)) {
      flush();
    }
    const auto start = static_cast<std::int32_t>(tokens_.size());
    for (std::int64_t i = first; i < end; ++i) {
      tokens_.push_back(scored.tokens[i]);
      starts_.push_back(start);
      owners_.push_back(i + 1 >= scored.score_from ? &totals : nullptr);
    }
  }

  void flush() {
    if (tokens_.empty()) {
      return;
    }
    std::vector<std::int32_t> is_scored(owners_.size());
    std::ranges::transform(owners_, is_scored.begin(), [](const KlTotals* owner) { return owner != nullptr ? 1 : 0; });
    const auto row = [this](const std::vector<std::int32_t>& values, at::ScalarType dtype) {
      return at::tensor(values, at::kInt).unsqueeze(0).to(model_->device(), dtype);
    };
    const ModelInputs inputs{
        .tokens = row(tokens_, at::kLong), .document_starts = row(starts_, at::kInt), .share_prefixes = true};
    const ops::KlDivergence kl = kl_divergence(*model_, *teacher_, inputs, row(is_scored, at::kBool), {});
    const at::Tensor forward = kl.forward.cpu(), reverse = kl.reverse.cpu();
    for (std::int64_t i = 0; i < std::ssize(owners_); ++i) {
      if (KlTotals* owner = owners_[i]) {
        owner->forward += forward.accessor<float, 1>()[i];
        owner->reverse += reverse.accessor<float, 1>()[i];
        ++owner->tokens;
      }
    }
    tokens_.clear();
    starts_.clear();
    owners_.clear();
  }

 private:
  Model *model_, *teacher_;
  std::int64_t context_;
  std::vector<std::int32_t> tokens_, starts_;
  std::vector<KlTotals*> owners_;  // null: the token's prediction is not scored
};

// GGUF files pad the vocabulary to the size of the embedding with tokens named [PAD123].
std::string_view token_or_nothing(const Tokenizer& tokenizer, std::int32_t id) {
  const std::string_view token = id < tokenizer.vocab_size() ? tokenizer.token(id) : "";
  return token == fmt::format("[PAD{}]", id) ? "" : token;
}

}  // namespace

void require_same_vocabulary(const std::string& teacher, const Tokenizer& teacher_tokenizer, const std::string& student,
                             const Tokenizer& tokenizer, std::int64_t size) {
  const auto shown = [](std::string_view token) { return token.empty() ? "unused" : '"' + printable(token) + '"'; };
  for (std::int32_t id = 0; id < size; ++id) {
    const std::string_view ours = token_or_nothing(tokenizer, id), theirs = token_or_nothing(teacher_tokenizer, id);
    if (ours != theirs) {
      fail_usage(
          "the teacher {} has another tokenizer than {}: token {} is {} for the teacher and {} for the student. Choose a teacher "
          "of the same family, or fine-tune on answers that the teacher has written",
          teacher, student, id, shown(theirs), shown(ours));
    }
  }
}

ops::KlDivergence kl_divergence(Model& student, Model& teacher, const ModelInputs& inputs, const at::Tensor& mask,
                                const ops::KlOptions& options) {
  ops::LazyLogits targets;
  {
    const c10::NoGradGuard no_grad;
    targets = lazy_logits(teacher, inputs);
  }
  return ops::linear_kl_divergence(lazy_logits(student, inputs), targets, mask.flatten(), options);
}

bool add_teacher_kl(Model& model, Model& teacher, const std::function<Example(std::int64_t i)>& example,
                    std::span<Outcome> outcomes) {
  const c10::NoGradGuard no_grad;
  std::vector<KlTotals> totals(outcomes.size());
  KlRow row(model, teacher);
  for (std::int64_t i = 0; i < std::ssize(outcomes); ++i) {
    for (const Continuation& scored : example(i).scored) {
      if (stop_requested()) {
        return false;
      }
      row.add(scored, totals[i]);
    }
  }
  row.flush();
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const auto tokens = static_cast<double>(std::max<std::int64_t>(1, totals[i].tokens));
    outcomes[i].scores["kl"] = totals[i].forward / tokens;
    outcomes[i].scores["reverse_kl"] = totals[i].reverse / tokens;
  }
  return true;
}

}  // namespace rhea
