"""The API of `rhea serve`, through the real openai client with strict response validation."""

import concurrent.futures
import json
import pathlib
import re

import openai
import pytest
import tiny_base
from program import LONG, WORDS, require, rhea
from server import CHAT, TEXT, edit_json, serve, user

pytestmark = [pytest.mark.named("serve.api"), pytest.mark.scalable, pytest.mark.network]

TOOLS = [{"type": "function", "function": {"name": "weather", "parameters": {"type": "object"}}}]
TOOL_TEMPLATE = (
    "{% for t in tools or [] %}Tool: {{ t.function.name }}\n{% endfor %}"
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content or '' }}"
    "{% for c in m.tool_calls or [] %}{{ c.function.name }}{{ c.function.arguments | tojson }}{% endfor %}<|im_end|>\n"
    "{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{{ '<think>' if enable_thinking }}{% endif %}"
)
# Keeps a random model to printable ASCII, whose ids follow the special tokens.
ASCII_ONLY = {str(token): 100 for token in range(len(tiny_base.SPECIAL), len(tiny_base.SPECIAL) + 94)}


def connect(server):
    return openai.OpenAI(base_url=f"{server.url}/v1", api_key="unused", max_retries=0, _strict_response_validation=True)


def chat(client, messages, **options):
    """Returns the completion, after checking that the client accumulates the same from a stream."""
    options = {"model": "tiny", "messages": messages, "temperature": 0, "max_tokens": 24, **options}
    whole = client.chat.completions.create(**options)
    state = openai.lib.streaming.chat.ChatCompletionStreamState()
    for chunk in client.chat.completions.create(**options, stream=True, stream_options={"include_usage": True}):
        state.handle_chunk(chunk)
    require(summary(state.current_completion_snapshot) == summary(whole), f"{state.current_completion_snapshot}\n!=\n{whole}")
    return whole


def summary(completion):
    choices = [
        (
            choice.message.role,
            choice.message.content or "",
            getattr(choice.message, "reasoning_content", None),
            calls_of(choice),
            choice.finish_reason,
            [token.bytes for token in choice.logprobs.content] if choice.logprobs else None,
        )
        for choice in completion.choices
    ]
    return choices, completion.usage.prompt_tokens, completion.usage.completion_tokens, completion.usage.total_tokens


def calls_of(choice):
    return [(call.function.name, json.loads(call.function.arguments)) for call in choice.message.tool_calls or []]


def forced(client, text, **options):
    """Returns the choice of a chat in which the model writes exactly this text."""
    return chat(client, user("Hi"), **{"max_tokens": 200, "extra_body": {"guided_choice": [text]}, **options}).choices[0]


def check_chat(client):
    first = chat(client, user("Hello"), logit_bias=ASCII_ONLY, logprobs=True, top_logprobs=3)
    choice = first.choices[0]
    prompt_tokens = len("_user\nHello_\n_assistant\n")  # one token per byte or special token
    require((choice.finish_reason, len(choice.message.content)) == ("length", 24), f"{choice}")
    require((first.usage.prompt_tokens, first.usage.completion_tokens) == (prompt_tokens, 24), f"{first.usage}")
    require("".join(token.token for token in choice.logprobs.content) == choice.message.content, f"{choice}")
    require(all(len(token.top_logprobs) == 3 for token in choice.logprobs.content), f"{choice}")

    parts = [{"role": "user", "content": [{"type": "text", "text": "Hello"}]}]
    again = chat(client, parts, logit_bias=ASCII_ONLY, max_tokens=None, max_completion_tokens=24, stop=None, user="me")
    require(again.choices[0].message.content == choice.message.content, "content parts change the response")
    require(again.usage.prompt_tokens_details.cached_tokens > 0, f"a repeated prompt is not cached: {again.usage}")

    to_the_end = chat(client, user("x" * 220), max_tokens=1000, extra_body={"ignore_eos": True})
    require(to_the_end.usage.total_tokens == 257 and to_the_end.choices[0].finish_reason == "length", f"{to_the_end}")


def check_sampling(client):
    def texts(**options):
        request = {"model": "tiny", "prompt": "Hello", "temperature": 5, "logit_bias": ASCII_ONLY, **options}
        return [choice.text for choice in client.completions.create(**request).choices]

    samples, greedy = texts(seed=-7, n=3), texts(temperature=0)
    require(len(set(samples)) == 3 and samples == texts(seed=-7, n=3), f"a seed does not fix three different samples: {samples}")
    require(texts() != texts(), "requests without a seed repeat")
    for narrow in ({"top_p": 0}, {"extra_body": {"top_k": 1}}, {"extra_body": {"min_p": 1}}, {"temperature": 1e-300}):
        require(texts(**narrow) == greedy, f"{narrow} is not greedy")
    for penalty in ({"frequency_penalty": 2}, {"presence_penalty": 2}, {"extra_body": {"repetition_penalty": 2}}):
        warm = {"temperature": 2, "seed": 1, "max_tokens": 100}
        require(texts(**warm, **penalty) != texts(**warm), f"{penalty} has no effect")


