// The layouts that need no column map, with their prompts and responses:
//
//   OpenAI          input.messages                  preferred_output, non_preferred_output
//   ms-swift        messages or query               the last message or response; rejected_response or rejected_messages
//   LLaMA-Factory   conversations or instruction    chosen, rejected; or output as a list of two
//   Gemini          contents                        two completions, ranked by their score
//   Axolotl         instruction                     chosen_response, rejected_response
//   HH-RLHF         a Human: / Assistant: text      chosen, rejected
#include "rhea/data/sample_formats/pair_record.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/gemini_record.h"
#include "rhea/data/sample_formats/logs/logged_messages.h"
#include "rhea/data/sample_formats/logs/logged_reply.h"
#include "rhea/data/sample_formats/logs/logged_request.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/sample_formats/values/tool_datasets.h"

#include <algorithm>

namespace rhea {
namespace {

using PairChat = std::vector<jinja::Value>;
using PairPaths = std::array<std::string_view, 2>;

constexpr PairPaths kSideNames = {"chosen", "rejected"};
constexpr auto kPairLayouts = std::to_array<PairPaths>({
    {"preferred_output", "non_preferred_output"},  // OpenAI
    {"chosen_response", "rejected_response"},      // Axolotl
    {"messages", "rejected_response"},             // ms-swift
    {"messages", "rejected_messages"},
    {"response", "rejected_response"},
});

// The fields of one record, and which of them have been read.
class PairFields {
 public:
  PairFields(const JsonView& record, const ColumnMap& columns) : record_(&record), columns_(&columns) {}

  // Returns the path of the first of the fields that is there, not null and not taken yet; empty if there is none.
  std::string_view take(std::span<const std::string_view> names) {
    for (const std::string_view name : names) {
      const std::string_view path = columns_->column_of(name);
      const auto value = find_field(*record_, path);
      if (value && !value->is_null() && taken_.insert(value->key()).second) {
        roots_.insert(root_field(*record_, path));
        return path;
      }
    }
    return {};
  }
  std::string_view take(std::string_view name) { return take(std::array{name}); }

  PairPaths take_responses() {
    const auto paths = find_pair_fields(*record_, *columns_);
    if (!paths) {
      refuse_record();
    }
    for (const std::string_view path : *paths) {
      taken_.insert(field_at(*record_, path).key());
      roots_.insert(root_field(*record_, path));
    }
    return *paths;
  }

  // A prompt whose cell is null is found too, so that the record is skipped like one whose cell is empty.
  std::string_view take_prompt() {
    std::vector<std::string_view> names = {"prompt", "input.messages"};
    names.insert(names.end(), kMessagesNames.begin(), kMessagesNames.end());
    names.insert(names.end(), kPromptNames.begin(), kPromptNames.end());
    for (const std::string_view name : names) {
      if (name != "input" && columns_->column_of(name) != name) {
        return take_mapped(name);
      }
    }
    if (const auto contents = find_field(*record_, "contents"); contents && is_gemini_chat(*contents)) {
      names.emplace_back("contents");
    }
    if (const std::string_view path = take(names); !path.empty()) {
      return path;
    }
    const auto is_null = [this](std::string_view name) { return match_field(*record_, name) && !columns_->find(*record_, name); };
    const auto null = std::ranges::find_if(names, is_null);
    return null == names.end() ? "" : *null;
  }

  std::string take_input() { return without_missing_value(field_text(*record_, take(kInputNames))); }

  std::string take_system() {
    const std::string_view path = take(kSystemNames);
    return system_text(*record_, path.empty() ? take(kGeminiSystemNames) : path);
  }

  [[nodiscard]] std::vector<std::string> unused() const {
    std::vector<std::string> names;
    for (const auto& [name, value] : record_->fields()) {
      if (!roots_.contains(name) && !value.is_null()) {
        names.emplace_back(name);
      }
    }
    return names;
  }

