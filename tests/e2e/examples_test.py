"""The README's example scripts show what it says."""

import os
import re
import subprocess

import pytest
from program import BIN, ROOT, losses

# Stands in for rhea, and logs a loss of 4.5 in the first run and LOSS in the others.
STAND_IN = """#!/usr/bin/env bash
[ "$1" != lighthouse ] || { echo "listening at 127.0.0.1:1" >&2 && exec sleep 60; }
steps=160
for argument; do
  case $argument in
    job.dump_folder=*) run=${argument#*=} ;;
    *replica_id=0) run+=/replica-0 ;;
    *replica_id=1) run+=/replica-1 steps=$STEPS_OF_VICTIM ;;
  esac
done
[ -e started ] || LOSS=4.5
mkdir -p started "$run"
seq -f '{"step":%g,"loss":'"$LOSS"',"lr":1}' "$steps" >"$run/metrics.jsonl"
echo "2 replica groups from step 1 on: replica-0, replica-1"
"""


def run_example(script, folder, programs=BIN, **variables):
    environment = os.environ | {"PATH": f"{programs}:{os.environ['PATH']}", "RES_OPTIONS": "attempts:0"} | variables
    command = [ROOT / "examples" / script]
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300, check=False)


def output_of(script, folder):
    result = run_example(script, folder)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def failure_with_stand_in(script, folder, **variables):
    (folder / "rhea").write_text(STAND_IN)
    (folder / "rhea").chmod(0o755)
    result = run_example(script, folder, folder, **{"LOSS": "4.5", "STEPS_OF_VICTIM": "160"} | variables)
    assert result.returncode == 1, result.stdout
    return result.stderr


@pytest.mark.parametrize("script", ["same_loss.sh", "fault_tolerance.sh"])
@pytest.mark.parametrize(("loss", "words"), [("4.501", "differ by more than rounding"), ("null", "has no loss for step 20")])
def test_an_example_fails_without_the_same_loss(tmp_path, script, loss, words):
    assert words in failure_with_stand_in(script, tmp_path, LOSS=loss)


def test_the_example_fails_if_the_replica_does_not_return(tmp_path):
    assert "did not rejoin" in failure_with_stand_in("fault_tolerance.sh", tmp_path, STEPS_OF_VICTIM="30")


@pytest.mark.long
def test_four_layouts_have_one_loss(tmp_path):
    _heading, *lines = output_of("same_loss.sh", tmp_path).splitlines()
    shown = [float(line.split()[-1]) for line in lines]
    assert shown == pytest.approx([shown[0]] * 4, abs=2e-5) and 1 < shown[0] < 6  # a model that guesses has log(512) = 6.2


@pytest.mark.timing
def test_the_killed_replica_returns_and_no_loss_changes(tmp_path):
    shown = output_of("fault_tolerance.sh", tmp_path)
    assert re.search(r"1 replica group from step \d+ on: replica-0\n.*2 replica groups", shown, re.DOTALL), shown
    (folder,) = tmp_path.glob("outputs/fault-tolerance-*")
    expected, healed = losses(folder / "undisturbed"), losses(folder / "replicas/replica-1")
    rows = re.findall(r"^ *(\d+) +([\d.]+) +([\d.]+)$", shown, re.MULTILINE)
    assert len(rows) == 4 and 160 in healed
    for step, undisturbed, with_kill in rows:
        assert float(undisturbed) == pytest.approx(expected[int(step)][0], abs=1e-6)
        assert float(with_kill) == pytest.approx(float(undisturbed), abs=1e-4)  # the gradients may add up in another order
