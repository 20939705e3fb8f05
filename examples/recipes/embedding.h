// The parts of embedding.cpp: its keys, its pairs of texts, and a contrastive objective (InfoNCE).
#pragma once

#include <rhea/core/hash.h>
#include <rhea/data/readers/record_reader.h>
#include <rhea/recipe.h>
#include <rhea/tokenizers/tokenizer.h>
#include <rhea/train/plan/indexed_plan.h>

#include <ATen/ops/stack.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>

namespace embedding {

struct EmbeddingConfig : rhea::IndexedFinetuneConfig {
  std::string pairs;
  std::int64_t dim = 128;
  std::int64_t candidates = 256;

  EmbeddingConfig() {
    job.dump_folder = "outputs/embedding";
    training.seq_len = 128;
    training.local_batch_size = validation.local_batch_size = 16;
    training.global_batch_size = 64;
    optimizer.lr = 1e-3;
    validation.share = 0.05;
    validation.freq = 20;
  }

  void declare(rhea::KeyTable& keys) override {
    IndexedFinetuneConfig::declare(keys);
    keys.section("embedding", "The pairs and their embeddings");
    keys.add("pairs", &pairs, "a file of records with the fields query and document", {}, rhea::Saved::kAbsolutePath);
    keys.add("dim", &dim, "the size of an embedding", rhea::at_least(1));
    keys.add("candidates", &candidates, "validation looks for a query's document among so many", rhea::at_least(2));
    keys.set_affects(rhea::Affects::kNothing, {"pairs"});  // they count by their content
  }

  [[nodiscard]] std::unique_ptr<TrainConfig> with_defaults() const override { return std::make_unique<EmbeddingConfig>(); }
};

struct Pairs {
  std::vector<std::string> queries;
  std::vector<std::string> documents;
  std::uint64_t hash = 0;
};

inline Pairs read_pairs(const std::string& path) {
  if (path.empty()) {
    rhea::fail_usage("embedding.pairs is not set: name a file of records with the fields query and document");
  }
  Pairs pairs;
  for (const rhea::SourceFile& file : rhea::find_sources({.paths = {path}})) {
    const auto records = rhea::open_records(file);
    for (rhea::ExampleRecord record; records->next(record.columns);) {
      pairs.queries.push_back(record.text("query"));
      pairs.documents.push_back(record.text("document"));
      pairs.hash = rhea::xxh64(fmt::format("{} {:?} {:?}", pairs.hash, pairs.queries.back(), pairs.documents.back()));
    }
  }
  return pairs;
}

// Embeds a text as the normalized projection of the sum of its hidden states.
struct Encoder {
  const rhea::Tokenizer* tokenizer;
  const rhea::Parameter* projection;
  const rhea::Parameter* log_scale;  // of the similarities: a learned temperature

  // Returns [indices, dim]. Padding follows the text, so a causal model needs no mask.
  at::Tensor embed(rhea::Model& model, const std::vector<std::string>& texts, const at::Tensor& indices) const {
    std::vector<std::vector<std::int32_t>> ids;
    std::int64_t width = 1;
    for (std::int64_t i = 0; i < indices.size(0); ++i) {
      ids.push_back(tokenizer->encode(" " + texts.at(indices[i].item<std::int64_t>())));
      ids.back().resize(std::min(std::ssize(ids.back()), model.shape().max_seq_len));
      width = std::max(width, std::ssize(ids.back()));
    }
    const at::Tensor tokens = at::zeros({indices.size(0), width}, at::kLong);
    const at::Tensor mask = at::zeros({indices.size(0), width, 1});
    for (std::int64_t i = 0; i < indices.size(0); ++i) {
      tokens[i].narrow(0, 0, std::ssize(ids[i])).copy_(at::tensor(ids[i]));
      mask[i].narrow(0, 0, std::ssize(ids[i])).fill_(1);
    }
    const at::Tensor hidden = model.hidden_states({.tokens = tokens.to(model.device()), .document_starts = {}}).to(at::kFloat);
    const at::Tensor vectors = (hidden * mask.to(model.device())).sum(1).matmul(projection->tensor.t());
    return vectors / vectors.norm(2, /*dim=*/1, /*keepdim=*/true);
  }
};

// Call it before build_optimizer().
inline Encoder add_encoder(const rhea::FinetunePlan& plan, rhea::Model& model, std::int64_t dim) {
  rhea::Parameter& projection =
      model.add_parameter("projection.weight", {dim, model.shape().dim}, rhea::Initializer::normal(0.04));
  rhea::Parameter& log_scale = model.add_parameter("log_scale", {1}, rhea::Initializer::zeros());
  materialize(projection, plan.world().device(), plan.config().debug.seed);
  materialize(log_scale, plan.world().device(), plan.config().debug.seed);
  load_parameter(log_scale, at::tensor({3.0}));
  return {.tokenizer = &plan.tokenizer(), .projection = &projection, .log_scale = &log_scale};
}

// Every other document of the step is a negative for a query, in whichever microbatch and on whichever rank it is.
inline rhea::Objective contrastive_objective(const Pairs& pairs, const Encoder& encoder, std::int64_t candidates) {
  const auto encode = [&pairs, encoder](rhea::Model& model, const rhea::Microbatch& batch) {
    const at::Tensor indices = example_indices(batch);
    return at::stack({encoder.embed(model, pairs.queries, indices), encoder.embed(model, pairs.documents, indices)}, 1);
  };
  const auto info_nce = [encoder](const at::Tensor& embeddings, const at::Tensor& /*indices*/) {
    const at::Tensor logits = embeddings.select(1, 0).matmul(embeddings.select(1, 1).t()) * encoder.log_scale->tensor.exp();
    const at::Tensor better_documents = logits.gt(logits.diagonal().unsqueeze(1)).sum(1);
    return rhea::ObjectiveSums{.loss = -logits.log_softmax(1).diagonal().sum(), .metrics = {better_documents.lt(10).sum()}};
  };
  return rhea::batch_objective(encode, info_nce, candidates, {"recall_at_10"});
}

}  // namespace embedding
