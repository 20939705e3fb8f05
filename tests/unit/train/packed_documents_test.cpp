// From the data loader to the loss: documents packed into rows have the logits and the loss that they have alone.
#include "rhea/data/loader/data_loader.h"
#include "rhea/models/build_model.h"
#include "rhea/train/microbatch.h"
#include "tests/unit/data/fixtures.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/tensor.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr std::int64_t kPackedVocab = 97, kPackedSeqLen = 32;

std::unique_ptr<Model> model_for_packing() {
  auto model =
      build_model({.family = "llama3", .flavor = "debugmodel_2l", .vocab_size = kPackedVocab, .max_seq_len = kPackedSeqLen});
  model->materialize(at::kCPU, 7);
  return model;
}

// Lengths 1 to kPackedSeqLen + 1: none is over-long.
test::Documents some_documents() {
  test::Documents documents = test::distinct_documents(40, 11, kPackedSeqLen + 1);
  documents.push_back(std::vector<std::int32_t>(kPackedSeqLen + 1, 5));
  for (auto& document : documents) {
    for (std::int32_t& token : document) {
      token = token * 31 % static_cast<std::int32_t>(kPackedVocab);
    }
  }
  return documents;
}

class Packings : public ::testing::TestWithParam<Packing> {
 protected:
  std::vector<Batch> batches() const {
    const test::Folder folder;
    DataLoaderOptions options;
    options.seq_len = kPackedSeqLen;
    options.local_batch_size = 3;
    options.epochs = 1;
    options.document_mask = true;
    options.packing = GetParam();
    DataLoader loader(test::make_corpus(folder, documents_, kPackedVocab), options);
    std::vector<Batch> batches;
    while (auto step = loader.next_step()) {
      batches.push_back(std::move(step->at(0)));
    }
    return batches;
  }

  const test::Documents documents_ = some_documents();
};

TEST_P(Packings, EachDocumentHasTheLogitsThatItHasAlone) {
  const c10::NoGradGuard no_grad;
  const auto model = model_for_packing();
  std::int64_t compared = 0;
  for (const Batch& batch : batches()) {
    const Microbatch microbatch = to_microbatch(batch, at::kCPU);
    const at::Tensor packed = model->hidden_states(microbatch.inputs);
    const double scale = packed.abs().max().item<double>();
    const std::span starts(batch.document_starts);
    for (std::int64_t row = 0; row < batch.rows; ++row) {
      const auto of_row = starts.subspan(row * kPackedSeqLen, kPackedSeqLen);
      for (std::int64_t first = 0, last = 0; first < kPackedSeqLen; first = last) {
        last = std::upper_bound(of_row.begin(), of_row.end(), of_row[first]) - of_row.begin();
        const at::Tensor alone =
            model->hidden_states({microbatch.inputs.tokens.narrow(0, row, 1).narrow(1, first, last - first).contiguous(), {}});
        const at::Tensor in_row = packed.narrow(0, row, 1).narrow(1, first, last - first);
        // The same sums in another blocking: a few units in the last place of fp32.
        ASSERT_LE((in_row - alone).abs().max().item<double>(), 1e-5 * scale);
        compared += 1;
      }
    }
  }
  EXPECT_GE(compared, 40);
}

// Concat is not among them: what stands behind a cut does not see what stood before it.
class WholePackings : public Packings {};

TEST_P(WholePackings, TheLossIsThatOfTheDocumentsOneByOne) {
  const c10::NoGradGuard no_grad;
  const auto model = model_for_packing();
  double packed = 0, alone = 0;
  std::int64_t packed_targets = 0, alone_targets = 0;
  for (const Batch& batch : batches()) {
    const Microbatch microbatch = to_microbatch(batch, at::kCPU);
    packed += microbatch.valid_labels > 0 ? model->loss_sum(microbatch.inputs, microbatch.labels).item<double>() : 0.0;
    packed_targets += microbatch.valid_labels;
  }
  for (const auto& document : documents_) {
    const std::int64_t targets = std::ssize(document) - 1;
    if (targets > 0) {
      const at::Tensor tokens = at::tensor(std::vector<std::int64_t>(document.begin(), document.end())).unsqueeze(0);
      alone += model->loss_sum({tokens.narrow(1, 0, targets).contiguous(), {}}, tokens.narrow(1, 1, targets).contiguous())
                   .item<double>();
      alone_targets += targets;
    }
  }
  EXPECT_EQ(packed_targets, alone_targets);
  EXPECT_NEAR(packed, alone, 1e-5 * alone);
}

// Two rows of which 70 and 3 positions matter, in rows of 1,000.
TEST(Microbatch, LeavesOutWhatComesAfterTheLastTarget) {
  const c10::NoGradGuard no_grad;
  constexpr std::int64_t kLong = 1000;
  Batch batch;
  batch.rows = 2;
  batch.seq_len = kLong;
  batch.valid_labels = 73;
  batch.tokens.assign(2 * kLong, 1);
  batch.labels.assign(2 * kLong, kIgnoredLabel);
  batch.document_starts.assign(2 * kLong, 0);
  std::fill_n(batch.labels.begin(), 70, 2);
  std::fill_n(batch.labels.begin() + kLong, 3, 3);
  const Microbatch microbatch = to_microbatch(batch, at::kCPU);
  EXPECT_EQ(microbatch.labels.sizes(), (std::vector<std::int64_t>{2, 128}));
  EXPECT_EQ(microbatch.num_tokens(), 2 * kLong);
  EXPECT_EQ(microbatch.inputs.tokens.sizes(), microbatch.labels.sizes());
  EXPECT_EQ(microbatch.inputs.document_starts.sizes(), microbatch.labels.sizes());

  auto model = build_model({.family = "llama3", .flavor = "debugmodel_2l", .vocab_size = kPackedVocab, .max_seq_len = kLong});
  model->materialize(at::kCPU, 7);
  const auto whole = [](const std::vector<std::int64_t>& values) { return at::tensor(values).view({2, kLong}); };
  const double expected = model->loss_sum({whole(batch.tokens), {}}, whole(batch.labels)).item<double>();
  EXPECT_NEAR(model->loss_sum(microbatch.inputs, microbatch.labels).item<double>(), expected, 1e-5 * expected);

  std::fill(batch.labels.begin(), batch.labels.end(), kIgnoredLabel);
  EXPECT_EQ(to_microbatch(batch, at::kCPU).num_computed(), 2 * 64);  // other ranks may need this one to compute with them
}

INSTANTIATE_TEST_SUITE_P(All, Packings,
                         ::testing::Values(Packing::kConcat, Packing::kFirstFit, Packing::kBestFit, Packing::kGreedy));
INSTANTIATE_TEST_SUITE_P(All, WholePackings, ::testing::Values(Packing::kFirstFit, Packing::kBestFit, Packing::kGreedy));

}  // namespace
}  // namespace rhea
