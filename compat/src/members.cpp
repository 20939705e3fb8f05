#include "rhea/config/key_table.h"
#include "rhea/data/token_files/token_corpus.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/metrics/logger.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {

void KeyTable::set(std::string_view section, std::string_view name, const Value& value, const std::string& origin) {
  require_key(section, name, origin).set(value, origin);
}

void KeyTable::set_from_text(std::string_view section, std::string_view name, std::string_view text, const std::string& origin) {
  require_key(section, name, origin).set_from_text(text, origin);
}

Mesh::Mesh(const World& world, std::vector<MeshDim> dims) : Mesh(world.ranks(), std::move(dims)) {}

std::shared_ptr<ProcessGroup> World::subgroup(const std::string& name, const std::vector<int>& members) const {
  return ranks().subgroup(name, members);
}

void Logger::close() {
  writers_.reset();
}

void MixedPrecision::unscale(const std::vector<at::Tensor>& gradients) {
  if (!gradients.empty()) {
    unscale(gradients, *single_rank_group());
  }
}

std::int64_t TokenSpan::size() const {
  return std::visit([](auto tokens) { return std::ssize(tokens); }, ids_);
}

}  // namespace rhea
