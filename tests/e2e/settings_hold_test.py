"""A setting or a field takes effect, or the command stops and says why it cannot."""

import contextlib
import re
import tomllib
from pathlib import Path

import pytest
from grpo_setup import write_records
from program import rhea
from tiny_base import CHATML, make_base, read_lines, require_error

BRIEF = ["training.steps=1", "training.seq_len=256", "result.answers=0", "eval.general_questions=false", "adapter.replay=0"]


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", context=4096)
        write_records("a.jsonl", chats(range(12)))
        yield


def chats(numbers, **fields):
    return [{"prompt": f"Q{i}?", "response": f"A{i}", **fields} for i in numbers]


def train(*settings, base="base", data="a.jsonl", run="run", check=True):
    return rhea("finetune", base, data, *BRIEF, f"job.dump_folder={run}", *settings, check=check)


def inspect(*settings, recipe="finetune", check=True):
    return rhea("data", "inspect", recipe, "base", "a.jsonl", "validation.share=0", *settings, "--tokens", 9999, check=check)


def test_a_later_share_or_rank_is_not_ignored():
    train("validation.share=0", "adapter.rank=4")
    require_error(rhea("resume", "run", "training.steps=2", "validation.share=0.2", check=False), "cannot hold any out")
    require_error(train("adapter.rank=16", base="run", run="next", check=False), "Set adapter.rank=4")
    train("adapter.rank=4", "validation.share=0", base="run", run="next")


def test_weights_are_not_clipped_away():
    write_records("a.jsonl", chats(range(12), w=2))
    train("validation.share=0", "dataset.weight_column=w")
    assert tomllib.loads(Path("run/config.toml").read_text())["training"]["max_norm"] == 0


def test_a_template_must_end_its_responses():
    Path("endless.jinja").write_text(
        "{% for m in messages %}{{ m.role }}: {{ m.content }}\n{% endfor %}" + "{{ 'assistant: ' if add_generation_prompt }}"
    )
    require_error(train("dataset.chat_template=endless.jinja", check=False), "would not learn to stop")


def test_the_directory_of_a_reward_must_exist():
    reward = ["grpo.rewards=program", "grpo.reward_command=false", "grpo.reward_directory=gone", "job.dump_folder=run"]
    refusal = rhea("grpo", "base", "a.jsonl", *reward, check=False)
    require_error(refusal, "is not a directory")


def test_a_resume_does_not_take_the_reward_of_another_directory():
    Path("rewards").mkdir()
    Path("rewards/reward.sh").write_text("while read -r line; do echo 1; done")
    Path("reward.sh").write_text("touch started; while read -r line; do echo 2; done")
    reward = ["grpo.rewards=program", "grpo.reward_command=sh reward.sh", "grpo.reward_directory=rewards"]
    brief = ["training.steps=1", "training.seq_len=64", "grpo.max_new_tokens=2", "result.answers=0"]
    rhea("grpo", "base", "a.jsonl", *reward, *brief, "job.dump_folder=run")
    Path("rewards").rename("moved")
    require_error(rhea("resume", "run", "training.steps=2", check=False), "is not a directory")
    require_error(rhea("eval", "run", "a.jsonl", "eval.reward=true", check=False), "which is not a directory")
    rhea("resume", "run", "training.steps=2", "grpo.reward_directory=moved")
    assert not Path("started").exists()


def test_the_length_has_room_for_a_long_template():
    Path("long.jinja").write_text("x" * 2100 + CHATML)
    assert "documents   12\n" in inspect("dataset.chat_template=long.jinja").stdout


def test_an_empty_list_keeps_the_default_tools_out():
    tools = 'dataset.tools=[{"type": "function", "function": {"name": "stock", "parameters": {"type": "object"}}}]'
    Path("t.jinja").write_text("{{ tools[0].function.name if tools }}" + CHATML)
    write_records("a.jsonl", chats([0], tools=[]) + chats([1]))
    assert inspect(tools, "dataset.chat_template=t.jinja").stdout.count("stock") == 1
    train(tools, "dataset.chat_template=t.jinja", "validation.share=0")
    said = rhea("predict", "run", "a.jsonl", "--output", "out.jsonl", "predict.max_new_tokens=1", "predict.column=new").stderr
    assert "stock" not in re.search("the prompt of .*", said)[0]


def test_a_question_is_not_asked_without_its_passage():
    question = {"question": "Who?", "choices": ["Ann", "Bob"], "answer": 0, "subject": "art"}
    write_records("b.jsonl", [question | {"article": "Ann has painted it."}])
    refusal = rhea("eval", "base", "b.jsonl", check=False)
    require_error(refusal, "context=article")
    assert "Ann has painted" in scored_prompts("base", "b.jsonl", "dataset.column_map=context=article")


def scored_prompts(*arguments):
    rhea("eval", *arguments, "eval.output=scores")
    return str([example["prompt"] for example in read_lines("scores/examples.jsonl")])


def test_a_second_round_is_not_scored_on_edited_chats_of_the_first():
    train("validation.share=0")
    write_records("new.jsonl", chats(range(20, 32)))
    write_records("test.jsonl", chats([0, 1, 40, 41], system="Be brief."))
    train("validation.path=test.jsonl", base="run", data="new.jsonl", run="next")
    assert re.findall(r"Q(\d+)", Path("next/eval/examples.jsonl").read_text())[0] == "40"
    for data in [], ["test.jsonl"]:
        assert re.findall(r"Q(\d+)", scored_prompts("next", *data, "eval.with_base=false")) == ["40", "41"]
