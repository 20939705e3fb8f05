"""A run's prompt settings: what overrides them, named templates, runs of earlier releases, and the messages of requests."""

import json
import pathlib
import re

import stand_ins
from common import ONE_THREAD, chat, export, finetune, require, require_equal, rhea
from server import CHAT, serve
from stand_ins import ANSWER, QUESTION, REASONING, SYSTEM, cached_prompt, conversation, jinja_text, published
from stand_ins import require_served_prompt as require_served
from tiny_models import CHATML

TOOLS = [{"type": "function", "function": {"name": "weather", "parameters": {"type": "object"}}}]


def stand_in(template, folder):
    """Returns the model's folder, and a function that gives the tokens of a text."""
    base = pathlib.Path(folder) / "base"
    tokenizer = stand_ins.write_stand_in(template, base)
    return base, lambda text: tokenizer.encode(text, add_special_tokens=False).ids


def server_answers_without_thinking(folder):
    template = published("deepseek_r1_distill")
    base, encode = stand_in(template, folder)
    run = base.with_name("run")
    finetune(base, [conversation()], run, "training.seq_len=64", steps=40)
    thinking = encode(jinja_text(template, chat(QUESTION)))
    with serve(run, env=ONE_THREAD) as server:
        for options in ({}, {"reasoning_effort": "none"}):
            reply = server.call(CHAT, {"messages": chat(QUESTION), "temperature": 0, "max_tokens": 20, **options})
            require_equal(reply["choices"][0]["message"]["content"], ANSWER, "the response")
        require_served(server, run, thinking, "with thinking", chat_template_kwargs={"enable_thinking": True})
    require_equal(stand_ins.chat_prompt_length(run, "chat.thinking=true"), len(thinking), "chat.thinking=true")
    export(run, run.with_suffix(".gguf"))
    modelfile = run.with_suffix(".Modelfile").read_text()
    require("<think>" not in modelfile and "typical_p" not in modelfile, modelfile)
    asked, _ = stand_ins.llama_cpp_prompt(run.with_suffix(".gguf"), force_thinking=True)
    require(asked.endswith("<think>\n"), asked)


def variables_are_recorded(folder):
    template = "{{ tone | default('plain') }} {{ limits | tojson if limits }}\n" + CHATML
    base, encode = stand_in(template, folder)
    run, variables = base.with_name("run"), {"tone": "it's #} dry", "limits": {"words": [1, 2.5, None, True]}}
    settings = [f"dataset.chat_template_kwargs={json.dumps(variables)}", f"dataset.system_prompt={SYSTEM}"]
    finetune(base, [conversation()], run, *settings)
    export(run, base.with_name("merged"))
    export(base.with_name("merged"), run.with_suffix(".gguf"))

    def prompt(system=SYSTEM, **changes):
        return encode(jinja_text(template, chat(QUESTION, system=system), **variables | changes))

    require_equal(cached_prompt(f"{run}-cache"), prompt(), "training")
    models = [run, base.with_name("merged"), run.with_suffix(".gguf")]
    with serve(*models, env=ONE_THREAD) as server:
        for model in models:
            require_served(server, model, prompt(), model.name)
            request = {"messages": chat(QUESTION, system="Hi"), "chat_template_kwargs": {"tone": "x"}}
            require_served(server, model, prompt("Hi", tone="x"), f"{model.name} with a request's settings", **request)
    require_equal(stand_ins.chat_prompt_length(run, 'chat.template_kwargs={"tone": "x"}'), len(prompt(tone="x")), "rhea chat")

    again = base.with_name("again")
    finetune(base.with_name("merged"), [conversation()], again)
    require_equal(cached_prompt(f"{again}-cache"), prompt(), "a fine-tune of the export inherits them")
    finetune(
        base.with_name("merged"),
        [conversation()],
        base.with_name("bare"),
        "dataset.chat_template_kwargs=",
        "dataset.system_prompt=",
    )
    require_equal(cached_prompt(base.with_name("bare-cache")), encode(jinja_text(template, chat(QUESTION))), "or drops them")


