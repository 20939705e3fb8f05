#include "rhea/config/child_keys.h"

namespace rhea {

bool is_inherited(const KeyTable& keys, const Key& key) {
  const InChild kind = keys.in_child(key).value_or(InChild::kOwn);
  return kind != InChild::kOwn && kind != InChild::kMustMatch;
}

void copy_keys(InChild kind, const KeyTable& from, const KeyTable& to, const std::function<bool(const Key&)>& takes) {
  for (std::size_t i = 0; i < to.keys().size(); ++i) {
    const Key& key = to.keys()[i];
    if (to.in_child(key) == kind && takes(key)) {
      std::visit([&]<class T>(T* field) { *field = *std::get<T*>(from.keys().at(i).field); }, key.field);
    }
  }
}

ChangedSettings differing_keys(InChild kind, const KeyTable& before, const KeyTable& now) {
  ChangedSettings changes;
  for (const Key& key : now.keys()) {
    if (now.in_child(key) != kind) {
      continue;
    }
    const auto old = std::ranges::find(before.keys(), key.full_name(), &Key::full_name);
    if (old != before.keys().end() && to_toml(old->field) != to_toml(key.field)) {
      changes.push_back({.name = key.full_name(), .value = to_toml(key.field), .old_value = to_toml(old->field)});
    }
  }
  return changes;
}

std::string_view child_run_note(const KeyTable& keys, const Key& key) {
  switch (keys.in_child(key).value_or(InChild::kOwn)) {
    case InChild::kOwn: break;
    case InChild::kMustMatch: return "Must match the checkpoint that the run loads";
    case InChild::kFromCheckpoint: return "Inherited from the checkpoint that the run loads";
    case InChild::kWithColumns: return "Inherited by a fine-tune on records with the same columns";
    case InChild::kWithTemplate: return "Inherited by a fine-tune with the columns of a run on format=instruct";
    case InChild::kForTables: return "Inherited by a fine-tune on a table";
    case InChild::kForSameOutputs: return "Inherited by a fine-tune on a table with the same outputs";
    case InChild::kForChats: return "Inherited by a fine-tune that uses the chat template";
    case InChild::kForSameData: return "Inherited by a fine-tune on the same files";
  }
  return {};
}

}  // namespace rhea
