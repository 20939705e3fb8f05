#include "rhea/eval/confidence/confidence.h"

#include "rhea/chat/thought_marks.h"
#include "rhea/core/text.h"
#include "rhea/eval/confidence/field_spans.h"
#include "rhea/inference/engine.h"
#include "rhea/tokenizers/token_decoder.h"
#include "rhea/tokenizers/tokenizer.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

struct AlternativeToken {
  std::string bytes;
  double probability = 0;
};

struct DecodedToken {
  TextSpan span;
  double probability = 0;
  std::vector<AlternativeToken> alternatives = {};  // the likeliest first
  bool is_greedy = true;

  [[nodiscard]] bool overlaps(std::size_t begin, std::size_t end) const { return span.begin < end && span.end > begin; }
};

struct DecodedResponse {
  std::string text;
  std::vector<DecodedToken> tokens;

  // Returns the text from `begin` on as it would be with another token.
  [[nodiscard]] std::string with(const DecodedToken& token, const AlternativeToken& other, std::size_t begin) const {
    if (begin <= token.span.begin) {
      return text.substr(begin, token.span.begin - begin) + other.bytes;
    }
    return other.bytes.substr(std::min(other.bytes.size(), begin - token.span.begin));
  }
};

// The end token ends a line, as a line break does.
std::string text_in_form(const Tokenizer& tokenizer, std::int32_t id, std::string decoded, ResponseForm form) {
  if (form == ResponseForm::kLines && tokenizer.is_special(id) && !is_thought_token(tokenizer, tokenizer.token(id))) {
    return "\n";
  }
  return decoded;
}

DecodedResponse decode_after_reasoning(const Tokenizer& tokenizer, std::span<const ScoredToken> tokens, ResponseForm form) {
  DecodedResponse response;
  TokenDecoder decoder(tokenizer);
  for (const ScoredToken& token : tokens) {
    DecodedToken decoded{.span = {.begin = response.text.size(), .end = 0}, .probability = std::exp(double{token.logprob})};
    decoded.is_greedy = token.is_greedy;
    for (const auto& [id, logprob] : token.top) {
      if (id != token.id && id < tokenizer.vocab_size()) {
        decoded.alternatives.push_back({.bytes = text_in_form(tokenizer, id, TokenDecoder(decoder).decode(id), form),
                                        .probability = std::exp(double{logprob})});
      }
    }
    response.text += text_in_form(tokenizer, token.id, decoder.decode(token.id), form);
    decoded.span.end = response.text.size();
    response.tokens.push_back(std::move(decoded));
  }
  const std::size_t end = reasoning_length(response.text);
  std::erase_if(response.tokens, [end](const DecodedToken& token) { return token.span.begin < end; });
  response.text.replace(0, end, end, ' ');
  return response;
}

// Tells whether the field would be complete, and the same, with another token.
bool keeps_value(const DecodedResponse& response, const FieldSpans& object, const FieldSpan& member, const DecodedToken& token,
                 const AlternativeToken& other) {
  const std::string_view written = std::string_view(response.text).substr(member.begin, member.end - member.begin);
  const std::string text = response.with(token, other, member.begin);
  return text.starts_with(written) && text.find_first_of(object.value_ends, written.size()) == written.size();
}

// The token after a value tells 12 from 120. It also decides whether another field follows, which is no doubt about this one.
double member_probability(const DecodedResponse& response, const FieldSpans& object, const FieldSpan& member) {
  double product = 1;
  for (const DecodedToken& token : response.tokens) {
    if (!token.overlaps(member.begin, member.end + 1)) {
      continue;
    }
    double agreeing = token.probability;
    for (const AlternativeToken& other : token.alternatives) {
      if (keeps_value(response, object, member, token, other)) {
        agreeing += other.probability;
      }
    }
    product *= std::min(agreeing, 1.0);
  }
  return product;
}

// Returns the probability with which the model would have begun each of the absent keys instead of this token. An alternative
// counts for the keys that it spells, and the remaining probability for all alike.
std::vector<double> doubts_of_absence(const DecodedResponse& response, const DecodedToken& token, std::size_t key_begin,
                                      std::span<const std::string> keys) {
  std::vector<double> doubts(keys.size());
  double remaining = 1 - token.probability;
  for (const AlternativeToken& other : token.alternatives) {
    const std::string text = response.with(token, other, key_begin);
    const auto is_spelled = [&text](const std::string& key) { return key.starts_with(text) || text.starts_with(key); };
    const auto spelled = static_cast<double>(std::ranges::count_if(keys, is_spelled));
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (is_spelled(keys[i])) {
        doubts[i] += other.probability / spelled;
        remaining -= other.probability / spelled;
      }
    }
  }
  for (double& doubt : doubts) {
    doubt += std::max(remaining, 0.0) / static_cast<double>(keys.size());
  }
  return doubts;
}

