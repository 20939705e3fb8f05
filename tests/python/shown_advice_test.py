"""What a script, IPython and a notebook show: each error once, and the log as it is."""

import os
import subprocess
import sys

import nbformat
import pytest
import rhea_llm
from nbclient import NotebookClient
from program import ROOT
from rhea_llm.display import View
from rhea_llm.outcome import Outcome
from tiny_base import prepare

MISTAKES = "import rhea_llm; rhea_llm.finetune('./base', 'chats.jsonl', 'run', epochs=3, training={'stpes': 1})"


@pytest.fixture(autouse=True)
def workspace(tmp_path, monkeypatch):
    monkeypatch.chdir(prepare(tmp_path))
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "packaging"))
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    monkeypatch.setenv("PATH", f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}")


def shown_by(front):
    if front == "notebook":
        notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(MISTAKES)])
        outputs = NotebookClient(notebook, allow_errors=True).execute().cells[0].outputs
        return "".join(str(output.get("traceback", output)) for output in outputs)
    command = [sys.executable, *(["-m", "IPython"] if front == "ipython" else []), "-c", MISTAKES]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


@pytest.mark.parametrize("front", ["script", "ipython", "notebook"])
def test_an_error_appears_once(front):
    shown = shown_by(front)
    assert (shown.count("is not a setting"), shown.count("has no key")) == (1, 1), shown
    assert "In Python: " in shown


def test_an_error_without_an_exception_is_shown(capsys):
    view = View(quiet=False, has_bar=False)
    view.feed("[rhea] 2020-01-01 10:00:00 ERROR a\nb\nc\n", Outcome(errors=["a\nb"]))
    assert capsys.readouterr().err == "c\n"
    view.show_held_errors()
    assert capsys.readouterr().err.endswith("ERROR a\nb\n")


def test_the_log_is_shown_as_it_is(capsys):
    log = "Again:  rhea resume a/b \\\n  training.steps=2\n"
    View(quiet=False, has_bar=False).feed(log, Outcome())
    assert capsys.readouterr().err == log


def test_a_saved_config_names_the_model_and_the_data():
    first = rhea_llm.finetune("./base", "chats.jsonl", "a", training={"steps": 1, "seq_len": 128}, result={"answers": 0})
    second = rhea_llm.finetune(model=None, data=None, output="b", config="a/config.toml", optimizer={"lr": 0.5})
    assert second.config["dataset"]["path"] == first.config["dataset"]["path"] and second.config["optimizer"]["lr"] == 0.5
