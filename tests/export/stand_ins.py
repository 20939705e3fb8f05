"""Tiny random models with the chat templates that TRL ships, and ways to see the prompts that Rhea builds for them."""

import dataclasses
import datetime
import json
import multiprocessing
import os
import pathlib
import re
import struct

import common
import jinja2.ext
import jinja2.sandbox
import llama_cpp
import tiny_models

TEMPLATES = next(common.ROOT.glob(".venv/lib/*/site-packages/trl/chat_templates"))
BOS, EOS = "<bos>", "<eos>"
MARKER = r"<\|[\w\"]+\|?>|<\w+\|>|<｜[^｜<>]+｜>|</?think>|\[/?INST\]|<(?:start|end)_of_turn>"  # noqa: RUF001
SYSTEM, QUESTION, ANSWER, REASONING = "Be brief.", "Write code.", "Done.", "It is easy."


def published(name):
    return (TEMPLATES / f"{name}.jinja").read_text()


def write_stand_in(template, folder):
    """Writes a model whose tokenizer has the template's markers, and a token for two line breaks. Returns the tokenizer."""
    build = tiny_models.QWEN_BPE
    family = dataclasses.replace(
        tiny_models.FAMILIES["smollm2"],
        tokenizer=lambda corpus, special: build(corpus + "\n\n" + " a\n\n".join([REASONING] * 3), special),
        template="",
        special=" ".join(sorted(set(re.findall(MARKER, template)))),
        bos=BOS,
        eos=EOS,
        config=tiny_models.FAMILIES["smollm2"].config | dict(max_position_embeddings=2048),  # for long preambles
    )
    tokenizer = tiny_models.write_model(family, folder)
    (folder / "chat_template.jinja").write_text(template)
    return tokenizer


class Generation(jinja2.ext.Extension):
    """Renders what {% generation %} encloses."""

    tags = frozenset({"generation"})

    def parse(self, parser):
        next(parser.stream)
        return parser.parse_statements(["name:endgeneration"], drop_needle=True)


def jinja_text(template, messages, date=common.DATE, **variables):
    """Renders as transformers does."""
    environment = jinja2.sandbox.ImmutableSandboxedEnvironment(
        trim_blocks=True, lstrip_blocks=True, extensions=[Generation, jinja2.ext.loopcontrols]
    )
    environment.filters["tojson"] = lambda value, **options: json.dumps(value, **{"ensure_ascii": False, **options})
    environment.globals["strftime_now"] = datetime.date.fromisoformat(date).strftime
    variables = {"add_generation_prompt": True, "tools": None, **variables}
    return environment.from_string(template).render(messages=messages, bos_token=BOS, eos_token=EOS, **variables)


def conversation(reasoning=None, system=None):
    messages = common.chat(QUESTION, ANSWER, system=system)
    if reasoning:
        messages[-1]["reasoning_content"] = reasoning
    return messages


def write_chats(path, chats):
    path.write_text("".join(json.dumps({"messages": messages}) + "\n" for messages in chats))
    return path


def first_document(cache):
    """Returns the tokens of the first document in the first token file there, and whether each is a target.

    rhea eval writes a second one, of the run's training data."""
    files = [path for path in pathlib.Path(cache).rglob("*") if path.is_file() and b"RHEATOKS" in path.read_bytes()]
    data = min(files, key=lambda path: path.stat().st_mtime_ns).read_bytes()
    width, tokens, documents = struct.unpack_from("<IQQ", data, data.rindex(b"RHEATOKS") + 12)
    bounds = -(-width * tokens // 8) * 8
    (length,) = struct.unpack_from("<Q", data, bounds + 8)
    bits = data[bounds + 8 * (documents + 1) :]
    ids = struct.unpack_from(f"<{length}{'H' if width == 2 else 'I'}", data)
    return list(ids), [bool(bits[i // 8] >> i % 8 & 1) for i in range(length)]


def cached_prompt(cache):
    """Returns the tokens before the first target."""
    ids, targets = first_document(cache)
    return ids[: targets.index(True)]


def require_served_prompt(server, model, expected, what, **request):
    """A random model's log-probabilities depend on every token, so they show whether two prompts are the same."""
    options = {"model": str(model), "max_tokens": 1, "temperature": 0, "ignore_eos": True}
    request = {"messages": common.chat(QUESTION), "logprobs": True, **options, **request}
    of_chat = server.call("/v1/chat/completions", request)
    of_tokens = server.call("/v1/completions", {"prompt": expected, "logprobs": 0, **options})
    common.require_equal(of_chat["usage"]["prompt_tokens"], len(expected), f"{what}: prompt tokens of the server")
    found = of_chat["choices"][0]["logprobs"]["content"][0]["logprob"]
    wanted = of_tokens["choices"][0]["logprobs"]["token_logprobs"][0]
    common.require(abs(found - wanted) < 1e-5, f"{what}: the server has another prompt: {found} != {wanted}")  # fp32 rounding


def ask_llama_cpp(gguf, ask, timeout=120, **options):
    """Returns ask(url) for llama.cpp's server. That runs in a process of its own, since stopping it can hang."""
    results, sender = multiprocessing.Pipe(duplex=False)

    def run():
        server = llama_cpp.start(gguf, **{"threads": 1, "context": 1024, **options})
        sender.send(ask(server.listening_address))
        os._exit(0)

    process = multiprocessing.get_context("fork").Process(target=run)
    process.start()
    sender.close()
    try:
        common.require(results.poll(timeout), "llama.cpp does not answer")
        return results.recv()
    except EOFError:
        raise SystemExit(f"llama.cpp failed on {gguf}") from None
    finally:
        process.kill()
        process.join()


def llama_cpp_prompt(gguf, **variables):
    """Returns the text and tokens of llama.cpp's prompt."""

    def ask(url):
        text = common.post(url + "/apply-template", messages=common.chat(QUESTION), chat_template_kwargs=variables)["prompt"]
        return text, common.post(url + "/tokenize", content=text, add_special=True)["tokens"]

    return ask_llama_cpp(gguf, ask)


def chat_prompt_length(model, *settings):
    """`rhea chat` says how many tokens a prompt has that does not fit."""
    result = common.rhea("chat", model, "chat.context=2", *settings, input=QUESTION + "\n", env=common.ONE_THREAD)
    return int(re.search(r"this message has (\d+) tokens", result.stdout + result.stderr)[1])
