"""A new training key does not recompile the modules that only read data."""

import subprocess

import pytest
from program import ROOT


@pytest.mark.parametrize("module", ["data", "eval", "serve"])
def test_a_module_does_not_include_the_training_config(compiler, module):
    unit = "".join(f'#include "{source}"\n' for source in sorted((ROOT / "rhea" / module).rglob("*.cpp")))
    command = [compiler, "-M", "-MG", "-nostdinc", f"-I{ROOT}", "-x", "c++", "-"]
    headers = subprocess.check_output(command, input=unit, text=True)
    assert "rhea/config/dataset_config.h" in headers
    assert "rhea/config/train_config.h" not in headers
