// Responses and streams in the shapes of OpenAI's API. guided_choice dictates what the model writes.
#include "rhea/pretrained/pretrained.h"
#include "rhea/serve/predict/trained_task.h"
#include "rhea/serve/structured/responses_request.h"
#include "rhea/serve/table/row_requests.h"
#include "tests/unit/serve/served_llama.h"

namespace rhea::serve {
namespace {

class Replies : public ServedLlama {
 protected:
  TranslatedRequest translate(const std::string& members) {
    return translate_responses_request(body_with(members).top(), recent_, /*max_referenced_bytes=*/1000);
  }

  std::string respond_with_items(const std::string& members) {
    const TranslatedRequest translated = translate(R"("input": "Hi", )" + members);
    ApiRequest request = parse_request(Endpoint::kChat, test::ParsedJson(translated.chat).top(), models_, kDefaultChatTokens);
    request.output.responses_echo = translated.echo;
    return respond(std::move(request));
  }
};

TEST_F(Replies, AChatCountsItsPromptOnceAndEveryGeneratedToken) {
  const std::string body = respond(chat(R"("guided_choice": ["Yes"], "n": 2)"));
  expect_has(body, R"({"id":"chatcmpl-*","object":"chat.completion","created":*,"model":"tiny","choices":[{"index":0,)");
  expect_has(
      body,
      R"({"index":1,"message":{"role":"assistant","content":"Yes","refusal":null},"logprobs":null,"finish_reason":"stop"}])");
  expect_has(body, R"("usage":{"prompt_tokens":21,"completion_tokens":8,"total_tokens":29,*"cached_tokens":0})");
  expect_has(respond(chat(R"("max_tokens": 1, "n": 2)")), R"("cached_tokens":21})");
}

TEST_F(Replies, EndAtAStopStringOrTheLength) {
  for (const auto& [members, expected] : {
           std::pair{R"(["né END x"], "stop": ["never", " END"])", R"("content":"né",*"stop"*"completion_tokens":7,)"},
           {R"(["a EN"], "stop": " END")", R"("content":"a EN",*"stop"*"completion_tokens":5,)"},
           {R"(["abc"], "stop": "")", R"("content":"abc",*"stop")"},
           {R"(["abc"], "max_tokens": 2)", R"("content":"ab",*"length"*"completion_tokens":2,)"},
           {R"(["abc"], "max_tokens": 2, "stop": "b")", R"("content":"a",*"stop")"},
           {R"(["a<|unused|>b"])", R"("content":"ab",)"},
           {R"(["a<|unused|>b"], "skip_special_tokens": false)", R"("content":"a<|unused|>b",)"},
           {R"(["a<|unused|>b"], "stop": "<|unused|>")", R"("content":"a",)"},
           {R"(["<think>Hm.</think>\n\nYes."])", R"("content":"Yes.",*"reasoning_content":"Hm.")"},
           {R"(["<think>Hm.</think>Yes. No."], "stop": ".")", R"("content":"Yes",*"reasoning_content":"Hm.")"},
           {R"(["[THINK]Hm.[/THINK]Yes."])", R"("content":"Yes.",*"reasoning_content":"Hm.")"},
       }) {
    expect_has(respond(chat(std::string(R"("guided_choice": )") + members)), expected);
  }
}

TEST_F(Replies, TextChoicesFollowTheirPrompts) {
  const std::string body = respond(text(R"("prompt": ["a", "bc"], "n": 2, "echo": true, "guided_choice": ["!"])"));
  expect_has(body, R"("text_completion"*0,"text":"a!"*1,"text":"a!"*2,"text":"bc!"*3,"text":"bc!")");
  expect_has(body, R"("prompt_tokens":3,"completion_tokens":8,)");
}

TEST_F(Replies, AnEchoScoresAllTokensButTheFirst) {
  const std::string body = respond(text(R"("prompt": "Hél", "echo": true, "logprobs": 1, "max_tokens": 0)"));
  expect_has(body, R"("text":"Hél","logprobs":{"tokens":["H","bytes:\\xc3","bytes:\\xa9","l"],"token_logprobs":[null,-)");
  expect_has(body, R"("text_offset":[0,1,1,2]*"completion_tokens":0,)");
}

TEST_F(Replies, AStreamEndsWithTheUsageIfAskedAndDone) {
  const std::string request = R"("guided_choice": ["Yes"], "stream": true)";
  const std::string events = respond(chat(request + R"(, "stream_options": {"include_usage": true})"));
  expect_has(events, R"(data: {*"chat.completion.chunk"*"delta":{"role":"assistant","content":"Yes"}*"finish_reason":"stop")");
  expect_has(events, "}\n\ndata: {*\"choices\":[],\"usage\":*\"total_tokens\":25,*}\n\ndata: [DONE]\n\n");
  expect_lacks(respond(chat(request)), R"("usage")");
}

TEST_F(Replies, AChunkHasWholeCharactersAndTheirLogprobs) {
  const ApiRequest request = chat(R"("stream": true, "logprobs": true)");
  const std::vector<std::int32_t> ids = request.model->tokenizer->encode("éx");
  ChoiceDecoder decoder(*request.model, request.output, request.sequences.at(0));
  decoder.add_token({.id = ids.at(0)});
  EXPECT_EQ(decoder.take().content, "");
  decoder.add_token({.id = ids.at(1), .logprob = -0.5, .top = {{ids.at(2), -INFINITY}}});
  const std::string chunk = ResponseWriter("tiny", request.output).chunk(3, decoder.take(), /*is_first=*/false);
  expect_has(chunk, R"({"index":3,"delta":{"content":"é"},*"logprob":-0.5,"bytes":[169],)");
  expect_has(chunk, R"("top_logprobs":[{"token":"x","logprob":-9999.0,"bytes":[120]}]*"finish_reason":null)");
}

TEST_F(Replies, ToolCallsReplaceTheContent) {
  const std::string calls = numbered(R"(<tool_call>{\"name\": \"f\", \"arguments\": {\"x\": #}}</tool_call>)", 2);
  std::string request = R"("tools": [{"type": "function", "function": {"name": "f"}}], "guided_choice": [")" + calls + "\"]";
  expect_has(rejection_of([&] { std::ignore = chat(request); }), "400*has no place for");
  const std::string named_by_user = request + R"(, "messages": [{"role": "user", "content": "Call f."}])";
  expect_has(rejection_of([&] { std::ignore = chat(named_by_user); }), "400*has no place for");
  request += R"(, "messages": [{"role": "system", "content": "Call f."}, {"role": "user", "content": "Hi"}])";
  expect_has(respond(chat(request)),
             R"("content":null,*{"name":"f","arguments":"{\"x\":0}"}*{\"x\":1}*"finish_reason":"tool_calls")");
  expect_has(respond(chat(request + R"(, "stream": true)")), R"(:0}"},"index":0}*:1}"},"index":1})");
  expect_has(respond(chat(request + R"(, "parallel_tool_calls": false)")), R"({\"x\":0}"}}])");
  expect_has(respond(chat(request + R"(, "tool_choice": "none")")), R"("content":"<tool_call>*"finish_reason":"stop")");
}

