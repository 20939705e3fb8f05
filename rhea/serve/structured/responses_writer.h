// Writes one choice as an object of OpenAI's Responses API, and as the events of its stream.
#pragma once

#include "rhea/serve/json.h"
#include "rhea/serve/response_writer.h"
#include "rhea/serve/structured/recent_items.h"

namespace rhea::serve {

class ResponsesWriter {
 public:
  // `echo` is that of translate_responses_request(). Finished items go to `recent`, unless the request has store=false.
  ResponsesWriter(const std::string& model, const std::string& echo, RecentItems& recent);

  void add(const Delta& delta);
  // Call it after the delta with the finish reason.
  void finish(const Usage& usage);
  void fail(const std::string& message);

  // Returns the server-sent events since the last call.
  std::string take_events() { return std::exchange(events_, {}); }
  [[nodiscard]] std::string response() const { return serialize(response_); }

 private:
  struct TextKind;

  void emit(const std::string& type, Json event);
  void emit_of_part(const std::string& type, Json event);
  void open_item(Json item);
  void close_item(const std::string& status);
  void add_text(const TextKind& kind, const std::string& text);
  void add_call(const ToolCall& call);
  Json& last_item() { return response_["output"].back(); }

  RecentItems* recent_;
  Json response_;
  std::string events_;
  std::int64_t sequence_number_ = 0;
  const TextKind* open_text_ = nullptr;  // of the last item, while that is unfinished text
  bool is_cut_off_ = false;
};

}  // namespace rhea::serve
