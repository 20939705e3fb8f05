// Compiled into XGrammar (cmake/xgrammar.cmake): rules for an object whose properties may come in any order.
//
// In a fixed order, a model that starts with a later property can no longer write the optional ones before it. XGrammar's own
// any_order only counts properties, so required ones can be missing. Here each set of written properties is a rule.
#include <json_schema_converter.h>

#include <algorithm>
#include <map>
#include <vector>

#include "property_rules.h"

namespace xgrammar {

class PropertyRules {
 public:
  PropertyRules(JSONSchemaConverter& converter, std::string name)
      : converter_(converter),
        name_(std::move(name)),
        before_(converter.NextSeparatorExpression()),
        between_(as_rule(converter.NextSeparatorExpression())),
        after_(converter.NextSeparatorExpression(/*is_end=*/true)) {}

  // A tracked property comes at most once. UniqueKeys keeps the others from repeating.
  void add_tracked(int32_t property, bool is_required) { tracked_.push_back({as_rule(property), is_required}); }
  void add_untracked(int32_t property) { untracked_.push_back(property); }

  int32_t build() {
    if (!untracked_.empty()) {
      untracked_ = {as_rule(converter_.Choice(untracked_))};
    }
    return converter_.Sequence({before_, next_property(Written(tracked_.size())), after_});
  }

 private:
  struct Tracked {
    int32_t expression;
    bool is_required;
  };
  using Written = std::vector<bool>;

  int32_t as_rule(int32_t body) { return converter_.RuleRef(converter_.builder_.AddRuleWithHint(name_ + "_member", body)); }

  int32_t next_property(const Written& written) {
    std::vector<int32_t> choices;
    for (std::size_t index = 0; index < tracked_.size(); ++index) {
      if (written[index]) {
        continue;
      }
      Written next = written;
      next[index] = true;
      choices.push_back(converter_.Sequence({tracked_[index].expression, rest(next)}));
      if (tracked_.size() > rhea::kMaxPermutedProperties) {
        break;
      }
    }
    for (const int32_t property : untracked_) {
      choices.push_back(converter_.Sequence({property, rest(written)}));
    }
    return converter_.Choice(choices);
  }

  [[nodiscard]] bool has_all_required(const Written& written) const {
    return std::equal(tracked_.begin(), tracked_.end(), written.begin(),
                      [](const Tracked& property, bool is_written) { return is_written || !property.is_required; });
  }

  int32_t rest(const Written& written) {
    if (const auto found = rules_.find(written); found != rules_.end()) {
      return converter_.RuleRef(found->second);
    }
    const int32_t rule = converter_.builder_.AddEmptyRuleWithHint(name_ + "_rest_" + std::to_string(rules_.size()));
    rules_[written] = rule;
    std::vector<int32_t> choices;
    if (has_all_required(written)) {
      choices.push_back(converter_.Empty());
    }
    if (!untracked_.empty() || std::count(written.begin(), written.end(), false) > 0) {
      choices.push_back(converter_.Sequence({between_, next_property(written)}));
    }
    converter_.builder_.UpdateRuleBody(rule, converter_.Choice(choices));
    return converter_.RuleRef(rule);
  }

  JSONSchemaConverter& converter_;
  std::string name_;
  int32_t before_;
  int32_t between_;
  int32_t after_;
  std::vector<Tracked> tracked_;
  std::vector<int32_t> untracked_;
  std::map<Written, int32_t> rules_;
};

// Returns nothing for an object that keeps the schema's order. any_order_ means that UniqueKeys follows the text.
std::optional<int32_t> JSONSchemaConverter::UnorderedProperties(const std::vector<ObjectSpec::Property>& properties,
                                                                const std::unordered_set<std::string>& required,
                                                                const SchemaSpecPtr& additional, const std::string& rule_name) {
  const bool is_small = properties.size() <= rhea::kMaxPermutedProperties;
  if (required.size() == properties.size() || !(is_small || any_order_)) {
    return std::nullopt;
  }
  PropertyRules rules(*this, rule_name);
  for (std::size_t index = 0; index < properties.size(); ++index) {
    const ObjectSpec::Property& property = properties[index];
    const int32_t value = CreateRule(property.schema, rule_name + "_prop_" + std::to_string(index));
    const int32_t member = FormatProperty(property.name, value, rule_name, static_cast<int64_t>(index), property.schema);
    const bool is_required = required.count(property.name) > 0;
    if (is_small || is_required) {
      rules.add_tracked(member, is_required);
    } else {
      rules.add_untracked(member);
    }
  }
  if (additional != nullptr) {
    const int32_t value = CreateRule(additional, rule_name + "_other");
    rules.add_untracked(
        FormatOtherProperty(GetKeyPatternExcluding(properties, rule_name), value, rule_name, "other", additional));
  }
  return rules.build();
}

}  // namespace xgrammar