 private:
  std::string_view take_mapped(std::string_view name) {
    if (!find_field(*record_, columns_->column_of(name))) {
      (void)columns_->require(*record_, name);  // throws, with advice
    }
    take(name);
    return columns_->column_of(name);
  }

  [[noreturn]] void refuse_record() const {
    const bool is_mapped = columns_->column_of("chosen") != "chosen" || columns_->column_of("rejected") != "rejected";
    if (const std::string advice = is_mapped ? "" : preference_advice(*record_, *columns_); !advice.empty()) {
      fail("{}: found no \"chosen\" and \"rejected\" among the fields {}{}", record_->file(), list_fields(*record_), advice);
    }
    (void)columns_->require(*record_, "chosen");
    (void)columns_->require(*record_, "rejected");
    record_->refuse("expected a chosen and a rejected response");
  }

  const JsonView* record_;
  const ColumnMap* columns_;
  std::set<std::string> taken_;       // paths, in the record's spelling
  std::set<std::string_view> roots_;  // the fields in which they begin
};

std::string pair_defect(const JsonView& record, const PairPaths& paths) {
  for (std::size_t side = 0; side < paths.size(); ++side) {
    const std::string text = without_missing_value(field_text(record, paths.at(side)));
    if (std::string defect = cell_defect(fmt::format("{} response", kSideNames.at(side)), text); !defect.empty()) {
      return defect;
    }
    if (std::string defect = enclosing_reply_defect(record, paths.at(side)); !defect.empty()) {
      return defect;
    }
  }
  return {};
}

void append_pair_field(const JsonView& field, std::string_view role, const std::string& text, PairChat& messages) {
  if (is_gemini_message(field)) {
    std::ranges::move(read_gemini_message(field), std::back_inserter(messages));
  } else if (field.is_object()) {
    messages.push_back(read_message(field));
  } else {
    append_turn(field, role, text, messages);
  }
}

class PairReader {
 public:
  PairReader(const JsonView& record, const ColumnMap& columns, const ReadOptions& reading)
      : record_(&record), fields_(record, columns), reading_(&reading) {}

  PairRecord read() && {
    const PairPaths paths = fields_.take_responses();
    pair_.defect = pair_defect(*record_, paths);
    if (pair_.defect.empty()) {
      read_chats(paths);
    }
    if (!pair_.defect.empty()) {
      return {.defect = pair_.defect};
    }
    add_system_prompt();
    constexpr auto kToolsNames = std::to_array<std::string_view>({"tools", "input.tools"});
    if (const std::string_view tools = fields_.take(kToolsNames); !tools.empty()) {
      pair_.tools = read_tools_cell(field_at(*record_, tools));
    }
    pair_.tools = with_nested_functions(pair_.tools);
    for (PairChat& chat : pair_.chats) {
      interpret_messages(chat, record_->file());
    }
    read_listed_calls(paths);
    pair_.unused_fields = fields_.unused();
    if (std::string defect = check_chats(); !defect.empty()) {
      return {.defect = std::move(defect)};
    }
    return std::move(pair_);
  }

 private:
  // A response that is written as a message keeps its text.
  void read_listed_calls(const PairPaths& paths) {
    for (std::size_t side = 0; side < paths.size(); ++side) {
      PairChat& chat = pair_.chats.at(side);
      if (!pair_.tools.is_none() && !chat.empty() &&
          string_field(chat.back(), "content") == field_text(*record_, paths.at(side))) {
        chat.back() = with_listed_calls(chat.back());
      }
    }
  }

