"""The family of examples/seed_oss.cpp against transformers and llama.cpp.

Both runners are linked with that file and its row, and with no other change.
"""

import json
import shutil
import subprocess

import gguf
import gguf_model_test
import pretrained_test
import pytest
from program import BIN, require

FAMILY = "seed_oss"


def check_folders(runner, folder):
    expected = pretrained_test.prepare(str(folder), FAMILY)
    subprocess.run([runner, folder], check=True)
    problems = pretrained_test.check(str(folder), expected)

    written = folder / "written"  # with the config.json of the family's writer
    model_type = json.loads((written / "config.json").read_text())["model_type"]
    require(model_type == FAMILY, f"written as {model_type}")
    shutil.copy(folder / "inputs.safetensors", written)
    subprocess.run([runner, written], check=True)
    problems += pretrained_test.check(str(written), expected)
    require(not problems, "; ".join(problems))


def check_gguf(runner, folder):
    require(gguf_model_test.family(runner, FAMILY, folder), "the GGUF file computes something else")
    architecture = gguf.GGUFReader(folder / "model.gguf").fields["general.architecture"].contents()
    require(architecture == FAMILY, f"written as {architecture}")


@pytest.fixture(autouse=True)
def add_the_family(monkeypatch):
    monkeypatch.setitem(pretrained_test.CASES, FAMILY, dict(model_type=FAMILY))
    monkeypatch.setitem(gguf_model_test.CASES, FAMILY, {})


def test_folders(tmp_path):
    check_folders(BIN / "new_family_pretrained_runner", tmp_path / "hf")


def test_gguf(tmp_path):
    check_gguf(BIN / "new_family_gguf_runner", tmp_path / "gguf")
