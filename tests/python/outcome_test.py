"""Python returns or raises by a command's outcome, whatever its log says."""

import json
import sys

import pytest
import rhea_llm
from program import BIN
from tiny_base import make_base

PROMPTS = [{"prompt": f"Say {i}."} for i in range(20)]
BRIEF = {"training": {"steps": 2, "global_batch_size": 2, "seq_len": 128}, "dataset": {"cache_folder": "cache"}}
# Signals the run, and ends with it, as under a scheduler.
STOPPING_REWARD = """
import os, signal, sys
for i, _ in enumerate(sys.stdin):
    if i == 4:
        os.kill(os.getppid(), signal.SIGTERM)
        break
    print(i % 3, flush=True)
"""


@pytest.fixture
def base(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return make_base(tmp_path / "base")


def test_a_prompt_is_no_message(base, capsys):
    assert len(rhea_llm.predict(base, ["It said WARN and stopped while downloading."], max_new_tokens=2)) == 1
    assert "It said" not in capsys.readouterr().err


def test_a_stop_raises_and_reaches_the_report(base, tmp_path):
    (tmp_path / "reward.py").write_text(STOPPING_REWARD)
    command = f"{BIN / 'rhea'} no_such_command; exec {sys.executable} reward.py"  # that error is not the run's
    grpo = {"rewards": "program", "reward_command": command, "max_new_tokens": 2, "group_size": 2}
    with pytest.raises(rhea_llm.RheaError, match="after step 1") as raised:
        rhea_llm.grpo(base, PROMPTS, "run", grpo=grpo, validation={"enable": False}, **BRIEF)
    run = rhea_llm.Run("run")
    assert (raised.value.ending, run.ending, run.verdict) == ("stopped", "stopped", None)
    assert "not finished" in repr(run) and "Not finished: stopped after step 1" in run._repr_html_()


@pytest.mark.parametrize("nproc", [1, 2])
def test_a_silent_program_is_judged_by_its_status(base, nproc):
    records = [record | {"response": "a"} for record in PROMPTS]
    rhea_llm.finetune(base, records, "run", **BRIEF)
    rhea_llm.finetune(base, records, "run", **BRIEF, recipe="/bin/true", nproc=nproc)
    with pytest.raises(rhea_llm.RheaError):
        rhea_llm.finetune(base, records, "run", **BRIEF, recipe="/bin/false", nproc=nproc)


def test_a_finished_run_keeps_its_warnings(base):
    records = [record | {"response": "Yes." if i else "NaN"} for i, record in enumerate(PROMPTS)]
    keys = BRIEF | {"nproc": 2, "validation.enable": False, "result.answers": 0}
    for _ in range(2):  # the second call has nothing to do
        run = rhea_llm.finetune(base, records, "run", **keys)
        assert run.ending == "finished"
        assert [warning["kind"] for warning in run.warnings if "missing value" in warning["text"]] == ["data"]
    assert "missing value" in run._repr_html_()
    (run.folder / "outcome.jsonl").write_text('{"event":"start"}\n')  # as after a kill at the last moment
    assert run.ending == "unfinished" and rhea_llm.finetune(base, records, "run", **keys).ending == "finished"


def test_a_run_shows_its_verdict(tmp_path):
    summary = {"standing": "mixed", "headline": "A gain, and harm", "label": "right"}
    summary["scores"] = [{"name": "tuned", "text": "79 %", "interval_text": "74 to 82"}]
    summary["findings"] = [{"kind": "forgetting", "level": "harm", "text": "It forgot."}]
    (tmp_path / "results.json").write_text(json.dumps({"verdict": "a sentence", "summary": summary}))
    run = rhea_llm.Run(tmp_path)
    assert (run.verdict, run.summary, run.ending, run.warnings) == ("a sentence", summary, None, [])
    assert repr(run).split("\n  ")[1:] == ["A gain, and harm", "harm: It forgot.", "right: tuned 79 % (74 to 82)"]