def wrong_variables_are_rejected(folder):
    base, _ = stand_in(CHATML, folder)
    data = stand_ins.write_chats(base.with_name("data.jsonl"), [conversation()])
    for variables, said in {
        "tone=dry": "Write a JSON object",
        "[1]": "expected a JSON object",
        '{"tone": 1}': "never reads it",
        '{"messages": []}': "cannot be set",
        '{"enable_thinking": false}': "dataset.thinking=false",
    }.items():
        settings = [f"model.path={base}", f"dataset.path={data}", f"job.dump_folder={folder}/run"]
        result = rhea("finetune", *settings, f"dataset.chat_template_kwargs={variables}", check=False, cwd=folder)
        require(result.returncode == 2 and said in result.stderr, result.stderr)


def tools_choose_the_named_template(folder):
    macro = "{% macro line(tool) %}Tool: {{ tool.function.name }}\n{% endmacro %}"
    calls = "{% for m in messages %}{% for call in m.tool_calls or [] %}{{ call.function | tojson }}{% endfor %}{% endfor %}"
    with_tools = macro + "{% for tool in tools %}{{ line(tool) }}{% endfor %}" + calls + CHATML + "\n"
    base, encode = stand_in(CHATML, folder)
    (base / "additional_chat_templates").mkdir()
    (base / "additional_chat_templates/tool_use.jinja").write_text(with_tools)
    run, merged = base.with_name("run"), base.with_name("merged")
    data = base.with_name("tools.jsonl")
    data.write_text(json.dumps({"messages": conversation(), "tools": TOOLS}) + "\n")
    finetune(base, [], run, f"dataset.path={data}")
    expected = encode(jinja_text(with_tools, chat(QUESTION), tools=TOOLS))
    require_equal(cached_prompt(f"{run}-cache"), expected, "training")
    export(run, merged)
    export(run, run.with_suffix(".gguf"))
    plain = encode(jinja_text(CHATML, chat(QUESTION)))
    for name in "chat_template.jinja", "additional_chat_templates/tool_use.jinja":
        for tools, tokens in (TOOLS, expected), (None, expected), ([], plain):
            found = encode(jinja_text((merged / name).read_text(), chat(QUESTION), tools=tools))
            require_equal(found, tokens, f"{name} with tools={tools}")
    require_equal(encode(stand_ins.llama_cpp_prompt(run.with_suffix(".gguf"))[0]), expected, "llama.cpp")
    models = [base, run, merged, run.with_suffix(".gguf")]
    call = {"id": "a", "type": "function", "function": {"name": "weather", "arguments": "{}"}}
    round_trip = [*chat(QUESTION), {"role": "assistant", "content": "", "tool_calls": [call]}]
    round_trip.append({"role": "tool", "tool_call_id": "a", "content": "Sunny"})
    with serve(*models, "serve.with_base=false", env=ONE_THREAD) as server:
        for model in models:
            require_served(server, model, expected, model.name, tools=TOOLS)
            server.call(CHAT, {"model": str(model), "messages": round_trip, "tools": TOOLS, "max_tokens": 1})
            require_served(server, model, plain, f"{model.name} without tools", tools=[])
            require_served(server, model, plain if model == base else expected, f"{model.name} with its default tools")


def remove_prompt_settings(run):
    """Makes a run with dataset.thinking=verbatim look as release 35987b3 wrote it."""
    (run / "run_spec.json").unlink()
    for path in run.rglob("config.toml"):
        path.write_text(re.sub(r"(?m)^(thinking|system_prompt|chat_template_kwargs) = .*\n", "", path.read_text()))
    for path in run.rglob("rhea.json"):
        path.write_text(json.dumps({key: value for key, value in json.loads(path.read_text()).items() if key != "thinking"}))
    (run / "adapter/chat_template.jinja").write_text((run / "tokenizer/chat_template.jinja").read_text())


