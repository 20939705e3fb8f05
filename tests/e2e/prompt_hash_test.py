"""validation.split_by=prompt_hash: the held-out set depends on the prompts alone."""

import re

import pytest
from grpo_setup import write_records
from program import rhea
from tiny_base import CHATML, prepare, read_lines, settings, warnings_of


def chats(numbers=range(60), answer="Yes.", **more):
    return [{"prompt": f"Is {i} fine?", "response": answer, **more} for i in numbers]


def train(root, run, records, *overrides, recipe="finetune"):
    write_records(root / "chats.jsonl", records)
    common = ["validation.share=0.2", "training.steps=1", f"job.dump_folder={root}/{run}"]
    return rhea(recipe, *settings(root, *common, *overrides))


def scored(folder):
    return {int(re.search(r"Is (\d+)", str(example))[1]) for example in read_lines(folder / "examples.jsonl")}


@pytest.fixture
def root(tmp_path):
    train(prepare(tmp_path), "first", chats())
    return tmp_path


@pytest.mark.parametrize("numbers", [[100, 101, 102, *range(60)], range(3, 60)], ids=["inserted", "deleted"])
def test_three_edited_rows_displace_at_most_three_examples(root, numbers):
    train(root, "run", chats(numbers))
    assert len(scored(root / "first/eval") - scored(root / "run/eval")) <= 3
    assert len(scored(root / "run/eval")) == round(0.2 * len(numbers))


@pytest.mark.parametrize(
    ("records", "overrides"),
    [
        (chats(answer="No, never."), []),
        (chats(system="Be brief."), []),
        (chats(), ["dataset.system_prompt=Be brief.", "dataset.train_on=all"]),
        (chats(), ["dataset.prompt_template=Q: {{ prompt }} A: ", "dataset.column_map=output=response"]),
    ],
    ids=["answers", "system_column", "chat_settings", "prompt_template"],
)
def test_the_same_prompts_in_another_order_are_split_alike(root, records, overrides):
    train(root, "run", records[::-1], *overrides)
    rhea("eval", root / "run", f"eval.output={root}/out", f"dataset.cache_folder={root}/cache")
    assert scored(root / "out") == scored(root / "run/eval") == scored(root / "first/eval")


def test_pairs_are_split_like_chats(root):
    pairs = [{"prompt": chat["prompt"], "chosen": "Yes.", "rejected": "No."} for chat in reversed(chats())]
    train(root, "run", pairs, recipe="dpo")
    assert scored(root / "run/eval") == scored(root / "first/eval")


@pytest.mark.core
def test_plain_text_is_split_by_its_text(tmp_path):
    texts = [{"text": chat["prompt"]} for chat in chats()]
    train(prepare(tmp_path), "forward", texts)
    train(tmp_path, "backward", texts[::-1])
    assert scored(tmp_path / "forward/eval") == scored(tmp_path / "backward/eval")


def test_copies_of_one_example_are_still_split(tmp_path):
    assert "4 of 20 documents" in train(prepare(tmp_path), "run", chats([1] * 20)).stderr


@pytest.mark.parametrize("rows", [60, 61])
@pytest.mark.core
def test_another_split_under_another_template_holds_out_no_trained_example(root, rows):
    (root / "other.jinja").write_text("Chat: " + CHATML)
    other = [f"model.path={root}/first", f"dataset.chat_template={root}/other.jinja"]
    result = train(root, "run", chats(range(rows)), *other, "validation.split_by=position", "validation.share=0.5")
    assert warnings_of(result, "trained on earlier")
    assert scored(root / "run/eval") <= scored(root / "first/eval") | {60}
