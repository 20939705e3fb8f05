#!/usr/bin/env python3
"""A hub dataset follows the configs of its card, and only the chosen subset is downloaded."""
import pathlib
import sys

from hub_server import Hub, Repository

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from program import require, rhea, run_tests

CARD = b"""---
configs:
- {config_name: all, default: true, data_files: all/*}
- {config_name: part, data_files: part/*}
---
"""


def downloads_one_subset(folder):
    record = b'{"text": "a"}\n'
    files = {"README.md": CARD, "all/train-a.jsonl": record * 3, "part/train-b.jsonl": record}
    hub = Hub({"datasets/org/set": Repository(files)})
    rhea("tokenize", "--train", 258, "--output", f"{folder}/model", f"{folder}/texts.jsonl")
    count = ["tokenize", f"{folder}/model", "--count", "hf://datasets/org/set"]
    env = {"HF_ENDPOINT": hub.address, "HF_HOME": folder, "HF_HUB_CACHE": f"{folder}/hub", "HF_HUB_OFFLINE": "0"}
    require("documents  3\n" in rhea(*count, env=env).stdout, "the default subset was not chosen")
    require(not hub.downloads("train-b.jsonl"), "the other subset was downloaded")
    require("documents  1\n" in rhea(*count, "--subset", "part", env=env).stdout, "--subset had no effect")
    hub.close()


if __name__ == "__main__":
    run_tests([downloads_one_subset], sys.argv[1:])
