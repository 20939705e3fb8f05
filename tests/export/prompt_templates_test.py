"""One prompt for each published chat template: in training, `rhea eval`, `rhea chat`, `rhea serve`, transformers and llama.cpp.

Each template is trained on with and without reasoning. Only the training data has a system prompt and reasoning, so the others
must take both from the run's record. The long test covers every published template in TRL. Those outside SUPPORTED may be
rejected or warned of before training.
"""

import re

import pytest
import stand_ins
from chat_template_test import in_parts_if_needed
from common import ONE_THREAD, chat, export, finetune, require, require_equal, rhea
from program import LONG
from server import serve
from stand_ins import ANSWER, QUESTION, REASONING, SYSTEM, cached_prompt, conversation, jinja_text

pytestmark = pytest.mark.scalable

IN_CI = ("deepseek_r1_distill", "qwen3_5_think", "gemma4_v10")
SUPPORTED = (
    *IN_CI,
    "deepseek_r1_distill_training",
    "gemma4",
    "gemma4_v6",
    "glm5_3",
    "llama3_2",
    "olmo3_think",
    "qwen3",
    "qwen3_5_nothink",
    "qwen3_thinking_2507",
)
PROMPT_WARNING = "another prompt|cannot be exported as GGUF"


def check_against_jinja(template, messages, prompt):
    """The prompt is the template's own, except that it opens no thought unless one is trained on."""
    with_reasoning = REASONING in str(messages)
    expected = jinja_text(template, messages[:-1], enable_thinking=with_reasoning)
    if expected.rstrip().endswith("<think>") and not with_reasoning:
        finished = jinja_text(template, conversation(system=SYSTEM), add_generation_prompt=False, enable_thinking=False)
        expected = finished[: finished.rindex(ANSWER)]
    require_equal(prompt, expected, "the prompt in training")


def train(name, base, messages, run):
    """Returns False if Rhea rejects the template or warns of its prompt."""
    try:
        result = finetune(base, [messages], run, "optimizer.lr=1e-6", "training.seq_len=2048")
    except SystemExit as failure:
        require(name not in SUPPORTED and "chat_template" in str(failure) and not (run / "checkpoint").exists(), failure)
        return False
    is_warned = re.search(PROMPT_WARNING, result.stderr)
    require(name not in SUPPORTED or not is_warned, result.stderr)
    return not is_warned


def check_eval(run, expected):
    data = stand_ins.write_chats(run.with_name("test.jsonl"), [conversation()])
    cache = f"{run}-eval-cache"
    settings = [f"dataset.cache_folder={cache}", f"eval.output={run}-eval", "eval.max_new_tokens=1", "eval.with_base=false"]
    rhea("eval", run, f"dataset.path={data}", *settings, env=ONE_THREAD)
    require_equal(cached_prompt(cache), expected, "rhea eval")


def check_llama_cpp(gguf, expected):
    prompt, tokens = stand_ins.llama_cpp_prompt(gguf)
    require_equal(tokens, expected, f"llama.cpp, whose prompt is {prompt!r}")


def check_template(name, folder):
    """Returns what happened."""
    template = stand_ins.published(name)
    tokenizer = stand_ins.write_stand_in(template, folder / "base")
    prompts = {}
    for run, reasoning in ((folder / "plain", None), (folder / "reasoning", REASONING)):
        messages = conversation(reasoning, SYSTEM)
        if not train(name, folder / "base", messages, run):
            return "rejected or warned of"
        tokens = cached_prompt(f"{run}-cache")
        text = tokenizer.decode(tokens, skip_special_tokens=False)
        check_against_jinja(template, in_parts_if_needed(template, messages), text)
        require_equal(tokens, tokenizer.encode(text, add_special_tokens=False).ids, "the tokens of the prompt alone")
        exported = (run / "adapter/chat_template.jinja").read_text()
        asked = in_parts_if_needed(template, chat(QUESTION))
        require_equal(jinja_text(exported, asked, date="2040-01-01"), text, "the template for transformers")
        check_eval(run, tokens)
        require_equal(stand_ins.chat_prompt_length(run), len(tokens), "prompt tokens of rhea chat")
        export(run, run.with_suffix(".gguf"))
        check_llama_cpp(run.with_suffix(".gguf"), tokens)
        prompts[run] = prompts[run.with_suffix(".gguf")] = tokens
    with serve(*prompts, "serve.with_base=false", env=ONE_THREAD) as server:
        for model, tokens in prompts.items():
            stand_ins.require_served_prompt(server, model, tokens, model.name)
    return "one prompt"


def all_templates():
    names = [path.stem for path in stand_ins.TEMPLATES.glob("*.jinja")]
    return sorted(name for name in names if "_training" not in name or name in SUPPORTED)


@pytest.mark.parametrize("name", all_templates() if LONG else sorted(IN_CI))
def test_template(tmp_path, name):
    print(check_template(name, tmp_path))
