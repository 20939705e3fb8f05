"""rhea data inspect: statistics and rows of chats, text and pairs; what it refuses."""
import json
import re

import pytest
from program import require, rhea, write_texts

TEMPLATE = "{% for m in messages %}{{ m.role }}: {% if m.role == 'assistant' %}{% generation %}{{ m.content }}.{% endgeneration %}{% else %}{{ m.content }} {% endif %}{% endfor %}"


@pytest.fixture
def folder(tmp_path):
    write_texts(tmp_path)
    rhea("tokenize", "--train", 400, "--output", tmp_path / "model", tmp_path / "texts.jsonl")
    (tmp_path / "model/chat_template.jinja").write_text(TEMPLATE)
    return tmp_path


def inspect(folder, *arguments, check=True):
    return rhea("data", "inspect", "llama3/debugmodel", f"tokenizer.path={folder}/model", f"dataset.cache_folder={folder}/cache", "training.seq_len=48", *arguments, check=check)


def shows_chats(folder):
    rows = [{"messages": [{"role": "user", "content": f"question {i}"}, {"role": "assistant", "content": f"answer {i}"}]} for i in range(40)]
    (folder / "chats.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    shown = inspect(folder, f"dataset.path={folder}/chats.jsonl", "dataset.format=chat", "dataset.packing=best_fit", "dataset.shuffle=false", "--rows", 1).stdout
    require("documents   40\n" in shown and ") to train on, 0 unknown\n" in shown, shown)
    require("packing     " in shown and "█" in shown, f"no padding or histogram in\n{shown}")
    require(re.search(r"‹user: question \d+ assistant: ?› ?answer \d+\.\n", shown), f"the mask is not shown:\n{shown}")
    require("row 0\n" in shown and "row 1\n" not in shown, "--rows is not kept to")


def shows_text(folder):
    shown = inspect(folder, f"dataset.path={folder}/texts.jsonl", "--rows", 2, "--tokens=16").stdout
    require("documents   300\n" in shown and "(100.00 %)" in shown and "\nrow 1\n" in shown, shown)
    require(" tokens more" in shown, "--tokens is not kept to")


def shows_pairs(folder):
    (folder / "pairs.jsonl").write_text('{"prompt": "Up?", "chosen": "Yes", "rejected": "No"}\n')
    shown = inspect(folder, f"dataset.path={folder}/pairs.jsonl", "dataset.format=preference").stdout
    require(re.search(r"pair 0\n-- chosen: .*\n‹user: Up\? assistant: ?› ?Yes\.\n-- rejected: .*\n‹user: Up\? assistant: ?› ?No\.\n", shown), shown)


def refuses(folder):
    for arguments, message in [
        ((f"dataset.path={folder}/missing",), "missing: no such file"),
        (("dataset.path=", "dataset.format=chat"), "dataset.path is not set"),
        ((f"dataset.path={folder}/chats.jsonl", "dataset.format=poems"), "dataset.format: expected one of text, instruct, chat, preference"),
        ((f"dataset.path={folder}/chats.jsonl", "dataset.format=chat", "dataset.train_on=last", "dataset.column_map=messages=talk"), 'chats.jsonl:1: the record has no field "talk"; it has "messages"'),
        (("--rows", "many"), "--rows: expected an integer from 0"),
    ]:
        refused = inspect(folder, *arguments, check=False)
        require(refused.returncode != 0 and message in refused.stderr, f"{arguments}: ended with {refused.returncode}: {refused.stderr}")
    require(rhea("data", "inspekt", "x", check=False).returncode == 2, "an unknown command is no usage error")
    require("usage: rhea data inspect" in rhea("data", "--help").stdout, "no help")


def test_chats_are_shown_or_rejected(folder):
    shows_chats(folder)
    refuses(folder)
