"""The README's example scripts show what it says."""

import os
import re
import subprocess

import pytest
from program import BIN, ROOT, losses


def output_of(script, folder):
    environment = os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}", "RES_OPTIONS": "attempts:0"}
    return subprocess.check_output([ROOT / "examples" / script], cwd=folder, env=environment, text=True, timeout=300)


@pytest.mark.long
def test_four_layouts_have_one_loss(tmp_path):
    shown = [float(line.split()[-1]) for line in output_of("same_loss.sh", tmp_path).splitlines()]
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
