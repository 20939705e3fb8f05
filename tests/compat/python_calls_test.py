"""The Python calls that a release documented still work."""

import os
import subprocess
import sys

import pytest
import tiny_base
from program import BIN, ROOT, write_texts

LATER_RELEASES = ["3d9d9048", "51d3e38b", "dbd1301c", "12c692da"]


@pytest.mark.parametrize("release", ["ead3562", *(pytest.param(each, marks=pytest.mark.long) for each in LATER_RELEASES)])
def test_documented_calls(tmp_path, release):
    tiny_base.prepare(tmp_path)
    tiny_base.make_base(tmp_path / "teacher", seed=1)
    write_texts(tmp_path)
    script = ROOT / "tests/compat" / release / "docs/python_calls.py"
    environment = os.environ | {"PYTHONPATH": str(BIN.parents[1] / "packaging")}
    subprocess.run([sys.executable, script], cwd=tmp_path, env=environment, timeout=300, check=True)