def check_text(client):
    options = {"model": "tiny", "prompt": ["Héllo", "Bye"], "temperature": 0, "echo": True, "logprobs": 2, "max_tokens": 3}
    whole = client.completions.with_raw_response.create(**options).http_response.json()  # the client's types forbid null
    logprobs = whole["choices"][0]["logprobs"]
    require([choice["text"][:3] for choice in whole["choices"]] == ["Hél", "Bye"], f"{whole}")
    require(logprobs["tokens"][:3] == ["H", "bytes:\\xc3", "bytes:\\xa9"], logprobs)
    require(logprobs["text_offset"][:4] == [0, 1, 1, 2], logprobs)
    require([value is None for value in logprobs["token_logprobs"]] == [True] + [False] * 8, logprobs)
    for prompt in ("H", "Hello"):
        scored = client.completions.with_raw_response.create(**options | {"prompt": prompt, "max_tokens": 0}).http_response.json()
        require(scored["choices"][0]["text"] == prompt and scored["usage"]["completion_tokens"] == 0, f"{scored}")

    options |= {"echo": False, "max_tokens": 12}
    texts = ["", ""]
    # The client's type for a text chunk requires a finish_reason, which OpenAI's own chunks do not have.
    for chunk in openai.OpenAI(base_url=client.base_url, api_key="unused").completions.create(**options, stream=True):
        texts[chunk.choices[0].index] += chunk.choices[0].text
    require(texts == [choice.text for choice in client.completions.create(**options).choices], f"the stream has {texts}")


def check_stops_and_reasoning(client):
    choice = forced(client, "naïve 🐦 END of it", stop=["never", " END"])
    require((choice.message.content, choice.finish_reason) == ("naïve 🐦", "stop"), f"{choice}")
    require(forced(client, "almost EN", stop=" END").message.content == "almost EN", "the start of a stop string is lost")
    require(forced(client, "a<|unused_1|>b").message.content == "ab", "a special token is shown")
    require(forced(client, "a<|unused_1|>b", stop="<|unused_1|>").message.content == "a", "a special token does not stop")
    message = forced(client, "<think>Hmm.</think>\n\nYes.").message
    require((message.reasoning_content, message.content) == ("Hmm.", "Yes."), f"{message}")
    thinking = {"chat_template_kwargs": {"enable_thinking": True}}
    message = chat(client, user("Hi"), model="tools", logit_bias=ASCII_ONLY, extra_body=thinking).choices[0].message
    require((len(message.reasoning_content), message.content) == (24, ""), f"after a prompt that ends in <think>: {message}")


def check_tools(client, server):
    call = '{"name": "weather", "arguments": {"city": "Oslo"}}'
    hermes, expected = f"<tool_call>\n{call}\n</tool_call>", [("weather", {"city": "Oslo"})]
    for text in (hermes, call.replace("arguments", "parameters")):
        choice = forced(client, text, model="tools", tools=TOOLS)
        require((calls_of(choice), choice.finish_reason, choice.message.content) == (expected, "tool_calls", None), f"{choice}")
    require(calls_of(forced(client, hermes * 2, model="tools", tools=TOOLS)) == expected * 2, "parallel calls")
    require(calls_of(forced(client, hermes * 2, model="tools", tools=TOOLS, parallel_tool_calls=False)) == expected, "one call")
    require(forced(client, hermes, model="tools", tools=TOOLS, tool_choice="none").message.content == hermes, "tool_choice")

    result = {"role": "tool", "tool_call_id": choice.message.tool_calls[0].id, "content": "Snow"}
    history = [*user("Hi"), choice.message.model_dump(), result]
    prompt = 'Tool: weather\n_user\nHi_\n_assistant\nweather{"city": "Oslo"}_\n_tool\nSnow_\n_assistant\n'
    require(chat(client, history, model="tools", tools=TOOLS).usage.prompt_tokens == len(prompt), "the history's prompt")
    require("no place" in server.error(400, CHAT, {"model": "tiny", "messages": user("Hi"), "tools": TOOLS}), "dropped tools")
    require("would drop" in server.error(400, CHAT, {"model": "tiny", "messages": history}), "dropped tool calls")