  std::string check_chats() {
    const auto is_cut = [](const jinja::Value& message) { return is_broken_structure(content_text(message)); };
    if (is_logged_ && std::ranges::any_of(pair_.chats.front(), is_cut)) {
      return "a logged body is cut short";
    }
    const auto& [chosen, rejected] = pair_.chats;
    const auto [in_chosen, in_rejected] = std::ranges::mismatch(chosen, rejected, jinja::equal);  // where their prompt ends
    const std::string defect = reading_->checks_media ? media_defect(*record_, pair_.unused_fields, chosen) : "";
    if (defect.empty() && (std::any_of(in_chosen, chosen.end(), is_empty_response) ||
                           std::any_of(in_rejected, rejected.end(), is_empty_response))) {
      return kEmptyResponse;
    }
    return defect.empty() ? failure_defect(*record_, pair_.unused_fields) : defect;
  }

  void read_chats(const PairPaths& paths) {
    for (std::size_t side = 0; side < paths.size(); ++side) {
      const std::string_view path = paths.at(side);
      const ChatRecord logged = read_logged_reply(field_at(*record_, path), /*may_be_parts=*/false);
      if (!logged.defect.empty()) {
        pair_.defect = logged.defect;
        return;
      }
      pair_.chats.at(side) = logged.messages;
      is_logged_ = is_logged_ || !logged.messages.empty();
      if (logged.messages.empty()) {
        append_pair_field(field_at(*record_, path), "assistant", field_text(*record_, path), pair_.chats.at(side));
      }
    }
    const auto is_response = [](const PairChat& chat) { return is_assistant(chat.front()); };
    if (std::ranges::none_of(pair_.chats, is_response)) {
      return;
    }
    const PairChat& chosen = pair_.chats.front();
    const bool shares_prompt = !is_response(chosen) && is_assistant(chosen.back());
    const PairChat prompt = shares_prompt ? PairChat(chosen.begin(), chosen.end() - 1) : read_prompt(paths.front());
    for (PairChat& chat : pair_.chats) {
      if (is_response(chat)) {
        chat.insert(chat.begin(), prompt.begin(), prompt.end());
      }
    }
  }

  PairChat read_prompt(std::string_view chosen) {
    const std::string_view path = fields_.take_prompt();
    if (path.empty()) {
      field_at(*record_, chosen)
          .refuse(
              "there is no prompt before this answer. Add a field \"prompt\", or put the whole chat into \"{}\". For plain texts "
              "that include the prompt, use dataset.format=preference_text",
              chosen);
    }
    PairChat messages;
    if (const std::string_view history = fields_.take("history"); !field_text(*record_, history).empty()) {
      append_history(field_at(*record_, history), messages);
    }
    const JsonView field = field_at(*record_, path);
    if (is_logged_request(field, find_field(*record_, chosen))) {
      const ChatRecord request = LoggedRequest(field).read();
      is_logged_ = true;
      pair_.defect = request.defect;
      messages.insert(messages.end(), request.messages.begin(), request.messages.end());
      pair_.tools = request.tools;
      return messages;
    }
    const std::string input = field.is_array() || field.is_object() ? "" : fields_.take_input();
    const std::string text = with_input(field_text(*record_, path), input);
    pair_.defect = cell_defect("prompt", text);
    if (!append_transcript(text, messages)) {
      const auto enclosed = field.is_object() ? field.find("messages") : std::nullopt;
      append_pair_field(enclosed.value_or(field), "user", text, messages);
    }
    drop_repeated_response(messages);
    return messages;
  }

  // The responses to a transcript begin with the space that follows "Assistant:".
  bool append_transcript(const std::string& text, PairChat& messages) {
    const PairChat turns = transcript_turns(text);
    if (turns.empty()) {
      return false;
    }
    messages.insert(messages.end(), turns.begin(), turns.end());
    for (PairChat& chat : pair_.chats) {
      chat.front() = with_field(chat.front(), "content", trimmed(content_text(chat.front())));
    }
    return true;
  }

