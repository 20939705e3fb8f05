#include "rhea/eval/scores/saved_results.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log_details.h"
#include "rhea/data/cache/cache_folder.h"
#include "rhea/inference/grammar/lines_shape.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/provenance.h"

#include <ATen/ops/arange.h>
#include <c10/core/GradMode.h>
#include <dlfcn.h>
#include <fmt/ranges.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <sstream>

namespace rhea {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ScoredToken, id, logprob, is_greedy, top)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Completion, tokens, reason, choice)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ExampleResults, logprobs, tokens, is_greedy, is_truncated)

namespace {

std::uint64_t hash_of_own_code() {
  Dl_info library{};
  dladdr(reinterpret_cast<const void*>(&hash_of_own_code), &library);
  static const std::uint64_t hash = xxh64(read_file(library.dli_fname));
  return hash;
}

// Covers what the weights do not show: the precision, the kernels, an adapter's scale and a quantization on load.
std::uint64_t hash_of_probe_logits(Model& model) {
  const c10::NoGradGuard no_grad;
  const std::int64_t length = std::min({std::int64_t{8}, model.shape().max_seq_len, model.shape().vocab_size});
  const at::Tensor tokens = at::arange(length, at::kLong).unsqueeze(0).to(model.device());
  const at::Tensor logits = model.logits(model.hidden_states({.tokens = tokens, .document_starts = {}})).cpu().contiguous();
  return xxh64({static_cast<const char*>(logits.const_data_ptr()), logits.nbytes()});
}

}  // namespace

std::string place_of_saved_results(const std::filesystem::path& cache_folder, Model& model, const Pretrained& source) {
  try {
    const std::filesystem::path folder = cache_folder / fmt::format("results-{}", geteuid());
    prepare_cache(cache_folder);
    std::filesystem::create_directory(folder);
    std::filesystem::permissions(folder, std::filesystem::perms::owner_all);
    Provenance weights;
    record_base(source, weights_fingerprint(source, /*with_adapter=*/true), weights);
    const std::string key = fmt::format("{} {} {}", provenance_json(weights), hash_of_probe_logits(model), hash_of_own_code());
    return folder / fmt::format("{:016x}", xxh64(key));
  } catch (const std::runtime_error& error) {
    log_detail("the results of {} are not cached: {}", source.name, error.what());
    return {};
  }
}

// The bindings make a new member a compile error here.
std::string describe_requests(const RowDecoder& decoder) {
  const auto& [schema, copied, fields, prose, greedy, longest, label_tokens, closing_tokens, lines, shape] = decoder;
  std::string text =
      fmt::format("{}", std::tie(schema, copied, fields, longest.prompt, longest.response, label_tokens, closing_tokens));
  for (const auto& [name, key, is_required, choices] : shape != nullptr ? shape->fields : std::vector<LineField>()) {
    text += fmt::format("\n{}", std::tie(name, key, is_required));
    for (const auto& [labels, most, open, separator, close] : choices) {
      text += fmt::format("{}", std::tie(labels, most, open, separator, close));
    }
  }
  return text;
}

std::string line_of_results(const ExampleResults& results) {
  nlohmann::json json = results;
  if (results.response) {
    json["response"] = *results.response;
  }
  return dump_json(json) + "\n";
}

void save_results(const std::filesystem::path& path, std::span<const std::string> lines) {
  const std::string text = fmt::format("{}", fmt::join(lines, ""));
  try {
    write_file_atomically(path, fmt::format("{}\n{}", xxh64(text), text));
  } catch (const Error& error) {
    log_detail("the results are not cached: {}", error.what());
  }
}

std::vector<ExampleResults> read_saved_results(const std::filesystem::path& path) {
  std::vector<ExampleResults> all;
  try {
    std::istringstream lines(read_file(path));
    std::string line;
    if (!std::getline(lines, line) || line != std::to_string(xxh64(lines.view().substr(line.size() + 1)))) {
      return {};
    }
    while (std::getline(lines, line)) {
      const nlohmann::json json = parse_json(line);
      all.push_back(json.get<ExampleResults>());
      if (json.contains("response")) {
        all.back().response = json["response"].get<Completion>();
      }
    }
  } catch (const std::exception&) {
    return {};  // also for an infinite log-probability, which JSON does not hold
  }
  return all;
}

}  // namespace rhea
