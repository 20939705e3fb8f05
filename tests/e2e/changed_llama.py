"""The file that `rhea cp llama` writes, with keys for changes and mistakes, and a PyTorch copy of it with the convolution."""

import functools
import os
import pathlib

import program
import torch
from safetensors.torch import load_file

KEYS = """
struct Changes {
  std::string block = "plain";
  std::string habit = "none";
  std::int64_t step = 0;
};

struct ChangedConfig {
  PretrainConfig base;
  Changes changes;
  void declare(KeyTable& keys) {
    base.declare(keys);
    keys.section("change", "Changes");
    keys.add("block", &changes.block, "plain, gate, residual, conv, centered or pooled");
    keys.add("habit", &changes.habit, "none, list, drop, infinity, head, mean, statistic or state");
    keys.add("step", &changes.step, "of drop and infinity");
  }
};

at::Tensor shifted(const at::Tensor& x, std::int64_t by) {
  return at::constant_pad_nd(x, {0, 0, 1, 1}).narrow(1, 1 - by, x.size(1));
}

struct TransformerBlock {
"""

ADD_TAPS = """      layers_.push_back(add_block(i));
      if (block_ != "plain" && block_ != "residual") {
        taps_.push_back(&add_parameter("layers." + std::to_string(i) + ".taps", {args.dim}, Initializer::zeros()));
      }
"""

MIX_VALUES = """    at::Tensor v = layer.wv(x).unflatten(-1, {args_.kv_heads, args_.head_dim});
    if (block_ == "residual") {
      first_values_ = i == 0 ? v : first_values_;
      v = (v + first_values_) / 2;
    }
"""

CHANGE_INPUT = """  at::Tensor run_layer(std::int64_t i, const at::Tensor& input, const Context& context) override {
    at::Tensor x = input;
    if (block_ == "gate") {
      x = x * (1 + taps_[i]->tensor.tanh());
    } else if (block_ == "pooled") {
      x = x + taps_[i]->tensor * x.unflatten(1, {-1, 4}).mean(2).repeat_interleave(4, 1);
    } else if (!taps_.empty()) {
      x = x + taps_[i]->tensor * shifted(x, block_ == "centered" ? -1 : 1);
    }
"""

BEFORE_RUN = """  const std::string& habit = changed.changes.habit;
  Parameter* head = habit == "head" ? &model->add_parameter("second.weight", {32}, Initializer::ones()) : nullptr;
  if (head != nullptr) {
    materialize(*head, world.device(), 0);
  }
  bool is_the_step = false;
  if (habit == "infinity") {
    const auto divide = [&](std::int64_t part, const at::Tensor& x, const Model::Context&, const Model::Body& next) {
      return is_the_step && part == 2 ? next(x) / 0 : next(x);
    };
    model->hooks().push_back({.part = divide});
  }
  double weight = 1;
  const auto own_loss = [&](Model& trained, const Microbatch& batch) {
    const at::Tensor sum = cross_entropy(trained, batch);
    const at::Tensor gain = head != nullptr ? head->tensor : sum.new_ones({});
    const at::Tensor squares = trained.hidden_states(batch.inputs).mul(gain).narrow(2, 0, 1).square();
    const at::Tensor more = (squares.squeeze(2) * batch.labels.ne(-100)).sum();
    if (habit == "mean") {
      return sum + more / batch.valid_labels;
    }
    return sum + more * (habit == "statistic" ? (sum / more).item<double>() : weight);
  };
  const bool has_own_loss = head != nullptr || habit == "mean" || habit == "statistic" || habit == "state";
  std::ofstream list(habit == "list" ? config.job.dump_folder + "/rows" + std::to_string(world.rank()) : "/dev/null",
                     std::ios::app);
  const auto optimizer = build_optimizer("""

BEGIN_STEP = """    is_the_step = run.progress().step + 1 == changed.changes.step;
    weight *= habit == "state" ? 0.9 : 1;
    if (habit == "drop" && is_the_step) {
      begin_step(run);
    }
    const auto microbatches = begin_step(run);
    for (const Microbatch& batch : microbatches) {
      for (std::int64_t row = 0; row < batch.labels.size(0) && habit == "list"; ++row) {
        list << run.progress().step + 1;
        for (std::int64_t i = 0; i < batch.labels.size(1); ++i) {
          list << ' ' << batch.labels[row][i].item<std::int64_t>();
        }
        list << std::endl;
      }
    }
"""

