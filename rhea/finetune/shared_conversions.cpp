#include "rhea/finetune/shared_conversions.h"

#include "rhea/checkpoint/safetensors.h"
#include "rhea/checkpoint/spill.h"
#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/files.h"
#include "rhea/core/host_name.h"
#include "rhea/core/text.h"
#include "rhea/distributed/world.h"
#include "rhea/pretrained/quantize_on_load.h"

#include <c10/util/ScopeExit.h>
#include <malloc.h>

#include <algorithm>
#include <map>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// A file is named after its parameter. Its one tensor is named after the type of its blocks.
constexpr const char* kWithoutBlocks = "plain";

class SharedConversions : public WeightSource {
 public:
  SharedConversions(std::shared_ptr<const WeightSource> stored, const fs::path& folder) : stored_(std::move(stored)) {
    for (const std::string& name : folder.empty() ? std::vector<std::string>() : names_in(folder)) {
      const SafetensorsFile file(folder / name);
      const std::string& type = file.entries().begin()->first;
      const std::optional<int> blocks = parse_number<int>(type);
      converted_[name] = ops::Weight(file.view(type), blocks ? std::optional(static_cast<GgmlType>(*blocks)) : std::nullopt);
    }
  }

  [[nodiscard]] std::vector<std::string> names() const override { return stored_->names(); }
  [[nodiscard]] std::string name_in_file(const std::string& name) const override { return stored_->name_in_file(name); }
  [[nodiscard]] fs::path encoder_folder() const override { return stored_->encoder_folder(); }
  [[nodiscard]] ops::Weight load(const std::string& name) const override {
    return converted_.contains(name) ? converted_.at(name) : stored_->load(name);
  }

 private:
  std::shared_ptr<const WeightSource> stored_;
  std::map<std::string, ops::Weight> converted_;
};

// Makes its folder only if there is something to write.
void write_conversions(const Pretrained& source, const Model& shapes, const fs::path& target, fs::path& folder) {
  const std::vector<std::string> names = source.weights->names();
  for (const Parameter& parameter : shapes.parameters()) {
    if (std::ranges::count(names, parameter.name) == 0) {
      continue;  // load_weights() reports it
    }
    const ops::Weight weight = load_weight(source, shapes, parameter);
    if (weight.tensor.dim() > 1 && !is_file_backed(weight.tensor)) {
      folder = folder.empty() ? fs::absolute(begin_folder(target)) : folder;
      const std::string type = weight.blocks ? std::to_string(static_cast<int>(*weight.blocks)) : kWithoutBlocks;
      write_safetensors(folder / parameter.name, std::vector<NamedTensor>{{type, weight.tensor.contiguous()}});
    }
  }
  malloc_trim(0);
}

}  // namespace

Pretrained with_shared_conversions(const Pretrained& source, const Model& shapes, const World& world, const fs::path& folder) {
  fs::path written;
  const auto remove_files = c10::make_scope_exit([&written] {
    std::error_code is_in_use;  // NFS keeps a file while it is mapped
    fs::remove_all(written, is_in_use);
  });
  if (world.local_rank() == 0) {
    write_conversions(source, shapes, folder / "converted", written);
  }
  world.wait_for_all();
  const std::string host = host_name() + "\n";
  fs::path of_machine;
  for (const std::string& offer : all_gather(world.group(), written.empty() ? "" : host + written.string())) {
    if (offer.starts_with(host) && of_machine.empty()) {
      of_machine = offer.substr(host.size());
    }
  }
  Pretrained shared = source;
  shared.weights = std::make_shared<SharedConversions>(source.weights, of_machine);
  world.wait_for_all();
  return shared;
}

}  // namespace rhea
