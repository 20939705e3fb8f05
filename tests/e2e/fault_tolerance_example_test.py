"""examples/fault_tolerance.sh kills a replica, which heals, and the losses stay those of an undisturbed run."""

import os
import re
import subprocess

import pytest
from program import BIN, ROOT, losses

pytestmark = pytest.mark.timing


def test_the_killed_replica_returns_and_no_loss_changes(tmp_path):
    environment = os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}", "RES_OPTIONS": "attempts:0"}
    shown = subprocess.check_output([ROOT / "examples/fault_tolerance.sh"], cwd=tmp_path, env=environment, text=True, timeout=300)
    assert re.search(r"1 replica group from step \d+ on: replica-0\n.*2 replica groups", shown, re.DOTALL), shown
    (folder,) = tmp_path.glob("outputs/fault-tolerance-*")
    expected, healed = losses(folder / "undisturbed"), losses(folder / "replicas/replica-1")
    rows = re.findall(r"^ *(\d+) +([\d.]+) +([\d.]+)$", shown, re.MULTILINE)
    assert len(rows) == 4 and 160 in healed
    for step, undisturbed, with_kill in rows:
        assert float(undisturbed) == pytest.approx(expected[int(step)][0], abs=1e-6)
        assert float(with_kill) == pytest.approx(float(undisturbed), abs=1e-4)  # the gradients may add up in another order
