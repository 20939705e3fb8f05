// A program's configuration keys, each declared once.
//
// A section is a plain struct whose member initialisers are the defaults. Its declare() adds each key: name, field, one line of
// help, limits. This table is the one source for reading TOML, YAML and the command line, for --help and docs/config.md, and for
// the config.toml that a run saves.
//
//   struct MySection {
//     std::int64_t width = 8;
//     void declare(KeyTable& keys) {
//       keys.section("mine", "What this part does");
//       keys.add("width", &width, "columns of the output", at_least(1));
//     }
//   };
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace rhea {

// What a key accepts beyond its type.
struct Limits {
  double least = -std::numeric_limits<double>::infinity();
  double most = std::numeric_limits<double>::infinity();
  bool above_least = false;  // least itself is not accepted
  bool below_most = false;
  std::vector<std::string> choices = {};  // for text and lists of text; empty: any
};
inline Limits at_least(double least) {
  return {.least = least};
}
inline Limits greater_than(double least) {
  return {.least = least, .above_least = true};
}
inline Limits between(double least, double most) {
  return {.least = least, .most = most};
}
inline Limits one_of(std::vector<std::string> choices) {
  return {.choices = std::move(choices)};
}

// How a run's config.toml keeps a key.
enum class Saved {
  kAsIs,
  kAbsolutePath,  // so that the file means the same wherever it is read
  kPathOrList,    // the same for a list, of which one path or none is saved as text
  kPathOrName,    // the same for a path that exists; anything else is a name
  kNever,         // applies to a single start of the run
};

// What a new value of a key means for a run that resumes.
enum class Affects {
  kTraining,  // the model learns something else
  kLength,    // the same run, longer or shorter
  kResults,   // the same checkpoints, but other scores or output files
  kNothing,   // speed, memory or logging
};

// What becomes of a key in a child run: one that starts from the weights of another run, or is distilled from them. A value that
// the user gives is never replaced.
enum class InChild : std::uint8_t {
  kOwn,
  kMustMatch,  // the checkpoint that the run loads
  // The others are inherited:
  kFromCheckpoint,  // that the run loads
  kWithColumns,     // by a fine-tune that names no columns, and whose records have the parent's
  kWithTemplate,    // likewise, if the parent's format was instruct
  kForTables,       // by a fine-tune on a table
  kForSameOutputs,  // by one that fills in the same columns
  kForChats,        // by one whose data the chat template renders
  kForSameData,     // by one on the parent's files
};

// Where the value of a key came from. kDerived: a default that depends on other settings, the model or the saved run.
enum class ValueOrigin : std::uint8_t { kDefault, kDerived, kSavedRun, kFile, kCommandLine };
using ValueOrigins = std::map<std::string, ValueOrigin>;  // by section.key

using Field = std::variant<bool*, std::int64_t*, double*, std::string*, std::vector<std::string>*, std::vector<double>*>;
using Value = std::variant<bool, std::int64_t, double, std::string, std::vector<std::string>, std::vector<double>>;

struct Key {
  std::string section;
  std::string name;
  Field field;
  std::string help;
  Limits limits;
  std::string default_value = {};  // as TOML
  Saved saved = Saved::kAsIs;
  bool is_given = false;           // set by a file or on the command line
  std::string origin = "default";  // or "run.toml:12", or "command line"
  Affects affects = Affects::kTraining;
  std::string default_note = {};  // follows the default in the help, if that depends on other settings

  std::string full_name() const { return section + "." + name; }
  // Throws UsageError "<origin>: section.key: expected ..., got ..." for a wrong type or a value outside the limits. The origin
  // is "run.toml:12" or "command line".
  void set(const Value& value, const std::string& origin);
  // The same from text, read as the key's type: the command line, YAML's plain scalars.
  void set_from_text(std::string_view text, const std::string& origin);
};

struct SectionHelp {
  std::string name;
  std::string help;
};

// A key and its value, as a run saves it.
struct Setting {
  std::string name;           // section.key
  std::string value;          // as TOML
  std::string default_value;  // as TOML
  Affects affects = Affects::kTraining;
};

// How a program was started, so that a run can say how to start it again.
struct Invocation {
  std::string command;                 // "rhea run pretrain"
  std::vector<Setting> settings = {};  // of all keys, also of those that a recipe adds
  std::string source = {};             // the text of a recipe that `rhea run` compiled
};

struct TrainConfig;

class KeyTable {
 public:
  // The keys added from now on belong to this section.
  void section(std::string name, std::string help);
  // The field holds its default now, and must live as long as the table.
  void add(std::string name, Field field, std::string help, Limits limits = {}, Saved saved = Saved::kAsIs);
  // Also says what a child run does with the key, as every key of [dataset], [model] and [adapter] must.
  void add(InChild in_child, std::string name, Field field, std::string help, Limits limits = {}, Saved saved = Saved::kAsIs);
  // Returns nothing if the key does not say. A child then has its own value.
  std::optional<InChild> in_child(const Key& key) const;
  // Declares what these keys of the current section affect; without names, all that it has so far.
  void set_affects(Affects affects, std::initializer_list<std::string_view> names = {});

  // Removes keys that a recipe has no use for, and the sections that become empty. Their fields keep their values.
  void remove_if(const std::function<bool(const Key&)>& is_unused);

  // Defaults that depend on other settings. parse_config() calls `resolve` after reading everything, and `describe` before it
  // prints the help.
  struct DependentDefaults {
    std::function<void(KeyTable&)> resolve = [](KeyTable&) {};
    std::function<void(KeyTable&)> describe = [](KeyTable&) {};
  };
  void set_dependent_defaults(DependentDefaults defaults) { dependent_defaults_ = std::move(defaults); }
  void resolve_defaults() { dependent_defaults_.resolve(*this); }
  void describe_defaults() { dependent_defaults_.describe(*this); }

  // parse_config() fills it in after reading everything. It must live as long as the table.
  void record_invocation(Invocation* invocation) { invocation_ = invocation; }
  Invocation* invocation() const { return invocation_; }
  void record_origins(ValueOrigins* origins) { origins_ = origins; }  // likewise
  ValueOrigins* origins() const { return origins_; }
  // Lets parse_config() find a training config inside a recipe's own struct.
  void record_train_config(TrainConfig* config) { train_config_ = config; }
  TrainConfig* train_config() const { return train_config_; }

  const std::vector<SectionHelp>& sections() const { return sections_; }
  const std::vector<Key>& keys() const { return keys_; }
  bool has_section(std::string_view name) const;
  bool has_key(std::string_view full_name) const;
  bool is_given(std::string_view full_name) const;  // by a file or on the command line
  // The full names of the keys with this name in any section: what "steps" may mean. If there are none outside [eval], the key
  // that has this name in other trainers (other_trainers.h).
  std::vector<std::string> keys_named(std::string_view name) const;

  // Throw UsageError with the nearest names if there is no such section or key.
  void require_section(std::string_view section, const std::string& origin) const;
  Key& require_key(std::string_view section, std::string_view name, const std::string& origin);

  // From now on files may have sections and keys that this table does not know, such as those of another recipe. They are
  // ignored.
  void allow_other_keys() { allows_other_keys_ = true; }
  bool ignores(std::string_view section) const { return allows_other_keys_ && !has_section(section); }
  bool ignores(std::string_view section, std::string_view name) const;

 private:
  std::vector<SectionHelp> sections_;
  std::vector<Key> keys_;
  std::map<std::string, InChild> in_child_;  // by section.key
  Invocation* invocation_ = nullptr;
  ValueOrigins* origins_ = nullptr;
  TrainConfig* train_config_ = nullptr;
  bool allows_other_keys_ = false;
  DependentDefaults dependent_defaults_;
};

// What a key accepts, for messages and help: "an integer of at least 1", "one of cpu, cuda".
std::string expectation(const Key& key);
// As TOML: true, 8, 0.0008, "text", ["a", "b"]. Reads back to the same value.
std::string to_toml(const Field& field);
std::string to_toml(const Value& value);

}  // namespace rhea
