"""Fine-tunes a tiny model of every family, exports it, and runs it in llama.cpp and Ollama.

Over two turns, with and without a system message, both programs must render the training prompt, tokenize it as the model's
tokenizer does, and respond as `rhea chat` does. The models overfit, so that rounding cannot change a greedy response.
"""

import pytest
from common import ONE_THREAD, chat, export, finetune, post, require, require_equal, rhea
from gguf import GGUFReader
from llama_cpp import start
from program import LONG
from tiny_models import FAMILIES, render, write_model

pytestmark = pytest.mark.scalable

SYSTEM = "Be brief."
TURNS = ["Write code.", "def f():\n    return 1", "And now?", "Done."]
CHATS = [chat(*TURNS[:count], system=system) for system in (None, SYSTEM) for count in (2, 4)]
MAX_TOKENS = 40
ONLY_IN_LONG_TEST = ("granite", "granite4", "ministral3", "gemma4_large", "mixtral", "olmoe", "glm4_moe", "qwen3_next")


def trained_chats(family):
    return CHATS if family.trains_system else CHATS[:2]


def check_response(text, messages, family, what):
    if messages in trained_chats(family):
        require_equal(text.split("</think>")[-1].strip(), messages[-1]["content"], f"{what}: response")


def check_rhea(family, model):
    questions = f"{TURNS[0]}\n{TURNS[2]}\n"
    typed = questions + (f"/system {SYSTEM}\n{questions}" if family.trains_system else "")
    said = rhea("chat", model, "chat.temperature=0", f"chat.max_new_tokens={MAX_TOKENS}", input=typed, env=ONE_THREAD).stdout
    require_equal(said, "".join(messages[-1]["content"] + "\n" for messages in trained_chats(family)), "rhea chat")


def check_prompt(found, expected, family, what):
    """Both programs leave out a BOS that their tokenizer adds. The token checks cover it."""
    if family.architecture == "gemma4" and what == "Ollama":  # its built-in renderer writes BOS itself
        found = found.removeprefix(family.bos)
    require_equal(found, expected.removeprefix(family.bos) if family.adds_bos else expected, f"{what}: prompt")


def check_llama_cpp(family, tokenizer, model):
    server = start(model, threads=1, context=512)
    url = server.listening_address
    variables = {"enable_thinking": False} if family.thinks else {}
    for messages in CHATS:
        expected = render(family, messages[:-1])
        prompt = post(url + "/apply-template", messages=messages[:-1], chat_template_kwargs=variables)["prompt"]
        check_prompt(prompt, expected, family, "llama.cpp")
        tokens = post(url + "/tokenize", content=prompt, add_special=True)["tokens"]
        require_equal(tokens, tokenizer.encode(expected, add_special_tokens=False).ids, "llama.cpp: tokens")
        if messages in trained_chats(family):
            reply = post(url + "/completion", prompt=tokens, temperature=0, n_predict=MAX_TOKENS)
            check_response(reply["content"], messages, family, "llama.cpp")


def check_adapter(family, tokenizer, base, adapter):
    require_equal(GGUFReader(adapter).fields["general.architecture"].contents(), family.architecture, "adapter: architecture")
    server = start(base, threads=1, context=512, adapter=adapter)
    tokens = tokenizer.encode(render(family, CHATS[0][:-1]), add_special_tokens=False).ids
    reply = post(server.listening_address + "/completion", prompt=tokens, temperature=0, n_predict=MAX_TOKENS)
    check_response(reply["content"], CHATS[0], family, "llama.cpp with the adapter")


def check_ollama(family, tokenizer, modelfile, ollama):
    ollama.create("tuned", modelfile)
    options = dict(num_thread=1, think=False if family.thinks and family.architecture != "gemma4" else None)
    for messages in CHATS:
        expected = render(family, messages[:-1])
        check_prompt(ollama.prompt("tuned", messages[:-1], **options), expected, family, "Ollama")
        text, tokens = ollama.answer("tuned", messages[:-1], num_predict=MAX_TOKENS, **options)
        require_equal(tokens, len(tokenizer.encode(expected, add_special_tokens=False).ids), "Ollama: prompt tokens")
        check_response(text, messages, family, "Ollama")
    padded = chat(*(f" {text} \n" for text in TURNS[:3]), system=f" {SYSTEM}\n")  # some templates trim messages
    check_prompt(ollama.prompt("tuned", padded, **options), render(family, padded), family, "Ollama")


def check_family(family, folder, ollama):
    tokenizer = write_model(family, folder / "base")
    finetune(folder / "base", trained_chats(family), folder / "run", steps=80)
    log = export(folder / "run", folder / "tuned.gguf")
    require("WARN" not in log.stdout + log.stderr, log.stdout + log.stderr)
    check_rhea(family, folder / "run")
    check_ollama(family, tokenizer, folder / "tuned.Modelfile", ollama)
    check_llama_cpp(family, tokenizer, folder / "tuned.gguf")
    if family.architecture == "phi3":  # the one architecture that does not follow from the model's arithmetic
        export(folder / "base", folder / "base.gguf")
        check_adapter(family, tokenizer, folder / "base.gguf", folder / "run/adapter.gguf")


@pytest.mark.parametrize("name", [name for name in FAMILIES if LONG or name not in ONLY_IN_LONG_TEST])
def test_family(tmp_path, ollama, name):
    check_family(FAMILIES[name], tmp_path / name, ollama)
