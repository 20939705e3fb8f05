"""Constrained decoding and /v1/responses, through the real clients. jsonschema judges what a random model writes."""

import concurrent.futures
import enum
import json
import pathlib
import random
from typing import Annotated, Literal

import jsonschema
import openai
import pydantic
import pytest
import tiny_base
from program import LONG, require, rhea
from serve_api_test import connect
from server import CHAT, edit_json, serve, user

pytestmark = [pytest.mark.named("serve.structured_output"), pytest.mark.scalable]


RESPONSES = "/v1/responses"
HERMES = (
    "{% for t in tools or [] %}Tool: {{ t.function.name }}\n{% endfor %}"
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content or '' }}"
    "{% for c in m.tool_calls or [] %}<tool_call>{{ c.function | tojson }}</tool_call>{% endfor %}<|im_end|>\n"
    "{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{{ '<think>' if enable_thinking }}{% endif %}"
)


class Unit(enum.Enum):
    CELSIUS = "celsius"
    KELVIN = "kelvin"


class Place(pydantic.BaseModel):
    city: Annotated[str, pydantic.Field(max_length=6)]


class Weather(pydantic.BaseModel):
    """Tells the weather."""

    place: Place
    unit: Unit | None
    days: Annotated[int, pydantic.Field(ge=1, le=7)]
    kind: Literal["now", "later"]


def serve_tiny_models(folder):
    """The template of "plain" knows no tools, as SmolLM2's."""
    for name in ("plain", "tools"):
        edit_json(tiny_base.make_base(f"{folder}/{name}") / "config.json", max_position_embeddings=4096)
    edit_json(pathlib.Path(folder) / "tools/tokenizer_config.json", chat_template=HERMES)
    return serve("tools", "plain", cwd=folder)


def schema_format(schema):
    return {"type": "json_schema", "json_schema": {"name": "answer", "schema": schema}}