def check_rejections(client, server):
    image = [{"role": "user", "content": [{"type": "image_url", "image_url": {"url": "data:,"}}]}]
    strict = [{"type": "function", "function": {"name": "weather", "strict": True, "parameters": {"type": "string"}}}]
    for name, value in [
        ("messages", []),
        ("messages", "Hi"),
        ("messages", image),
        ("messages", user("x" * 300)),
        ("temperature", -1),
        ("temperature", "hot"),
        ("max_tokens", 0),
        ("n", 1000),
        ("top_logprobs", 2),
        ("stop", ["x"] * 100),
        ("echo", True),
        ("logit_bias", {"272": 1}),
        ("response_format", {"type": "regex"}),
        ("tool_choice", "required"),
        ("tools", strict),
        ("reasoning_effort", "huge"),
        ("mirostat", 2),
        ("guided_choice", []),
        ("stream", "yes"),
    ]:
        message = server.error(400, CHAT, {"messages": user("Hi"), name: value})
        require(name in message, f"the error for {name}={value} does not name it: {message}")
    for name, value in [("prompt", []), ("prompt", [[]]), ("prompt", [272]), ("prompt", ["a"] * 257), ("suffix", "end")]:
        require(name in server.error(400, TEXT, {"prompt": "Hi", name: value}), f"the error for {value} does not name {name}")
    require("limit" in server.error(400, TEXT, {"prompt": "Hi", "n": 256, "max_tokens": 250, "logprobs": 20}), "logprobs limit")
    server.call(CHAT, {"messages": user("Hi"), "max_tokens": 1, "response_format": {"type": "text"}, "audio": None})
    try:
        chat(client, user("Hi"), model="gpt-4")
        require(False, "an unknown model is served")
    except openai.NotFoundError as error:
        require(error.code == "model_not_found" and "tiny" in error.message, error.message)


def openai_client(folder):
    tiny, tools = tiny_base.make_base(f"{folder}/tiny", tied=False), tiny_base.make_base(f"{folder}/tools")
    edit_json(tools / "tokenizer_config.json", chat_template=TOOL_TEMPLATE)
    (tools / "tokenizer.json").write_text((tools / "tokenizer.json").read_text().replace("<|unused_0|>", "<|other|>"))
    with serve(tiny, tools, "serve.names=tiny,tools") as server:
        client = connect(server)
        require([model.id for model in client.models.list()] == ["tiny", "tools"], "the list of models")
        require(client.models.retrieve("tools").max_model_len == 256, "one model")
        require("different tokenizers" in server.error(400, "/tokenize", {"prompt": "Hi"}), "an ambiguous tokenizer")
        check_chat(client)
        check_sampling(client)
        check_text(client)
        check_stops_and_reasoning(client)
        check_tools(client, server)
        check_rejections(client, server)


def greedy(server, question, model=None):
    request = {"model": model, "messages": user(question), "temperature": 0, "max_tokens": 40, "skip_special_tokens": False}
    return server.call(CHAT, request)["choices"][0]["message"]["content"]


def same_text_alone_and_among_others(folder):
    model = "HuggingFaceTB/SmolLM2-135M-Instruct" if LONG else tiny_base.make_base(f"{folder}/tiny", tied=False)
    questions = ["Say " + f"{word} " * (5 + i) for i, word in enumerate(WORDS[:9])]
    with serve(model) as server:
        alone = [greedy(server, question) for question in questions]
    with serve(model) as server, concurrent.futures.ThreadPoolExecutor(9) as pool:
        with server.begin(TEXT, {"prompt": "Hi", "n": 8, "max_tokens": 250, "ignore_eos": True}):  # keeps the batch busy
            together = list(pool.map(lambda question: greedy(server, question), questions))
    require(len(set(alone)) > 4, f"the responses are too alike to tell anything: {alone}")
    require(together == alone, f"{together}\n!=\n{alone}")


def fine_tune_beside_its_base(folder, no_fork_server):
    folder = tiny_base.prepare(folder, tied=False, untrained="alike")
    tiny_base.finetune(folder, "optimizer.lr=0.01")
    tiny_base.write_chats(folder / "chats.jsonl", answer="No!")
    tiny_base.finetune(folder, "optimizer.lr=0.01", "adapter.kind=none", f"job.dump_folder={folder}/full")
    base, checkpoint = str(pathlib.Path(folder) / "base"), "run/checkpoint/step-2"
    with serve("run", checkpoint, "full", cwd=folder) as server:
        parents = {model["id"]: model["parent"] for model in server.call("/v1/models")["data"]}
        require(parents == {"run": base, checkpoint: base, "full": base, base: None}, f"{parents}")
        mappings = pathlib.Path(f"/proc/{server.process.pid}/maps").read_text().count("base/model.safetensors")
        require(mappings == 1, f"a base and its two adapters hold {mappings} copies of the weights")
        texts = {name: greedy(server, "Is 3 fine?", name) for name in parents}
    require(len(set(texts.values())) == 4, f"two models respond alike: {texts}")
    for name in ("run", base):
        expected = rhea("chat", name, "chat.temperature=0", "chat.max_new_tokens=40", input="Is 3 fine?\n", cwd=folder).stdout
        require(printable(texts[name]) == printable(expected), f"{name}: {texts[name]!r}, but rhea chat: {expected!r}")
    with serve("run/", "serve.with_base=false", "serve.context=64", cwd=folder) as server:
        require([model["max_model_len"] for model in server.call("/v1/models")["data"]] == [64], "with_base or context")
        require(greedy(server, "Is 3 fine?", "run") == texts["run"], "the adapter responds differently without its base")


def printable(text):
    """Drops what is not visible ASCII, and the escapes that rhea chat prints for control characters."""
    return re.sub(r"\\x[0-9a-f]{2}|[^!-~]", "", text)
