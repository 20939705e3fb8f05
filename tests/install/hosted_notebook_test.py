"""Runs the example notebook, on a tiny model, where other versions of torch and pyarrow are installed, as on a hosted service.

RHEA_WHEEL names a wheel to test instead of building one.
"""
import importlib
import json
import os
import shutil
import sys

import pytest
import wheel_test
from commands import run
from program import ROOT

pytestmark = [pytest.mark.named("hosted_notebook"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

AFTERWARDS = """
import importlib.util, sys
sys.path.append("rhea_packages")
import pandas, pyarrow, rhea_llm
assert pyarrow.__version__ == "25.0.1" and importlib.util.find_spec("torch").origin.startswith(sys.prefix)
assert "rhea_packages" in rhea_llm.PREFIX
pandas.DataFrame({"prompt": list(map(str, range(40))), "response": "Yes"}).to_parquet("rows.parquet")
try:
    rhea_llm.finetune("base", "rows.parquet", "tracked", training={"seq_len": 64}, metrics={"enable_wandb": True})
except rhea_llm.RheaError as error:
    print(error.output)
"""


def make_host(host):
    run(sys.executable, "-m", "venv", host)
    run(host / "bin/pip", "install", "--no-compile", "pyarrow==25.0.1", "pandas", "ipykernel")
    run(host / "bin/pip", "install", "--no-compile", "--no-deps", "torch==2.14.1")  # without gigabytes of CUDA libraries
    kernel = {"argv": [f"{host}/bin/python", "-m", "ipykernel_launcher", "-f", "{connection_file}"], "env": {"PYTHONPATH": ""}}
    (host / "share/jupyter/kernels/python3/kernel.json").write_text(json.dumps(kernel))


def files_of(host):
    return {path: path.stat().st_mtime_ns for path in host.rglob("*") if path.is_file() and path.suffix != ".pyc"}


def test_the_notebook_installs_rhea_beside_another_torch(tmp_path, monkeypatch):
    shutil.copy(os.environ.get("RHEA_WHEEL") or wheel_test.build(tmp_path), tmp_path)
    host = tmp_path / "host"
    make_host(host)
    before = files_of(host)
    monkeypatch.setenv("JUPYTER_PATH", str(host / "share/jupyter"))
    monkeypatch.setenv("LD_LIBRARY_PATH", str(next(host.glob("lib/*/site-packages/torch/lib"))))  # as some images do
    monkeypatch.syspath_prepend(ROOT / "tests/python")
    notebook_test = importlib.import_module("notebook_test")
    monkeypatch.setattr(notebook_test, "LONG", False)
    notebook_test.execute(tmp_path)
    assert any(tmp_path.glob("*.gguf"))
    output = run(host / "bin/python", "-c", AFTERWARDS, cwd=tmp_path, env=os.environ | {"PYTHONPATH": ""})
    assert "40 documents" in output, "the programs cannot read Parquet"
    assert f"{host}/bin/python -m pip install wandb" in output, "the trackers' process cannot import the package"
    assert files_of(host) == before