// The model leaves out a field wherever it writes another key, and where it closes the object.
void set_absent_fields(const DecodedResponse& response, const FieldSpans& object, std::vector<FieldConfidence>& fields) {
  std::vector<double*> values;
  std::vector<std::string> keys;
  for (FieldConfidence& field : fields) {
    if (!field.is_present) {
      field.value = 1;
      values.push_back(&field.value);
      keys.push_back(object.spell_key(field.name));
    }
  }
  const std::size_t last_value_end = object.fields.empty() ? 0 : object.fields.back().end;
  for (const DecodedToken& token : response.tokens) {
    const auto has_token_in_key = [&token](const FieldSpan& each) { return token.overlaps(each.key.begin, each.key.end); };
    const auto member = std::ranges::find_if(object.fields, has_token_in_key);
    const bool is_in_key = member != object.fields.end();
    if (!is_in_key && !token.overlaps(last_value_end, object.closing + 1)) {
      continue;
    }
    const std::vector<double> doubts = doubts_of_absence(response, token, is_in_key ? member->key.begin : object.closing, keys);
    for (std::size_t i = 0; i < doubts.size(); ++i) {
      *values[i] *= std::max(1 - doubts[i], token.probability);
    }
  }
}

void drop_tokens_of(std::span<const std::string> names, const FieldSpans& object, DecodedResponse& response) {
  for (const FieldSpan& member : object.fields) {
    if (std::ranges::count(names, member.name) > 0) {
      std::erase_if(response.tokens, [&member](const DecodedToken& token) { return token.overlaps(member.key.end, member.end); });
    }
  }
}

// Once each field has its line, nothing can change the row. A model that broke the last line hardly expects the end token there.
void drop_tokens_after_row(std::span<const std::string> fields, const FieldSpans& lines, DecodedResponse& response) {
  const auto is_written = [&lines](const std::string& name) {
    return std::ranges::count(lines.fields, name, &FieldSpan::name) > 0;
  };
  if (std::ranges::all_of(fields, is_written)) {
    const std::size_t end = response.text.find('\n', lines.closing);
    std::erase_if(response.tokens, [end](const DecodedToken& token) { return token.span.begin > end; });
  }
}

std::optional<FieldSpans> locate_fields(std::string_view text, ResponseForm form) {
  return form == ResponseForm::kLines ? locate_line_fields(text) : locate_json_fields(text);
}

FieldSpans locate_cells(std::string_view text, std::span<const std::string> columns, ResponseForm form) {
  if (columns.empty()) {
    return {};
  }
  return columns.size() == 1 ? locate_only_field(text, columns.front()) : locate_fields(text, form).value_or(FieldSpans());
}

bool forces_value(const DecodedResponse& response, const FieldSpans& cells, const FieldSpan& cell, const DecodedToken& token) {
  if (token.is_greedy || !token.overlaps(cell.key.end, cell.end + 1)) {
    return false;
  }
  return token.alternatives.empty() || !keeps_value(response, cells, cell, token, token.alternatives.front());
}

// Tells whether the model had begun this value before the token, or wanted to begin it with a space.
bool is_repair(const DecodedResponse& response, const FieldSpan& cell, const DecodedToken& token) {
  const std::string wanted(trimmed(token.alternatives.front().bytes));
  return token.span.begin > cell.value || (!wanted.empty() && response.text.substr(cell.value).starts_with(wanted));
}

void forgive_repairs(const FieldSpans& cells, const FieldSpan& cell, DecodedResponse& response) {
  for (DecodedToken& token : response.tokens) {
    if (!token.alternatives.empty() && forces_value(response, cells, cell, token) && is_repair(response, cell, token)) {
      token.probability = std::max(token.probability, token.alternatives.front().probability / 2);
    }
  }
}

}  // namespace

void request_confidence(Request& request, std::span<const std::string> fields) {
  constexpr std::int64_t kAlternatives = 4;
  request.logprobs = true;
  request.top_logprobs = fields.empty() ? 1 : kAlternatives;
}

Confidence raw_confidence(const Tokenizer& tokenizer, const Completion& completion, std::span<const std::string> fields,
                          std::span<const std::string> ignored, const GreedyRow& row, ResponseForm form) {
  Confidence confidence;
  for (const std::string& name : fields) {
    confidence.fields.push_back({.name = name});
  }
  if (completion.reason == FinishReason::kLength) {
    return confidence;
  }
  DecodedResponse response = decode_after_reasoning(tokenizer, completion.tokens, form);
  const FieldSpans cells = locate_cells(response.text, row.columns, form);
  for (const FieldSpan& cell : cells.fields) {
    if (std::ranges::any_of(response.tokens,
                            [&](const DecodedToken& token) { return forces_value(response, cells, cell, token); })) {
      confidence.forced.push_back(cell.name);
    }
    forgive_repairs(cells, cell, response);
  }
  const std::optional<FieldSpans> object = fields.empty() ? std::nullopt : locate_fields(response.text, form);
  if (object) {
    drop_tokens_of(ignored, *object, response);
  }
  if (object && form == ResponseForm::kLines) {
    drop_tokens_after_row(fields, *object, response);
  }
  confidence.response = 1;
  for (const DecodedToken& token : response.tokens) {
    confidence.response *= token.probability;
  }
  if (!object) {
    return confidence;
  }
  for (const FieldSpan& member : object->fields) {
    const auto field = std::ranges::find(confidence.fields, member.name, &FieldConfidence::name);
    if (field != confidence.fields.end()) {
      field->is_present = true;
      field->value = member_probability(response, *object, member);
    }
  }
  set_absent_fields(response, *object, confidence.fields);
  return confidence;
}

}  // namespace rhea
