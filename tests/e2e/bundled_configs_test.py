"""A run keeps its settings when the bundled config that it began with has changed."""

import json
import pathlib
import shutil
import tomllib

import pytest
from program import losses, rhea
from tiny_base import finetune, prepare, require_error, warnings_of

NAME = "finetune/smollm2_135m_lora"
BUNDLED = ["--config", NAME]
EARLIER = ["optimizer.lr=0.0123", "adapter.rank=3", "optimizer.eps=1e-5"]  # play the config's earlier text


def record_hashes(root: pathlib.Path, hashes: dict[str, str] | None) -> None:
    path = root / "run/run_spec.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"bundled_configs": hashes}))


def interrupt(root: pathlib.Path) -> None:
    shutil.rmtree(root / "run/checkpoint/step-4")
    (root / "run/outcome.jsonl").unlink()


def rate_of(root: pathlib.Path) -> float:
    return tomllib.loads((root / "run/config.toml").read_text())["optimizer"]["lr"]


@pytest.fixture
def root(tmp_path: pathlib.Path) -> pathlib.Path:
    finetune(prepare(tmp_path), *BUNDLED, *EARLIER)
    return tmp_path


@pytest.mark.parametrize("hashes", [{NAME: "1"}, None], ids=["changed", "earlier_release"])
def test_the_same_command_continues_the_same_run(root: pathlib.Path, hashes: dict[str, str] | None) -> None:
    expected = losses(root / "run")
    record_hashes(root, hashes)
    for _ in range(2):
        interrupt(root)
        (warning,) = warnings_of(finetune(root, *BUNDLED), "keeps them")
        assert "optimizer.lr = 0.0123" in warning and losses(root / "run") == expected
    (root / "own.toml").write_text("[optimizer]\nlr = 0.5")
    changed = finetune(root, *BUNDLED, "--config", root / "own.toml", "training.steps=5", check=False)
    assert "other settings (optimizer.lr = 0.5 (was 0.0123))" in changed.stderr and rate_of(root) == 0.0123


def test_an_unchanged_config_applies_again(root: pathlib.Path) -> None:
    rhea("resume", root / "run", "training.steps=5")
    result = finetune(root, *BUNDLED, "adapter.rank=3", "training.steps=6", check=False)
    assert not warnings_of(result, "keeps them") and "optimizer.eps = " in result.stderr


def test_a_finished_run_does_not_pass_for_that_of_an_edited_config(root: pathlib.Path) -> None:
    record_hashes(root, {NAME: "1"})
    for _ in range(2):
        require_error(finetune(root, *BUNDLED, "adapter.rank=3", check=False), "other settings")


def test_a_run_without_a_bundled_config_lends_it_no_settings(tmp_path: pathlib.Path) -> None:
    finetune(prepare(tmp_path), *EARLIER)
    result = finetune(tmp_path, *BUNDLED, "adapter.rank=3", "training.steps=6", check=False)
    assert not warnings_of(result, "keeps them")