  // Datasets that also serve supervised fine-tuning keep a response at the end of their messages.
  void drop_repeated_response(PairChat& prompt) {
    const std::string last = content_text(prompt.back());
    const auto repeats = [&](const PairChat& chat) { return trimmed(content_text(chat.back())) == trimmed(last); };
    if (prompt.size() > 1 && is_assistant(prompt.back()) && std::ranges::any_of(pair_.chats, repeats)) {
      prompt.pop_back();
    }
  }

  void add_system_prompt() {
    const auto has_own = [](const PairChat& chat) { return string_field(chat.front(), "role") == "system"; };
    const std::string system = std::ranges::all_of(pair_.chats, has_own) ? "" : fields_.take_system();
    for (PairChat& chat : pair_.chats) {
      if (!system.empty() && !has_own(chat)) {
        chat.insert(chat.begin(), make_message("system", system));
      }
    }
  }

  const JsonView* record_;
  PairFields fields_;
  const ReadOptions* reading_;
  PairRecord pair_;
  bool is_logged_ = false;  // a part of it came in an envelope
};

// Gemini's preference tuning lists two completions with their scores.
std::optional<PairPaths> find_scored_completions(const JsonView& record) {
  if (!find_field(record, "completions[0].completion") || !find_field(record, "completions[0].score")) {
    return std::nullopt;
  }
  const JsonView list = field_at(record, "completions");
  const std::vector<JsonView> completions = list.items();
  if (completions.size() != 2 || completions[0]["score"].number() == completions[1]["score"].number()) {
    list.refuse("expected two completions with different scores");
  }
  constexpr PairPaths kListed = {"completions[0].completion", "completions[1].completion"};
  return completions[0]["score"].number() > completions[1]["score"].number() ? kListed : PairPaths{kListed[1], kListed[0]};
}

std::string plain_cell(const JsonView& record, std::string_view path) {
  if (const auto value = find_field(record, path); value && (value->is_array() || value->is_object())) {
    value->refuse("expected a string. For messages, use dataset.format=preference");
  }
  return field_text(record, path);
}

}  // namespace

ColumnMap pair_columns(const std::vector<std::string>& column_map) {
  return ColumnMap(column_map, std::vector<std::string>{"prompt", "messages", "conversations", "instruction", "question",
                                                        "chosen", "rejected", "tools", "system", "input", "history"});
}

std::optional<PairPaths> find_pair_fields(const JsonView& record, const ColumnMap& columns) {
  const auto has_both = [&](const PairPaths& paths) { return find_field(record, paths[0]) && find_field(record, paths[1]); };
  const PairPaths named = {columns.column_of("chosen"), columns.column_of("rejected")};
  if (has_both(named)) {
    return named;
  }
  if (named != kSideNames) {
    return std::nullopt;
  }
  if (const auto* layout = std::ranges::find_if(kPairLayouts, has_both); layout != kPairLayouts.end()) {
    return *layout;
  }
  const auto ranked = find_field(record, "output");  // as LLaMA-Factory once had it
  const bool is_ranked = ranked && text_list(*ranked).size() == 2;
  return is_ranked ? std::optional(PairPaths{"output[0]", "output[1]"}) : find_scored_completions(record);
}

PairRecord read_pair(const JsonView& record, const ColumnMap& columns, const ReadOptions& reading) {
  return PairReader(record, columns, reading).read();
}

TextPair read_text_pair(const JsonView& record, const ColumnMap& columns) {
  PairFields fields(record, columns);
  const PairPaths paths = fields.take_responses();
  TextPair pair{.responses = {plain_cell(record, paths[0]), plain_cell(record, paths[1])}};
  if (const std::string_view prompt = fields.take_prompt(); !prompt.empty()) {
    pair.prompt = with_input(plain_cell(record, prompt), fields.take_input());
  }
  pair.defect = pair_defect(record, paths);
  if (pair.defect.empty() && pair.prompt) {
    pair.defect = cell_defect("prompt", *pair.prompt);
  }
  pair.unused_fields = fields.unused();
  return pair;
}

}  // namespace rhea
