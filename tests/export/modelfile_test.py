"""What real Ollama reads from an exported Modelfile: system prompt, date, text that looks like syntax, sampling parameters."""

import dataclasses
import json
import pathlib

from common import DATE, chat, export, finetune, post, require, require_equal, rhea
from llama_cpp import start
from tiny_models import CHATML, DATED, FAMILIES, render, trl, write_model

AWKWARD = 'Greet {{ .Name }}, it\'s {% so %} \\n.\n"""Docstring."""\nPARAMETER top_k 7\nno\u00a0break, \x1b[1m, caf\u00e9"'
TURNS = ("Hello", "Hi", "And now?")


def model_with(template, folder):
    family = dataclasses.replace(FAMILIES["smollm2"], template=template)
    write_model(family, folder / "base")
    return family


def create(model, ollama):
    export(model, model.parent / "my model.gguf")
    ollama.create("model", model.parent / "my model.Modelfile")


def common_system_prompt_is_the_default(root, ollama):
    for i, (system, system_line) in enumerate([('Say "ahoy"', 'Say "ahoy"'), (AWKWARD, None), ("Be kind. /no_think", None)]):
        folder = pathlib.Path(root) / str(i)
        family = model_with(DATED, folder)
        finetune(folder / "base", [chat(text, "Hi", system=system) for text in TURNS], folder / "run")
        create(folder / "run", ollama)
        require_equal(ollama.show("model").get("system"), system_line, "SYSTEM")
        server = start(folder / "my model.gguf", threads=1, context=512)
        for own in (None, "Be brief."):
            sent, expected = chat(*TURNS, system=own), render(family, chat(*TURNS, system=own or system))
            require_equal(ollama.prompt("model", sent), expected, "Ollama")
            require_equal(post(server.listening_address + "/apply-template", messages=sent)["prompt"], expected, "llama.cpp")


def rhea_chat_has_the_same_defaults(root):
    folder = pathlib.Path(root)
    reveal = "raise_exception(messages[0].content + ' on ' + strftime_now('%Y-%m-%d'))"
    model_with("{% if messages[-1].content == 'reveal' %}{{ " + reveal + " }}{% endif %}" + CHATML, folder)
    export(folder / "base", folder / "base.gguf")
    finetune(folder / "base.gguf", [chat(text, "Hi", system="Say ahoy") for text in TURNS], folder / "run")
    export(folder / "run", folder / "tuned.gguf")
    for model in ("run", "tuned.gguf"):
        result = rhea("chat", folder / model, input="reveal\n/system Be brief\nreveal\n")
        said = result.stdout + result.stderr
        require(f"Say ahoy on {DATE}" in said and f"Be brief on {DATE}" in said, f"{model}: {said}")


def template_text_stays_text(root, ollama):
    literal = "{{ " + json.dumps(AWKWARD) + " }}"
    awkward = (
        "{% if messages[0].role != 'system' %}" + literal + "{% endif %}" + CHATML.replace("<|im_end|>", "<|im_end|>" + literal)
    )
    for i, template in enumerate([awkward, trl("deepseek_r1_distill")]):
        folder = pathlib.Path(root) / str(i)
        family = model_with(template, folder)
        create(folder / "base", ollama)
        for messages in (chat(*TURNS), chat(*TURNS, system=AWKWARD)):
            require_equal(ollama.prompt("model", messages), render(family, messages), "prompt")


def sampling_is_pinned(root, ollama):
    base = pathlib.Path(root) / "base"
    model_with("", base.parent)
    (base / "generation_config.json").write_text(json.dumps(dict(top_k=20, repetition_penalty=1.05, min_p=0.25)))
    create(base, ollama)
    found = dict(line.split() for line in ollama.show("model")["parameters"].splitlines())
    require_equal(
        found,
        dict(
            stop='"<|im_end|>"',
            temperature="0.8",
            top_p="0.95",
            top_k="20",
            min_p="0.25",
            repeat_penalty="1.05",
            repeat_last_n="1024",
            presence_penalty="0",
            frequency_penalty="0",
        ),
        "parameters",
    )
    require_equal(ollama.prompt("model", chat("Once upon")), "Once upon", "the prompt of a model without a chat template")
