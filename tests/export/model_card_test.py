"""The model cards in adapter/ and model/."""

import contextlib
import io
import json
import os
import re

import pytest
import torch
from hub_server import Hub, Repository
from huggingface_hub import ModelCard, constants
from program import BIN, require, rhea
from server import edit_json
from tiny_base import finetune, prepare, write_chats
from transformers import AutoModelForCausalLM

PRIVATE = ["dataset.system_prompt=Secret rules", "job.description=Secret plan"]


def read_card(folder, name):
    text = (folder / "run" / name / "README.md").read_text()
    require("Secret" not in text and str(folder) not in text and folder.name not in text, text)
    return ModelCard(text)


def run_example(card, path):
    """Returns the example's model. The hub's client finds only what Rhea has downloaded."""
    code = re.search(r"```python\n(.*?)```", card.text, re.DOTALL)[1]
    names = {}
    with contextlib.chdir(path), contextlib.redirect_stdout(io.StringIO()) as output, pytest.MonkeyPatch.context() as patch:
        patch.setattr(constants, "HF_HUB_OFFLINE", True)
        patch.setattr(constants, "HF_HUB_CACHE", str(path.parents[1] / "hf/hub"))
        patch.setenv("PATH", str(BIN), prepend=os.pathsep)
        exec(code, names)
    assert output.getvalue()
    return names["model"]


def hub_variables(hub, folder):
    return {"HF_ENDPOINT": hub.address, "HF_HOME": f"{folder}/hf", "HF_TOKEN": "", "no_proxy": "127.0.0.1"}


def make_base_of_kind(kind, folder, hub):
    """Returns its model.path."""
    if kind == "revision":
        files = {path.name: path.read_bytes() for path in (folder / "base").iterdir()}
        repository = hub.repositories["models/test/base"] = Repository(files)
        return f"test/base@{repository.commit}"
    if kind == "in_home":
        return folder / "base"
    if kind == "multimodal":
        from peft_adapters_test import write_multimodal

        return write_multimodal("qwen3_5", folder / "qwen")
    if kind in ("lora_run", "checkpoint"):
        finetune(folder, f"job.dump_folder={folder}/first", f"adapter.kind={'lora' if kind == 'lora_run' else 'none'}")
        return folder / ("first" if kind == "lora_run" else "first/checkpoint/step-4")
    if kind == "scaled_gguf":
        scaling = {"factor": 8.0, "low_freq_factor": 1.0, "high_freq_factor": 4.0, "original_max_position_embeddings": 16}
        edit_json(folder / "base/config.json", rope_scaling={"rope_type": "llama3", **scaling})
    file = folder / "base-Q8_0.gguf"
    rhea("export", folder / "base", file, "--type", "Q8_0")
    hub.repositories["models/test/base-GGUF"] = Repository({file.name: file.read_bytes()})
    return "test/base-GGUF:Q8_0" if kind == "hub_gguf" else file


LONG_KINDS = [pytest.param(kind, marks=pytest.mark.long) for kind in ("multimodal", "local_gguf", "lora_run", "checkpoint")]


@pytest.mark.parametrize("kind", ["revision", "in_home", "hub_gguf", "scaled_gguf", *LONG_KINDS])
def test_the_example_loads_the_tuned_model(kind, tmp_path, monkeypatch):
    folder = prepare(tmp_path)
    hub = Hub({})
    variables = hub_variables(hub, folder)
    if kind in ("in_home", "local_gguf"):
        monkeypatch.setenv("HOME", str(folder))
        variables["HOME"] = str(folder)
    base = make_base_of_kind(kind, folder, hub)
    finetune(folder, f"model.path={base}", "optimizer.lr=0.02", "eval.enable=false", env=variables)
    rhea("export", folder / "run", folder / "merged", "--type", "F32", env=variables)
    tokens = torch.arange(20, 44)[None]
    expected = AutoModelForCausalLM.from_pretrained(folder / "merged")(tokens).logits
    found = run_example(read_card(folder, "adapter"), folder / "run/adapter").float()(input_ids=tokens).logits
    assert (found - expected).norm() < 0.02 * expected.norm()  # an export may round to bf16


def cards_name_the_base_the_scores_and_the_settings(folder):
    folder = prepare(folder)
    write_chats(folder / "chats.jsonl", question="Secret {}?", answer="Secret.")
    hub = Hub({"models/test/base": Repository({path.name: path.read_bytes() for path in (folder / "base").iterdir()})})
    variables = hub_variables(hub, folder)
    finetune(folder, "model.path=test/base", "result.merged_model=true", "adapter.rank=4", *PRIVATE, env=variables)
    tuned = json.loads((folder / "run/eval/results.json").read_text())["models"][1]["metrics"]["loss"]["value"]
    fingerprint = json.loads((folder / "run/checkpoint/step-4/rhea.json").read_text())["data_fingerprint"]
    for name, library, relation in ("adapter", "peft", "adapter"), ("model", "transformers", "finetune"):
        card = read_card(folder, name)
        found = card.data.base_model, card.data.library_name, card.data.to_dict()["base_model_relation"]
        require(found == ("test/base", library, relation), found)
        require(all(text in card.text for text in (f"{tuned:.4g}", fingerprint, "adapter.rank = 4")), card.text)
        run_example(card, folder / "run" / name)
    (folder / "run/model/README.md").write_text("My own words\n" + card.content)
    rhea("resume", folder / "run", "training.steps=6", "eval.enable=false", env=variables)
    card = read_card(folder, "adapter")
    require("| steps | 6 |" in card.text and "Scores" not in card.text, card.text)
    (kept,) = (folder / "run").glob("earlier-*/model/README.md")
    require(kept.read_text().startswith("My own words"), "the edited card is lost")


def a_local_base_is_not_named(folder):
    folder = prepare(folder)
    finetune(folder, "adapter.kind=none", *PRIVATE)
    card = read_card(folder, "model")
    require(card.data.base_model is None and "full fine-tune of a local base model" in card.text, card.content)
