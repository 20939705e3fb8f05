"""Runs the GoogleTest programs. Each reports all of its failures."""

import os
import subprocess
import tempfile
from xml.etree import ElementTree

import pytest
from program import BIN, LONG, ROOT

MODULES = sorted({path.parent.name for path in ROOT.glob("tests/unit/*/*_test.cpp")})
HOSTILE_TEMPLATES = "ChatTemplate.SurvivesTemplatesThatMeanHarm"  # too slow for the core tier


def run(program, **variables):
    environment = {name: value for name, value in os.environ.items() if name != "OMP_NUM_THREADS"} | variables
    environment["OMP_WAIT_POLICY"] = "passive"  # other tests need the cores
    with tempfile.NamedTemporaryFile(suffix=".xml") as report:
        command = [BIN / program, "--gtest_brief=1", f"--gtest_output=xml:{report.name}"]
        assert subprocess.call(command, cwd=ROOT, env=environment) == 0
        skipped = ElementTree.parse(report.name).findall(".//testcase[@result='skipped']")
    if skipped:  # or the summary would not show them
        names = ", ".join(f"{case.get('classname')}.{case.get('name')}" for case in skipped)
        pytest.skip(f"{program} passed, but skipped {names}")


@pytest.mark.core
@pytest.mark.parametrize("module", [pytest.param(name, marks=pytest.mark.named(f"unit.{name}")) for name in MODULES])
def test_module(module):
    run(f"test_{module}", GTEST_FILTER=f"-{HOSTILE_TEMPLATES}")


@pytest.mark.scalable
@pytest.mark.named("unit.chat.templates")
def test_published_and_hostile_templates():
    """The tests' own TRL is newer, and ships nearly three times as many."""
    folder = next(ROOT.glob(".venv/lib/*/site-packages")) if LONG else ROOT / ".venv/templates"
    run("test_chat", GTEST_FILTER=f"ResponseFormat.*:{HOSTILE_TEMPLATES}", RHEA_TEMPLATES=str(folder / "trl/chat_templates"))


@pytest.mark.long
@pytest.mark.named("unit.parallel")
def test_layouts_over_more_steps():
    run("test_parallel")


@pytest.mark.named("gpu.contracts")
def test_gpu_contracts(mock_cuda):
    run("contracts_test", LD_PRELOAD=mock_cuda, OMP_NUM_THREADS="1")


@pytest.mark.parametrize("capability", [pytest.param(sm, marks=pytest.mark.named(f"gpu.ops.sm{sm}")) for sm in ("75", "90")])
def test_gpu_ops(mock_cuda, capability):
    run("ops_test", LD_PRELOAD=mock_cuda, OMP_NUM_THREADS="1", MOCK_CUDA_CAPABILITY=capability)
