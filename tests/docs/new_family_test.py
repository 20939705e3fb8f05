#!/usr/bin/env python3
"""The example of docs/new_family.md against transformers and llama.cpp.

    new_family_test.py PRETRAINED_RUNNER GGUF_RUNNER

Both runners are linked with the page's file and row, and with no other change.
"""

import json
import pathlib
import shutil
import subprocess
import sys

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("e2e", "parity")]
import gguf  # noqa: E402
import gguf_model_test  # noqa: E402
import pretrained_test  # noqa: E402
from program import require, scratch  # noqa: E402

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


def main():
    pretrained_test.CASES[FAMILY] = dict(model_type=FAMILY)
    gguf_model_test.CASES[FAMILY] = {}
    with scratch() as root:
        check_folders(sys.argv[1], pathlib.Path(root, "hf"))
        check_gguf(sys.argv[2], pathlib.Path(root, "gguf"))


if __name__ == "__main__":
    main()
