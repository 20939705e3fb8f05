#include "rhea/serve/structured/responses_writer.h"

#include "rhea/core/json_text.h"
#include "rhea/core/text.h"

#include <ctime>

namespace rhea::serve {

struct ResponsesWriter::TextKind {
  std::string item_type, id_prefix, part_type;
};

ResponsesWriter::ResponsesWriter(const std::string& model, const std::string& echo, RecentItems& recent)
    : recent_(&recent),
      response_({{"id", "resp_" + random_id(kLongId)},
                 {"object", "response"},
                 {"created_at", std::time(nullptr)},
                 {"model", model},
                 {"status", "in_progress"},
                 {"error", nullptr},
                 {"incomplete_details", nullptr},
                 {"output", Json::array()}}) {
  response_.update(parse_ordered_json(echo));
  emit("response.created", {{"response", response_}});
  emit("response.in_progress", {{"response", response_}});
}

void ResponsesWriter::emit(const std::string& type, Json event) {
  event["type"] = type;
  event["sequence_number"] = sequence_number_++;
  events_ += fmt::format("event: {}\ndata: {}\n\n", type, serialize(event));
}

// For events about the content of the last item.
void ResponsesWriter::emit_of_part(const std::string& type, Json event) {
  event["item_id"] = last_item()["id"];
  event["output_index"] = response_["output"].size() - 1;
  if (open_text_ != nullptr) {
    event["content_index"] = 0;
  }
  if (type.starts_with("response.output_text.")) {
    event["logprobs"] = Json::array();
  }
  emit(type, std::move(event));
}

void ResponsesWriter::open_item(Json item) {
  close_item("completed");
  item["status"] = "in_progress";
  emit("response.output_item.added", {{"output_index", response_["output"].size()}, {"item", item}});
  response_["output"].push_back(std::move(item));
}

void ResponsesWriter::close_item(const std::string& status) {
  if (response_["output"].empty() || last_item()["status"] != "in_progress") {
    return;
  }
  if (open_text_ != nullptr) {
    const Json part = last_item()["content"][0];
    emit_of_part("response." + open_text_->part_type + ".done", {{"text", part["text"]}});
    emit_of_part("response.content_part.done", {{"part", part}});
    open_text_ = nullptr;
  }
  last_item()["status"] = status;
  if (response_["store"] != false) {
    recent_->add(last_item()["id"].get<std::string>(), serialize(last_item()));
  }
  emit("response.output_item.done", {{"output_index", response_["output"].size() - 1}, {"item", last_item()}});
}

void ResponsesWriter::add_text(const TextKind& kind, const std::string& text) {
  if (open_text_ != &kind) {
    Json item = {{"type", kind.item_type}, {"id", kind.id_prefix + random_id(kLongId)}, {"content", Json::array()}};
    Json part = {{"type", kind.part_type}, {"text", ""}};
    if (kind.item_type == "message") {
      item["role"] = "assistant";
      part["annotations"] = Json::array();
    } else {
      item["summary"] = Json::array();
    }
    open_item(std::move(item));
    open_text_ = &kind;
    emit_of_part("response.content_part.added", {{"part", part}});
    last_item()["content"].push_back(std::move(part));
  }
  last_item()["content"][0]["text"].get_ref<std::string&>() += text;
  emit_of_part("response." + kind.part_type + ".delta", {{"delta", text}});
}

void ResponsesWriter::add_call(const ToolCall& call) {
  open_item({{"type", "function_call"},
             {"id", "fc_" + random_id(kLongId)},
             {"call_id", random_id(kToolCallId)},
             {"name", call.name},
             {"arguments", ""}});
  last_item()["arguments"] = call.arguments;
  emit_of_part("response.function_call_arguments.delta", {{"delta", call.arguments}});
  emit_of_part("response.function_call_arguments.done", {{"name", call.name}, {"arguments", call.arguments}});
  close_item("completed");
}

void ResponsesWriter::add(const Delta& delta) {
  static const TextKind reasoning{.item_type = "reasoning", .id_prefix = "rs_", .part_type = "reasoning_text"};
  static const TextKind message{.item_type = "message", .id_prefix = "msg_", .part_type = "output_text"};
  if (!delta.reasoning.empty()) {
    add_text(reasoning, delta.reasoning);
  }
  const bool is_only_calls = !delta.tool_calls.empty() && trimmed(delta.content).empty();
  const bool ends_without_message = !delta.finish_reason.empty() && open_text_ != &message;
  if (!is_only_calls && (!delta.content.empty() || ends_without_message)) {
    add_text(message, delta.content);
  }
  for (const ToolCall& call : delta.tool_calls) {
    add_call(call);
  }
  is_cut_off_ = delta.finish_reason == "length";
}

void ResponsesWriter::finish(const Usage& usage) {
  const std::string status = is_cut_off_ ? "incomplete" : "completed";
  close_item(status);
  response_["status"] = status;
  if (is_cut_off_) {
    response_["incomplete_details"] = {{"reason", "max_output_tokens"}};
  }
  response_["usage"] = {{"input_tokens", usage.prompt_tokens},
                        {"input_tokens_details", {{"cached_tokens", usage.cached_tokens}, {"cache_write_tokens", 0}}},
                        {"output_tokens", usage.completion_tokens},
                        {"output_tokens_details", {{"reasoning_tokens", usage.reasoning_tokens}}},
                        {"total_tokens", usage.prompt_tokens + usage.completion_tokens}};
  emit("response." + status, {{"response", response_}});
}

void ResponsesWriter::fail(const std::string& message) {
  response_["status"] = "failed";
  response_["error"] = {{"code", "server_error"}, {"message", message}};
  emit("response.failed", {{"response", response_}});
}

}  // namespace rhea::serve
