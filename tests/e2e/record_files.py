"""Writes small data files, and runs the commands that read them on a tiny model."""

import json
import pathlib
import re

from program import rhea
from tiny_base import make_base, read_lines


def user(text):
    return {"role": "user", "content": text}


def assistant(text):
    return {"role": "assistant", "content": text}


def write(folder, name, content):
    """Writes a text as it is, and a list as JSON lines. Returns the setting that names the file."""
    text = content if isinstance(content, str) else "".join(json.dumps(record) + "\n" for record in content)
    pathlib.Path(folder, name).write_text(text)
    return f"dataset.path={name}"


def run(folder, command, *settings, check=True):
    """Runs "eval", or a recipe, "validate" or "data inspect", in the folder."""
    if not pathlib.Path(folder, "base").exists():
        make_base(f"{folder}/base")
    if command == "eval":
        return rhea("eval", "./base", "eval.output=scores", *settings, cwd=folder, check=check)
    common = ["model.path=./base", "training.seq_len=256", "validation.enable=false", "training.mixed_precision_param=float32"]
    return rhea(*command.split(), *common, *settings, cwd=folder, check=check)


def scores(folder, *settings):
    run(folder, "eval", *settings)
    return read_lines(f"{folder}/scores/examples.jsonl")


def chatml(*messages):
    return "".join(f"<|im_start|>{message['role']}\n{message['content']}<|im_end|>\n" for message in messages)


def shown_documents(output):
    """Returns the texts that `data inspect` printed, without the marks of the loss mask."""
    parts = re.split(r"^-- .*\n", re.sub(r"^(pair|row) \d+$", "", output, flags=re.MULTILINE), flags=re.MULTILINE)[1:]
    return [re.sub("[\u2039\u203a]", "", part).strip() for part in parts if part.strip()]
