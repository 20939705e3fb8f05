"""A Run keeps the process of its predictions, and ends it."""

import gc
import os
import pathlib
import pickle
import shutil
import signal
import subprocess
import sys
import threading

import pytest
import rhea_llm
from rhea_llm import process
from server import wait_for
from tiny_base import finetune, make_base, prepare


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = prepare(tmp_path_factory.mktemp("kept"))
    finetune(folder, "optimizer.lr=1e-2")
    return folder


def children(parent=None):
    """Returns those that are running."""
    lists = pathlib.Path(f"/proc/{parent or os.getpid()}/task").glob("*/children")
    return [int(child) for path in lists for child in path.read_text().split() if is_predicting(child)]


def is_predicting(pid):
    try:
        return b"rhea-predict" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
    except (FileNotFoundError, ProcessLookupError):
        return False


def test_later_calls_answer_as_a_new_process_does(folder, capsys):
    run = rhea_llm.Run(folder / "run")
    calls = [
        lambda: run.chat("Is 1 fine?", max_new_tokens=5, temperature=3),
        lambda: run.chat("Is 1 fine? Is it?", max_new_tokens=9, temperature=2, system="Be brief."),
        lambda: run.predict(["a", "b"], max_new_tokens=3, temperature=3),
        lambda: run.chat("Is 1 fine?", max_new_tokens=5, temperature=3),
    ]
    expected = []
    for call in calls:
        expected.append((call(), capsys.readouterr().err.count("cut off")))
        run.close()
    processes = set()
    for call, alone in zip(calls, expected, strict=True):
        assert (call(), capsys.readouterr().err.count("cut off")) == alone
        processes.update(children())
    assert len(processes) == 1 and pickle.loads(pickle.dumps(run)).folder == run.folder
    with pytest.raises(rhea_llm.ConfigError, match="max_new_tokens"):
        run.chat("a", max_new_token=1)
    assert not children()


def test_the_process_ends(folder, monkeypatch):
    run = rhea_llm.Run(folder / "run")
    for end in (run.close, lambda: run.report(folder / "report.html"), lambda: os.kill(children()[0], signal.SIGKILL)):
        run.chat("a", max_new_tokens=1)
        assert children()
        end()
        wait_for(lambda: not children(), "the end")
    other = rhea_llm.Run(folder / "run")
    other.chat("a", max_new_tokens=1)
    del other
    gc.collect()
    assert not children()
    monkeypatch.setattr(process, "KEEP_SECONDS", 0.05)
    reply = run.chat("a", max_new_tokens=1)
    wait_for(lambda: not children(), "the end")
    assert run.chat("a", max_new_tokens=1) == reply


@pytest.mark.parametrize("ending", ["pass", "os.kill(os.getpid(), 9)"])
def test_it_ends_with_the_interpreter(folder, ending):
    script = f"import os, rhea_llm; run = rhea_llm.Run('run'); run.chat('a', max_new_tokens=1); input('ready\\n'); {ending}"
    environment = os.environ | {"PYTHONPATH": str(pathlib.Path(rhea_llm.__file__).parents[1])}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", script], cwd=folder, env=environment, **pipes) as python:
        python.stdout.readline()
        (kept,) = children(python.pid)
        python.communicate(b"\n")
    wait_for(lambda: not is_predicting(kept), "the end")


def test_an_interrupt_ends_a_later_call(folder):
    run = rhea_llm.Run(folder / "run")
    run.chat("a", max_new_tokens=1)
    threading.Timer(0.3, os.kill, [os.getpid(), signal.SIGINT]).start()
    with pytest.raises(KeyboardInterrupt):
        run.predict([f"Is {i} fine?" for i in range(5000)], temperature=9, max_new_tokens=200)
    assert not children()


def test_changed_files_are_read_again(tmp_path):
    finetune(prepare(tmp_path), "optimizer.lr=1e-9")
    run = rhea_llm.Run(tmp_path / "run")
    before = run.chat("Is 1 fine?", max_new_tokens=8, temperature=3)
    shutil.rmtree(run.folder)
    finetune(tmp_path, "optimizer.lr=1e-1")
    assert run.chat("Is 1 fine?", max_new_tokens=8, temperature=3) != before
    make_base(tmp_path / "base", seed=1)
    with pytest.raises(rhea_llm.RheaError, match="belongs to another model"):
        run.chat("Is 1 fine?", max_new_tokens=8, temperature=3)