def random_schema(rng, depth=0):
    low = rng.randint(0, 3)
    leaves = [
        {"type": "string", "minLength": low, "maxLength": low + rng.randint(0, 5)},
        {"type": "integer", "minimum": -7 * low, "exclusiveMaximum": rng.randint(1, 300)},
        {"type": "number", "minimum": low - 1.5, "maximum": low + 0.25},
        {"type": "string", "pattern": rng.choice(["^[a-c]{2}-\\d$", "^.{1,4}$", "^[^a]{2}\\w$", "^[äö]é?$", "^[à-ü😀].$"])},
        {"type": "string", "format": rng.choice(["date", "uuid", "ipv4"])},
        {"type": ["boolean", "null"]},
        {"enum": ['a"b', "é\n", 3, None]},
        {"const": {"k": [1]}},
    ]
    kind = rng.randrange(3 if depth == 0 else 6) if depth < 3 else 5
    if kind == 0:
        return {"type": "array", "items": random_schema(rng, depth + 1), "minItems": low // 2, "maxItems": 2}
    if kind == 1:
        return {"anyOf": [random_schema(rng, depth + 1) for _ in range(2)]}
    if kind == 2:
        names = rng.sample(["name", "a b", 'q"', "größe", "type", "$ref"], rng.randint(1, 3))
        return {"type": "object", "properties": {name: random_schema(rng, depth + 1) for name in names}, "required": names[:low]}
    return rng.choice(leaves)


def random_schemas_are_obeyed(folder):
    rng = random.Random(0)
    schemas = [random_schema(rng) for _ in range(600 if LONG else 80)]
    with serve_tiny_models(folder) as server, concurrent.futures.ThreadPoolExecutor(8) as pool:

        def ask(seed):
            body = {"messages": user("Hi"), "response_format": schema_format(schemas[seed]), "seed": seed, "max_tokens": 1000}
            return server.call(CHAT, body | {"temperature": 50 if seed % 4 else 0, "top_p": 1})["choices"][0]

        choices = list(pool.map(ask, range(len(schemas))))
    finished = [(schema, choice) for schema, choice in zip(schemas, choices, strict=True) if choice["finish_reason"] == "stop"]
    require(len(finished) >= 0.95 * len(schemas), f"only {len(finished)} of {len(schemas)} responses finish")
    for schema, choice in finished:
        text = choice["message"]["content"]
        try:
            jsonschema.validate(json.loads(text), schema)
        except (ValueError, jsonschema.ValidationError) as error:
            raise SystemExit(f"{text!r} does not follow {schema}: {error}") from None


def what_cannot_be_enforced_is_named(folder):
    deep = {"type": "null"}
    for _ in range(70):
        deep = {"type": "array", "items": deep}
    text = {"type": "string"}
    with serve_tiny_models(folder) as server:
        for schema, words in [
            ({"type": "object", "properties": {"a": {"not": text}}}, '#/properties/a: the keyword "not"'),
            ({"type": "array", "uniqueItems": True}, "uniqueItems"),
            ({"type": "number", "multipleOf": 0.5}, "multipleOf"),
            ({"allOf": [text, {"const": "a"}]}, "allOf"),
            ({"oneOf": [text, {"const": "a"}]}, "oneOf"),
            ({"anyOf": [text], "maxLength": 3}, "maxLength"),
            ({"maxLength": 3}, "maxLength"),
            (text | {"format": "regex"}, "format"),
            (text | {"pattern": "a{4}", "maxLength": 3}, "maxLength"),
            (text | {"pattern": "(?=a)b"}, "ookahead"),
            (text | {"pattern": "a^b"}, "middle"),
            (text | {"pattern": "(a"}, "unbalanced"),
            (text | {"pattern": "^\x01$"}, "pattern"),
            (text | {"format": "email", "maxLength": 100000}, "maxLength"),
            ({"if": {}, "properties": {"a": {"not": {}}}}, '"if" is not supported; #/properties/a: the keyword "not"'),
            ({"properties": {"a": text}, "propertyNames": {"pattern": "b"}}, "propertyNames"),
            ({"oneOf": [{"properties": {"k": {"enum": [1, i]}}} for i in (2, 3)]}, "oneOf"),
            ({"anyOf": [text | {"pattern": f"{i}"} for i in range(33)]}, "patterns"),
            ({"type": "number", "minimum": 1e-8, "maximum": 5e-7}, "decimals"),
            ({"const": 12345678901234567890}, "64-bit"),
            (text | {"enum": [1]}, "enum"),
            ({"type": "object", "required": ["a"]}, "required"),
            ({"$ref": "other.json"}, "other.json"),
            ({"$ref": "#/$defs/missing"}, "missing"),
            ({"type": "integer", "minimum": 3, "maximum": 2}, "minimum"),
            ({"enum": ["x" * 70000]}, "limit"),
            (deep, "nested"),
            ({"anyOf": [text | {"pattern": f"^((a?b?){{128}}){{128}}{i}$"} for i in range(32)]}, "too complex"),
        ]:
            message = server.error(400, CHAT, {"messages": user("Hi"), "response_format": schema_format(schema)})
            require(words in message and "response_format" in message, f"{str(schema)[:100]}: {message}")
        loose = {"name": "f", "parameters": {"type": "object", "minProperties": 1}}
        body = {"messages": user("Hi"), "max_tokens": 2, "tool_choice": "required"}
        server.call(CHAT, body | {"tools": [{"type": "function", "function": loose}]})
        strict = [{"type": "function", "function": loose | {"strict": True}}]
        require("minProperties" in server.error(400, CHAT, body | {"tools": strict}), "a strict tool ignores a keyword")
        require("stores nothing" in server.error(400, RESPONSES, {"input": "Hi", "previous_response_id": "a"}), "state")


def check_openai_client(client, model):
    options = {"model": model, "seed": 1, "messages": user("Weather?")}
    parsed = client.chat.completions.parse(**options, response_format=Weather).choices[0].message.parsed
    require(isinstance(parsed, Weather), f"{parsed}")
    tools = [openai.pydantic_function_tool(Place), openai.pydantic_function_tool(Weather)]
    named = {"type": "function", "function": {"name": "Weather"}}
    for choice, classes in (("required", (Place, Weather)), (named, Weather)):
        reply = client.chat.completions.parse(**options, tools=tools, tool_choice=choice, parallel_tool_calls=False).choices[0]
        (call,) = reply.message.tool_calls
        require(isinstance(call.function.parsed_arguments, classes) and reply.finish_reason == "tool_calls", f"{reply}")
    reply = client.chat.completions.create(**options, response_format={"type": "json_object"}, max_tokens=8).choices[0]
    require(reply.message.content.lstrip().startswith("{"), f"{reply}")


def check_responses(client, server):
    options = {"model": "tools", "temperature": 0}
    chat = client.chat.completions.create(
        messages=[{"role": "system", "content": "Be brief."}, *user("Hi")], max_tokens=9, **options
    )
    response = client.responses.create(input="Hi", instructions="Be brief.", max_output_tokens=9, **options)
    require(response.output_text == chat.choices[0].message.content, f"{response}\n{chat}")
    require(response.status == "incomplete" and response.usage.input_tokens == chat.usage.prompt_tokens, f"{response}")
    parsed = client.responses.parse(input="Hi", text_format=Weather, **options)
    with client.responses.stream(input="Hi", text_format=Weather, **options) as stream:
        text = "".join(event.delta for event in stream if event.type == "response.output_text.delta")
        require(stream.get_final_response().output_parsed == parsed.output_parsed == Weather.model_validate_json(text), text)
    tools = [{"type": "function", "name": "f", "parameters": {"type": "object"}, "strict": False}]
    blank_and_call = {"guided_choice": ['\n\n<tool_call>{"name": "f", "arguments": {}}</tool_call>']}
    with client.responses.stream(input="Hi", tools=tools, extra_body=blank_and_call, **options) as stream:
        require([item.type for item in stream.get_final_response().output] == ["function_call"], "white space is a message")
    thinking = server.call(RESPONSES, {"input": "Hi", "reasoning": {"effort": "low"}, "max_output_tokens": 9, **options})
    require(
        thinking["output"][0]["type"] == "reasoning" and thinking["usage"]["output_tokens_details"]["reasoning_tokens"], thinking
    )


def check_langchain(server):
    from langchain_openai import ChatOpenAI

    for model in ("tools", "plain"):
        chat = ChatOpenAI(base_url=f"{server.url}/v1", api_key="unused", model=model, seed=1, max_retries=0)
        for method in ("json_schema", "function_calling"):
            answer = chat.with_structured_output(Weather, method=method).invoke("Weather?")
            require(isinstance(answer, Weather), f"{model}, {method}: {answer}")
    closing = {str(len(tiny_base.SPECIAL) + ord("}") - ord("!")): 100}  # a random model would not end the object
    chat = ChatOpenAI(base_url=f"{server.url}/v1", api_key="unused", model="plain", logit_bias=closing, max_retries=0)
    require(chat.with_structured_output(method="json_mode").invoke("JSON?") == {}, "json_mode")


def check_agents_sdk(server):
    import agents

    agents.set_tracing_disabled(True)
    agents.set_default_openai_client(openai.AsyncOpenAI(base_url=f"{server.url}/v1", api_key="unused"), use_for_tracing=False)
    asked = []

    @agents.function_tool
    def forecast(unit: Unit) -> str:
        """Tells the weather."""
        asked.append(unit)
        return "Snow"

    brace = {str(len(tiny_base.SPECIAL) + ord("{") - ord("!")): 100}  # once it may, a random model then answers
    settings = agents.ModelSettings(tool_choice="forecast", extra_body={"logit_bias": brace, "seed": 1})
    agent = agents.Agent(
        name="a", instructions="Help.", model="tools", tools=[forecast], output_type=Weather, model_settings=settings
    )
    answer = agents.Runner.run_sync(agent, "Weather?").final_output
    require(len(asked) == 1 and isinstance(answer, Weather), f"{asked}, {answer}")


def test_items_are_referenced_by_id(folder):
    options = {"temperature": 0, "max_output_tokens": 9}
    with serve_tiny_models(folder) as server:
        (item,) = server.call(RESPONSES, {"input": "Hi", **options})["output"]
        forms = item, {"type": "item_reference", "id": item["id"]}, {"id": item["id"]}
        replies = [server.call(RESPONSES, {"input": [*user("Hi"), form, *user("And?")], **options}) for form in forms]
        assert len({(reply["usage"]["input_tokens"], reply["output"][0]["content"][0]["text"]) for reply in replies}) == 1
        assert "referenced" in server.error(400, RESPONSES, {"input": [forms[2]] * 60_000})
        (item,) = server.call(RESPONSES, {"input": "Hi", "store": False, **options})["output"]
        assert "store=false" in server.error(400, RESPONSES, {"input": [{"id": item["id"]}]})


def test_errors_name_the_parameters_of_the_responses_api(folder):
    unenforceable = {"type": "json_schema", "name": "a", "schema": {"type": "object", "minProperties": 1}}
    cases = [
        ("input", {"input": "Hi! " * 20_000}),
        ("text.format", {"text": {"format": unenforceable}}),
        ("text.format", {"text": {"format": {"type": "json_schema", "name": "a"}}}),
        ("max_output_tokens", {"max_output_tokens": "many"}),
    ]
    with serve_tiny_models(folder) as server:
        for name, body in cases:
            error = server.call(RESPONSES, {"input": "Hi"} | body, status=400)["error"]
            assert error["param"] == name and f"{name}: " in error["message"]
            assert (error["code"] == "context_length_exceeded") == (name == "input")


def clients_work(folder):
    with serve_tiny_models(folder) as server:
        for model in ("tools", "plain"):
            check_openai_client(connect(server), model)
        check_responses(connect(server), server)
        check_langchain(server)
        check_agents_sdk(server)


def chat_and_eval_take_a_schema(folder):
    root = tiny_base.prepare(folder)
    schema = {"type": "object", "properties": {"ok": {"type": "boolean"}}, "required": ["ok"]}
    (root / "schema.json").write_text(json.dumps(schema))
    reply = rhea("chat", root / "base", f"chat.schema={root}/schema.json", input="Hi\n").stdout
    jsonschema.validate(json.loads(reply), schema)
    records = [{"prompt": f"Q{i}", "completion": json.dumps({"ok": True, "id": i})} for i in range(4)]
    (root / "test.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    common = ["eval", "base", "dataset.path=test.jsonl", "eval.max_new_tokens=150", "eval.output=out"]
    for settings, valid in (([], 0), ([f"eval.schema={json.dumps(schema)}"], 1)):
        rhea(*common, *settings, cwd=root)
        found = json.loads((root / "out/results.json").read_text())["models"][0]["metrics"]["valid_json"]["value"]
        require(found == valid, f"valid_json is {found} with {settings}")
    tiny_base.require_error(rhea(*common, 'eval.schema={"if": {}}', cwd=root, check=False), 'eval.schema: #: the keyword "if"')