TEST_F(Replies, ASchemaAndANamedToolAreEnforced) {
  const test::ParsedJson body(
      respond(chat(R"("seed": 1, "response_format": {"type": "json_schema", "json_schema": {"schema": {"const": 7}}})")));
  EXPECT_EQ(JsonParser().parse(body.top()["choices"].items().at(0)["message"]["content"]).to_json(), "7");
  expect_has(respond(chat(R"("seed": 1, "tools": [{"function": {"name": "f"}}, {"function": {"name": "g"}}],
                             "tool_choice": {"type": "function", "function": {"name": "g"}})")),
             R"({"name":"g","arguments":"{}"})");
}

TEST_F(Replies, InputItemsBecomeAChat) {
  const TranslatedRequest request = translate(R"("instructions": "Be brief", "max_output_tokens": 5, "top_p": 0.5, "input": [
      {"role": "user", "content": [{"text": "H"}, {"text": "i"}]},
      {"type": "function_call", "call_id": "c", "name": "f", "arguments": "{}"},
      {"type": "function_call_output", "call_id": "c", "output": "Snow"}])");
  expect_has(request.chat, R"("top_p":0.5,"messages":[{"role":"system","content":"Be brief"},{"role":"user","content":"Hi"},)");
  expect_has(request.chat,
             R"("assistant"*[{"id":"c",*{"role":"tool","tool_call_id":"c","content":"Snow"}],"max_completion_tokens":5)");
  expect_has(rejection_of([this] { translate(R"("input": "Hi", "previous_response_id": "r")"); }), "400*unsupported_parameter");
  expect_has(with_responses_parameter({400, "messages: too long", "", "messages"}).json(),
             R"("input: too long"*"param":"input")");
}

