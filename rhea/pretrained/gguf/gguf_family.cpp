#include "rhea/pretrained/gguf/gguf_family.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/pretrained/gguf/gguf_keys.h"

#include <fmt/ranges.h>

#include <cstdlib>
#include <set>

namespace rhea {
namespace {

// llama.cpp's defaults for settings of other families, with which they do nothing.
void expect_nothing_else(GgufKeys& keys) {
  const auto expect_unless_read = [&keys](const char* name, double value) {
    if (!keys.was_read(name)) {
      keys.expect(name, value);
    }
  };
  for (const char* name :
       {"expert_count", "expert_used_count", "attn_logit_softcapping", "attention.max_alibi_bias", "attention.clamp_kqv"}) {
    expect_unless_read(name, 0);
  }
  expect_unless_read("final_logit_softcapping", 0);
  for (const char* name : {"logit_scale", "residual_scale", "embedding_scale"}) {
    expect_unless_read(name, 1);
  }
}

}  // namespace

const Family& family_of_gguf(const GgufFile& file) {
  GgufKeys keys(file);
  std::set<std::string_view> supported;
  for (const Family& family : all_families()) {
    const GgufFormat& format = family.gguf;
    if (!format.read) {
      continue;
    }
    if (format.claims != nullptr ? format.claims(keys) : format.architecture == keys.architecture()) {
      return family;
    }
    supported.insert(format.architecture);
  }
  file["general.architecture"].refuse("models of the architecture {:?} are not supported; supported are {}", keys.architecture(),
                                      fmt::join(supported, ", "));
}

ModelArgs read_gguf_args(const GgufFile& file, const Family& family, GgufOrigin origin) {
  GgufKeys keys(file);
  ModelArgs args = family.gguf.read(keys);
  expect_nothing_else(keys);
  if (const std::string others = fmt::format("{}", fmt::join(keys.others(), ", ")); !others.empty()) {
    if (origin == GgufOrigin::kJustWritten) {
      fail("{}: this family has no setting {}", file.name(), others);
    }
    if (const char* allows = std::getenv("RHEA_ALLOW_UNKNOWN_KEYS"); allows == nullptr || std::string_view(allows) != "1") {
      fail(
          "{}: Rhea does not know the setting {}, which may change what the model computes. To ignore it, set "
          "RHEA_ALLOW_UNKNOWN_KEYS=1 in the environment",
          file.name(), others);
    }
    log_warning("{}: ignoring the unknown setting {}, which may change what the model computes", file.name(), others);
  }
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    decoder->rope_layout = family.gguf.rope_layout;
  }
  return args;
}

std::string name_in_gguf(std::string_view parameter, const GgufFormat& format) {
  std::string name = TensorNames{.layers = format.names.layers, .parts = format.fused}.theirs(parameter);
  if (name.empty()) {
    name = format.names.theirs(parameter);
  }
  if (name.empty()) {
    fail("llama.cpp has no name for the parameter {}", parameter);
  }
  return name;
}

}  // namespace rhea
