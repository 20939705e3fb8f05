"""`rhea check` passes every recipe that trains. own_architecture_test.py has the faults that it finds."""

import cases
import pytest
from inputs import Inputs
from program import BIN, rhea
from replica_job import lighthouse_for

SETTINGS = {
    "pretrain": cases.pretraining,
    "finetune": cases.finetuning,
    "dpo": cases.dpo,
    "distill": cases.distillation,
    "grpo": cases.grpo,
}
ON_REPLICAS = [f"{name}_fault_tolerant" for name in SETTINGS] + ["pretrain_torchft", "pretrain_diloco"]
COPIES = {"example_llama": cases.pretraining, "flow_runner": cases.flow}


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    return Inputs(tmp_path_factory.mktemp("check") / "inputs")


@pytest.fixture(autouse=True)
def scratch_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def require_agreement(recipe, *settings):
    lines = rhea("check", recipe, "--steps", 4, *settings).stdout
    assert "through a kill: bitwise identical" in lines, lines
    assert lines.count("rejected") == 2 * (recipe == "pretrain_torchft") and "the job ends" not in lines, lines  # it has one rank


@pytest.mark.parametrize(
    "recipe", ["finetune", *(pytest.param(name, marks=pytest.mark.long) for name in SETTINGS if name != "finetune")]
)
def test_a_plain_recipe_passes(inputs, recipe):
    require_agreement(recipe, *SETTINGS[recipe](inputs))


@pytest.mark.long
@pytest.mark.parametrize("program", COPIES)
def test_a_recipe_to_copy_passes(inputs, program):
    require_agreement(BIN / program, *COPIES[program](inputs))


@pytest.mark.long
@pytest.mark.parametrize("recipe", ON_REPLICAS)
def test_a_replica_passes(inputs, recipe):
    with lighthouse_for(min_replicas=1) as job:
        require_agreement(recipe, *SETTINGS[recipe.partition("_")[0]](inputs), *job, "fault_tolerance.group_size=1")