TEST_F(Replies, OutputItemsHaveAStatusAndNumberedEvents) {
  const std::string cut = respond_with_items(R"("guided_choice": ["Yes"], "max_output_tokens": 2)");
  expect_has(cut, R"("status":"incomplete"*{"reason":"max_output_tokens"}*"text":"Ye")");
  expect_has(cut, R"("input_tokens":21,*"output_tokens":2,*"total_tokens":23)");
  const std::string events = respond_with_items(R"("guided_choice": ["Yes"], "stream": true)");
  std::string expected;
  int number = 0;
  for (const char* type : {"created", "in_progress", "output_item.added", "content_part.added", "output_text.delta",
                           "output_text.done", "content_part.done", "output_item.done", "completed"}) {
    expected += fmt::format("event: response.{}\ndata: *\"sequence_number\":{}}}\n\n", type, number++);
  }
  expect_has(events, expected);
}

TEST_F(Replies, OnlyStoredItemsCanBeReferredTo) {
  const auto refer_to = [this](const std::string& response) {
    const std::string id = test::ParsedJson(response).top()["output"].items().at(0)["id"].to_json();
    return translate(R"("input": [{"id": )" + id + "}]").chat;
  };
  expect_has(refer_to(respond_with_items(R"("guided_choice": ["Yes"])")), R"({"role":"assistant","content":"Yes"})");
  expect_has(rejection_of([&] { refer_to(respond_with_items(R"("guided_choice": ["Yes"], "store": false)")); }),
             "400*no item has this id");
}

TEST_F(Replies, ARowIsPromptedAsInTrainingAndComesBackAsCells) {
  const auto rows = [this](const std::string& members) { return parse_rows_request(body_with(members).top(), models_); };
  expect_has(rejection_of([&] { rows(R"("row": {})"); }), "400*not trained on a table");
  const auto task = std::make_shared<TrainedTask>(PredictConfig(), open_described_model(folder_.path()));
  task->table = {.inputs = {"a", "b"}, .outputs = {{.name = "team", .may_be_empty = false, .values = {"post"}}}};
  task->decoder = RowDecoder::of_table(task->table, true);
  models_.front().chat->set_table(task);

  const ApiRequest one = rows(R"("row": {"b": 2, "a": " x ", "c": 3})");
  expect_has(one.model->tokenizer->decode(one.sequences.at(0).prompt), "user\na: x\nb: 2<|im_end|>");
  EXPECT_EQ(one.sequences.at(0).sampling.temperature, 0);
  expect_has(respond(one), R"({"cells":{"team":"post"},"confidence":*"calibrated":false,"cut_off":false})");
  expect_has(respond(rows(R"("rows": [{"a": 1, "b": null}, {"a": 2, "b": 2}])")), R"({"rows":[{"cells":*},{"cells":)");
  for (const char* wrong :
       {R"("row": {"a": 1})", R"("row": {"a": "", "b": null})", R"("rows": [])", R"("row": {"a": 1, "b": 1}, "n": 2)"}) {
    expect_has(rejection_of([&] { rows(wrong); }), R"(400*"param":"row)");
  }
}

TEST(ClientClass, ACopiedPriceIsANumberAndAGuessedSetKeepsItsOrder) {
  TableSpec table{.outputs = {{.name = "price"}, {.name = "tags"}}};
  table.rules["price"] = {.kind = ColumnKind::kCopy, .has_numbers = true};
  table.rules["tags"] = {.kind = ColumnKind::kSet, .separator = "; "};
  const auto client =
      ClientClass::of_schema(body_with(R"("properties": {"price": {"type": "number"}, "tags": {"type": "array"}})").top(), table);
  EXPECT_EQ(serialize(client.value().fill(table, {"12.50", "y; x; y"}, 1)), R"({"price":12.5,"tags":["y","x","y"]})");
}

TEST(ClientClass, ArrangesTheCellsIfItAllowsAllOfThem) {
  const TableSpec table{.outputs = {{.name = "team", .may_be_empty = false, .values = {"law", "post"}},
                                    {.name = "n", .type = CellType::kInteger},
                                    {.name = "note"}}};
  const auto filled = [&table](const std::string& properties) {
    const auto client = ClientClass::of_schema(body_with(R"("type": "object", "properties": {)" + properties + "}").top(), table);
    return client ? serialize(client->fill(table, {"post", "3", ""}, 0.5)) : "no class";
  };
  EXPECT_EQ(filled(R"("note": {"type": "string"}, "n": {"type": ["integer", "null"]}, "confidence": {"type": "number"})"),
            R"({"note":"","n":3,"confidence":0.5})");
  EXPECT_EQ(filled(R"("team": {"enum": ["law", "post"]}, "note": {"type": ["string", "null"]})"),
            R"({"team":"post","note":null})");
  EXPECT_EQ(filled(R"("team": {"enum": ["post"]})"), "no class");
  EXPECT_EQ(filled(R"("mood": {"type": "string"})"), "no class");
}

}  // namespace
}  // namespace rhea::serve
