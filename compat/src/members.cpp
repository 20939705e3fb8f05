#include "rhea/config/key_table.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/token_files/token_corpus.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/metrics/logger.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>
#include <stdexcept>

namespace rhea {

void KeyTable::set(std::string_view section, std::string_view name, const Value& value, const std::string& origin) {
  require_key(section, name, origin).set(value, origin);
}

void KeyTable::set_from_text(std::string_view section, std::string_view name, std::string_view text, const std::string& origin) {
  require_key(section, name, origin).set_from_text(text, origin);
}

const Key& KeyTable::require_key(std::string_view section, std::string_view name, const std::string& origin) const {
  return const_cast<KeyTable&>(*this).require_key(section, name, origin);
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

const std::string& KeyTable::origin(std::string_view full_name) const {
  const auto key = std::ranges::find(keys_, full_name, &Key::full_name);
  if (key == keys_.end()) {
    throw std::logic_error("undeclared config key " + std::string(full_name));
  }
  return key->origin;
}

void Logger::show_progress(std::int64_t step, double share) {
  show_progress(step, total_steps_, share);
}

std::int64_t DataLoader::num_documents() const {
  return num_documents_;
}

std::int64_t DataLoader::num_tokens_per_epoch() const {
  return num_tokens_ + (options_.bos_id ? num_documents_ : 0) + (options_.eos_id ? num_documents_ : 0);
}

}  // namespace rhea
