"""Small runs on a table of tickets, in the current folder, where `base` is a tiny model."""

import json
import pathlib
import re

from program import rhea
from tiny_base import read_lines

COLUMNS = ["dataset.inputs=subject,body", "dataset.outputs=team"]
QUIET = ["dataset.cache_folder=cache", "training.mixed_precision_param=float32", "result.answers=0", "metrics.final_plot=false"]
TEAMS = {"refund": "billing", "parcel": "post", "crash": "tech"}


def write_tickets(name, numbers, teams=3, header="subject,body,team"):
    words = {number: list(TEAMS)[number % teams] for number in numbers}
    rows = [f"Re {number},No. {number} {word},{TEAMS[word]}" for number, word in words.items()]
    pathlib.Path(name).write_text("\n".join([header, *rows, ""]))
    return name


def train(run, model, data, *settings, recipe="finetune", **options):
    given = [f"model.path={model}", f"dataset.path={data}", f"job.dump_folder={run}", "training.seq_len=256", "training.steps=2"]
    return rhea(recipe, *QUIET, *given, *settings, **options)


def read_json(path):
    return json.loads(pathlib.Path(path).read_text())


def scored_rows(folder):
    return {int(re.search(r"\d+", example["prompt"])[0]) for example in read_lines(f"{folder}/examples.jsonl")}
