"""A hub dataset follows the configs of its card, and only the chosen subset is downloaded."""

from hub_server import Hub, Repository

from program import require, rhea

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
