"""The default loss and step of rhea dpo, and which runs keep the earlier ones."""

import re
import tomllib

import pytest
from episode_setup import TEMPLATE
from grpo_setup import write_records
from program import losses, rhea
from tiny_base import make_base


@pytest.fixture
def root(tmp_path):
    make_base(tmp_path / "base")
    write_records(
        tmp_path / "pairs.jsonl", [{"prompt": f"Open {i}?", "chosen": "Yes.", "rejected": "Read it."} for i in range(40)]
    )
    return tmp_path


def settings(root, *overrides):
    places = [f"model.path={root}/base", f"dataset.path={root}/pairs.jsonl", f"dataset.cache_folder={root}/cache"]
    return [*places, f"job.dump_folder={root}/run", "result.answers=0", "metrics.log_freq=1", *overrides]


def saved(root):
    return tomllib.loads((root / "run/config.toml").read_text())


def test_the_log_names_the_default_loss_and_a_step_has_about_eight_pairs(root):
    said = rhea("dpo", *settings(root)).stderr
    assert "DPO plus the cross entropy" in said and saved(root)["dpo"]["loss"] == "sigmoid_sft"
    pairs = float(re.search(r"([\d.]+) pairs per sequence", said)[1])
    assert pairs < 4 and 6 <= pairs * saved(root)["training"]["global_batch_size"] <= 10  # the context is short
    steps = len(losses(root / "run"))
    rhea("dpo", *settings(root, "dataset.epochs=9"))
    assert len(losses(root / "run")) > steps


def test_one_key_gives_plain_dpo_and_its_run_keeps_it(root):
    rhea("dpo", *settings(root, "dpo.loss=sigmoid", "training.steps=1"))
    assert losses(root / "run")[1][0] == pytest.approx(0.6931, abs=1e-3)
    rhea("dpo", *settings(root, "training.steps=2"))
    assert (saved(root)["dpo"]["loss"], saved(root)["optimizer"]["lr"]) == ("sigmoid", 1e-4)


def test_a_pair_is_scored_from_where_its_sides_part(root):
    def side(item):
        call = {"type": "function", "function": {"name": "f", "arguments": {"a": item}}}
        return [
            {"role": "assistant", "content": "", "tool_calls": [call]},
            {"role": "tool", "content": "4"},
            {"role": "assistant", "content": "Four"},
        ]

    history = [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Hello"}, {"role": "user", "content": "Rope?"}]
    write_records(root / "pairs.jsonl", [{"chosen": history + side("rope"), "rejected": history + side("soap")}])
    (root / "tools.jinja").write_text(TEMPLATE)
    (root / "base/config.json").write_text((root / "base/config.json").read_text().replace("256", "1024"))

    def targets(*overrides):
        own = settings(root, f"dataset.chat_template={root}/tools.jinja", "validation.enable=false", *overrides)
        return re.sub("(?s)\u2039.*?\u203a", "", rhea("data", "inspect", "job.recipe=dpo", *own, "--tokens", "999").stdout)

    assert all(word in targets() for word in ["rope", "soap", "Four"]) and "Hello" not in targets()