def earlier_runs_are_prompted_as_trained(folder):
    cases = {
        "r1": ("deepseek_r1_distill", None, "｜>"),  # noqa: RUF001
        "plain": ("qwen3_5_think", None, "<think>"),
        "reasoning": ("qwen3_5_think", REASONING, "<think>\n"),
    }
    prompts = {}
    for name, (template, reasoning, ending) in cases.items():
        base, encode = stand_in(published(template), f"{folder}/{name}")
        run = base.with_name("run")
        finetune(base, [conversation(reasoning)], run, "dataset.thinking=verbatim", "checkpoint.enable=false")
        remove_prompt_settings(run)
        text = jinja_text(published(template), chat(QUESTION))
        prompts[run] = encode(text[: text.rindex(ending) + len(ending)])
        require_equal(cached_prompt(f"{run}-cache"), prompts[run], f"{name}: training")
    with serve(*prompts, "serve.with_base=false", env=ONE_THREAD) as server:
        for run, tokens in prompts.items():
            require_served(server, run, tokens, run.parent.name)


def earlier_runs_resume_on_their_tokens(folder):
    base, _ = stand_in(published("qwen3"), folder)
    run = base.with_name("run")
    finetune(base, [conversation()], run, "dataset.thinking=verbatim")
    trained = stand_ins.first_document(f"{run}-cache")
    (run / "run_spec.json").unlink()
    config = run / "config.toml"  # those of checkpoints have checksums
    config.write_text(re.sub(r"(?m)^thinking = .*\n", "", config.read_text()))
    log = finetune(base, [conversation()], run, f"dataset.cache_folder={run}-resumed", steps=2).stderr
    require_equal(stand_ins.first_document(f"{run}-resumed"), trained, "tokens and mask")
    require("thinking" not in log, log)


def grpo_keeps_the_mode_of_its_base(folder):
    template = published("qwen3_5_think")
    base, encode = stand_in(template, folder)
    tuned = base.with_name("tuned")
    finetune(base, [conversation()], tuned)
    for model, thinks in ((base, True), (tuned, False)):
        run = base.with_name(f"grpo-{model.name}")
        data = [f"dataset.path={tuned}.jsonl", f"dataset.cache_folder={run}-cache", "validation.enable=false"]
        size = ["training.steps=1", "grpo.max_new_tokens=1", "training.seq_len=64", "dataset.epochs=100"]
        rhea("grpo", f"model.path={model}", f"job.dump_folder={run}", *data, *size, env=ONE_THREAD)
        expected = encode(jinja_text(template, chat(QUESTION), enable_thinking=thinks))
        require_equal(cached_prompt(f"{run}-cache"), expected, f"GRPO from {model.name}")
        require_equal(stand_ins.chat_prompt_length(run), len(expected), "rhea chat")


def mismatches_are_warned_of(folder):
    turns = chat(QUESTION, ANSWER, QUESTION, ANSWER)
    marked = "{% for m in messages %}{% generation %}{{ m.content }}{{ eos_token }}{% endgeneration %}{% endfor %}"
    cases = [
        (published("gemma4_v10"), turns, "renders earlier responses without the prompt"),
        (published("llama3_1_v2"), conversation(), "ends even a finished chat with the assistant's header"),
        ("{{ 'Now: ' if add_generation_prompt }}" + marked, conversation(), "another prompt than it gets in inference"),
    ]
    for i, (template, messages, said) in enumerate(cases):
        base, _ = stand_in(template, f"{folder}/{i}")
        log = finetune(base, [messages], base.with_name("run"), "dataset.train_on=all").stderr
        require(said in log, log)


def requests_have_roles_and_text(folder):
    template = published("qwen3_5_think")
    base, encode = stand_in(template, folder)
    system, developer, user = (
        {"role": role, "content": text} for role, text in (("system", "One."), ("developer", "Two."), ("user", QUESTION))
    )
    merged = encode(jinja_text(template, chat(QUESTION, system="One.\n\nTwo.")))
    with serve(base, env=ONE_THREAD) as server:
        for messages in ([system, developer, user], [system, user, developer]):
            require_served(server, base, merged, "a developer message", messages=messages)
        for message, said in (
            ({"role": "wizard", "content": "Hi"}, "expected system, developer"),
            ({"role": "user", "content": 5}, "expected a string or a list"),
            ({"role": "user"}, 'expected "content"'),
            ({"role": "user", "content": [{"type": "image_url", "image_url": {"url": "x"}}]}, "only text is supported"),
        ):
            error = server.error(400, CHAT, {"messages": [message]})
            require(said in error and not re.search("train|example", error), error)
