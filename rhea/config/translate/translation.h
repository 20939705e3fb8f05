// The state of one translation. Each of the other trainer's keys is taken once, and those that remain need an edit.
#pragma once

#include "rhea/config/key_table.h"
#include "rhea/config/train_config.h"
#include "rhea/config/translate/translate.h"

#include <map>
#include <memory>
#include <set>

namespace rhea {

// By dotted name, without nulls. A list of scalars has several texts, and other lists have their indices as names.
using ForeignValues = std::map<std::string, std::vector<std::string>>;
ForeignValues flatten_toml(const std::string& path, const std::string& text);
ForeignValues flatten_yaml(const std::string& path, const std::string& text);

class Translation {
 public:
  Translation(std::string trainer, const std::string& recipe, ForeignValues values);

  // Their keys.
  [[nodiscard]] bool has(const std::string& name) const { return values_.contains(name); }
  std::vector<std::string> take_list(const std::string& name);
  std::string take(const std::string& name, const std::string& otherwise = "");
  bool take_flag(const std::string& name, bool otherwise = false);
  std::int64_t take_count(const std::string& name, std::int64_t otherwise);
  std::map<std::string, std::string> take_section(const std::string& name);
  // Takes keys and sections, separated by spaces, that have no effect on the result.
  void skip(const std::string& names);
  // Does the same for those that change only speed, memory or logs, and reports the ones that are switched on.
  void leave_out(const std::string& names);
  // Takes a key of an earlier release as the later one.
  void rename(const std::string& earlier, const std::string& later);

  // Rhea's keys. A value that the key rejects asks for an edit, and an empty text sets nothing.
  void set(const std::string& key, const std::string& text);
  void set_value(const std::string& key, const Value& value);
  void carry(const std::string& name, const std::string& key, const std::string& otherwise = "") {
    set(key, take(name, otherwise));
  }
  void carry_equal_names();

  void differs(const std::string& how);
  void needs_edit(const std::string& why) { result_.edits.push_back(why); }
  [[nodiscard]] const std::string& recipe() const { return result_.recipe; }
  TranslatedConfig finish();

 private:
  void with_key(const std::string& key, const std::function<void(Key&)>& use);

  ForeignValues values_;
  std::unique_ptr<TrainConfig> config_;
  KeyTable keys_;
  TranslatedConfig result_;
};

TranslatedConfig translate_torchtitan(const ConfigFile& file);
TranslatedConfig translate_torchtune(const ConfigFile& file);

// Parts of the latter. The first returns a builder's name without its module; that of a user's own module stays whole.
std::string take_component(Translation& t, const std::string& section);
void translate_torchtune_data(Translation& t);

}  // namespace rhea
