// Serves a table model as `rhea predict` runs it: rows at /v1/predict, and chats whose message is a row.
#pragma once

#include "rhea/serve/api_request.h"
#include "rhea/serve/table/client_class.h"

namespace rhea::serve {

struct RowOutput {
  const TrainedTask* task = nullptr;
  std::optional<ClientClass> client = {};  // in whose form the content is sent, once it is complete
  bool is_as_trained = true;               // so that the calibration holds for a greedy response
  enum class Body : std::uint8_t { kCompletion, kRow, kRows } body = Body::kCompletion;

  // Tells whether finish_row() replaces the content, which therefore cannot be streamed.
  [[nodiscard]] bool rewrites_content() const;
};

// Returns null if the model fills in no table, or the request asks for something else: tools, choices, or another schema.
std::shared_ptr<const RowOutput> read_row_output(const JsonView& body, const ServedModel& model, const OutputOptions& output);

// Reads {"row": {...}} or {"rows": [...]}. Throws ApiError for a row without one of the inputs.
ApiRequest parse_rows_request(const JsonView& body, std::span<const ServedModel> models);

// Returns the cells and the confidence of a finished response, and puts `content` into the client's form.
Json finish_row(const RowOutput& output, const Tokenizer& tokenizer, const Completion& generated, bool is_greedy,
                std::string& content);

// Returns the columns for /v1/models; null for another model.
Json describe_served_table(const ServedModel& model);

}  // namespace rhea::serve
