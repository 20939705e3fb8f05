"""The model cards in adapter/ and model/."""

import contextlib
import io
import json
import re

from hub_server import Hub, Repository
from huggingface_hub import ModelCard
from program import require, rhea
from tiny_base import finetune, prepare, write_chats

PRIVATE = ["dataset.system_prompt=Secret rules", "job.description=Secret plan"]


def read_card(folder, name):
    text = (folder / "run" / name / "README.md").read_text()
    require("Secret" not in text and str(folder) not in text and folder.name not in text, text)
    return ModelCard(text)


def run_example(card, path, base):
    code = re.search(r"```python\n(.*?)```", card.text, re.DOTALL)[1].replace('"test/base"', json.dumps(str(base)))
    with contextlib.chdir(path), contextlib.redirect_stdout(io.StringIO()) as output:
        exec(code, {})
    return output.getvalue()


def cards_name_the_base_the_scores_and_the_settings(folder):
    folder = prepare(folder)
    write_chats(folder / "chats.jsonl", question="Secret {}?", answer="Secret.")
    hub = Hub({"models/test/base": Repository({path.name: path.read_bytes() for path in (folder / "base").iterdir()})})
    variables = {"HF_ENDPOINT": hub.address, "HF_HOME": f"{folder}/hf", "HF_TOKEN": "", "no_proxy": "127.0.0.1"}
    finetune(folder, "model.path=test/base", "result.merged_model=true", "adapter.rank=4", *PRIVATE, env=variables)
    tuned = json.loads((folder / "run/eval/results.json").read_text())["models"][1]["metrics"]["loss"]["value"]
    fingerprint = json.loads((folder / "run/checkpoint/step-4/rhea.json").read_text())["data_fingerprint"]
    for name, library, relation in ("adapter", "peft", "adapter"), ("model", "transformers", "finetune"):
        card = read_card(folder, name)
        found = card.data.base_model, card.data.library_name, card.data.to_dict()["base_model_relation"]
        require(found == ("test/base", library, relation), found)
        require(all(text in card.text for text in (f"{tuned:.4g}", fingerprint, "adapter.rank = 4")), card.text)
        require(run_example(card, folder / "run" / name, folder / "base"), "the example printed nothing")
    (folder / "run/model/README.md").write_text("My own words\n" + card.content)
    rhea("resume", folder / "run", "training.steps=6", "eval.enable=false", env=variables)
    card = read_card(folder, "adapter")
    require("| steps | 6 |" in card.text and "Scores" not in card.text, card.text)
    (kept,) = (folder / "run").glob("*.README.*.md")
    require(kept.read_text().startswith("My own words"), "the edited card is lost")


def a_local_base_is_not_named(folder):
    folder = prepare(folder)
    finetune(folder, "adapter.kind=none", *PRIVATE)
    card = read_card(folder, "model")
    require(card.data.base_model is None and "full fine-tune of a local base model" in card.text, card.content)