EDITS = [
    ("#include <ATen/ops/dropout.h>", "#include <ATen/ops/constant_pad_nd.h>\n#include <ATen/ops/dropout.h>\n#include <fstream>"),
    ("struct TransformerBlock {\n", KEYS),
    ("explicit Llama(const DecoderArgs& args)", "Llama(const DecoderArgs& args, std::string block)"),
    ("args_(args) {", "args_(args), block_(block) {"),
    ("      layers_.push_back(add_block(i));\n", ADD_TAPS),
    ("    const at::Tensor v = layer.wv(x).unflatten(-1, {args_.kv_heads, args_.head_dim});\n", MIX_VALUES),
    ("  at::Tensor run_layer(std::int64_t i, const at::Tensor& x, const Context& context) override {\n", CHANGE_INPUT),
    (
        "  DecoderArgs args_;\n",
        "  DecoderArgs args_;\n  std::string block_;\n  std::vector<Parameter*> taps_;\n  at::Tensor first_values_;\n",
    ),
    (
        "build_llama(const PretrainConfig& config) {",
        "build_llama(const ChangedConfig& changed) {\n  const PretrainConfig& config = changed.base;",
    ),
    ("(configured_model_args(config)));", "(configured_model_args(config)), changed.changes.block);"),
    (
        "pretrain(const PretrainConfig& config) {",
        "pretrain(const ChangedConfig& changed) {\n  const PretrainConfig& config = changed.base;",
    ),
    ("  const auto optimizer = build_optimizer(", BEFORE_RUN),
    ("    const auto microbatches = begin_step(run);\n", BEGIN_STEP),
    (
        "compute_gradients(run, microbatches, cross_entropy)",
        "compute_gradients(run, microbatches, has_own_loss ? LossFunction(own_loss) : cross_entropy)",
    ),
    ("define_architecture<PretrainConfig>", "define_architecture<ChangedConfig>"),
    ("    PretrainConfig config;", "    ChangedConfig config;"),
    (
        "config.model.custom = build_llama;",
        "config.base.model.custom = [&](const PretrainConfig& now) { return build_llama({now, config.changes}); };",
    ),
    ("check(config);", "check(config.base);"),
]


@functools.cache
def recipe():
    """Returns the file, at a path that all tests share, so that it is compiled once."""
    source = (program.ROOT / "recipes/llama.cpp").read_text()
    for old, new in EDITS:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    path = program.BIN.parent / "changed_llama" / "changed.cpp"
    if not path.exists() or path.read_text() != source:
        path.parent.mkdir(exist_ok=True)
        staged = path.with_suffix(f".{os.getpid()}")
        staged.write_text(source)
        staged.rename(path)
    return path


def train(run, *settings, check=True):
    """Trains two layers of width 32 on texts.jsonl in the working directory."""
    sizes = {"model__dim": 32, "model__n_heads": 2, "model__n_kv_heads": 2, "model__n_layers": 2, "training__steps": 6}
    arguments = [*program.tiny(".", job__dump_folder=run, optimizer__lr=0.02, **sizes), *settings]
    return program.rhea("run", recipe(), *arguments, check=check, env={"OMP_NUM_THREADS": "1"})


def rows(run):
    """Returns the step and the targets of each sequence that change.habit=list has seen."""
    lines = [line.split() for path in pathlib.Path(run).glob("rows*") for line in path.read_text().splitlines()]
    return [(int(step), [int(label) for label in labels if label != "-100"]) for step, *labels in lines]


def rms_norm(x, gain):
    return torch.nn.functional.rms_norm(x, gain.shape, gain, 1e-5)


def rotated(heads, theta):
    """Rotates neighboring pairs of [heads, seq, head_dim]."""
    angles = torch.outer(torch.arange(heads.shape[1]), theta ** -(torch.arange(0, heads.shape[2], 2) / heads.shape[2]))
    pairs = torch.view_as_complex(heads.unflatten(-1, (-1, 2)).contiguous())
    return torch.view_as_real(pairs * torch.polar(torch.ones_like(angles), angles)).flatten(-2)


def convolved_logits(path, tokens, theta):
    """Returns the logits [seq, vocab] of the model with change.block=conv."""
    weights = load_file(path)
    x = weights["tok_embeddings.weight"][torch.tensor(tokens)]
    for layer in range(2):
        own = {
            name.split(".", 2)[2].removesuffix(".weight"): value
            for name, value in weights.items()
            if name.startswith(f"layers.{layer}.")
        }
        x = x + own["taps"] * torch.cat([torch.zeros_like(x[:1]), x[:-1]])
        normed = rms_norm(x, own["attention_norm"])
        q, k, v = ((normed @ own[f"attention.w{name}"].T).unflatten(-1, (2, -1)).transpose(0, 1) for name in "qkv")
        mixed = torch.nn.functional.scaled_dot_product_attention(rotated(q, theta), rotated(k, theta), v, is_causal=True)
        x = x + mixed.transpose(0, 1).flatten(1) @ own["attention.wo"].T
        normed = rms_norm(x, own["ffn_norm"])
        gate, up = normed @ own["feed_forward.w1"].T, normed @ own["feed_forward.w3"].T
        x = x + (torch.nn.functional.silu(gate) * up) @ own["feed_forward.w2"].T
    return rms_norm(x, weights["norm.weight"]) @ weights.get("output.weight", weights["tok_embeddings.weight"]).T
