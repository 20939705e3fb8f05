"""Runs the cases of tests/gpu on the null runtime, where libtorch checks their calls and no value means anything."""

import sys

import cases
import pytest
from devices import Device, programs_with_nccl
from inputs import Inputs
from null_runtime import Process, libraries, runtime_variables
from side import CaseError, Side

pytestmark = [pytest.mark.named("null_cuda.recipes"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

# These compute on the host with what the device returns, which is 0, and so end after their work on the device.
CHECKED_ON_THE_HOST = ["FSDP", "FSDP in 16 bits", "grpo in lockstep"]
LAST_ERRORS = {"classifier": "linalg.cholesky"} | dict.fromkeys(CHECKED_ON_THE_HOST, "is not the trained model")
# The null NCCL sums as if all ranks had the same values, but ranks replay different numbers of tokens.
SETTINGS = {"sharded frozen weights, replay": ["comm.collectives=ordered"]}


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    return Inputs(tmp_path_factory.mktemp("null") / "inputs")


@pytest.fixture(scope="module")
def device(tmp_path_factory):
    folder = tmp_path_factory.mktemp("programs")
    variables = runtime_variables() | {"NULL_CUDA_GPUS": "2", "NULL_CUDA_LOG": "events", "TMPDIR": str(folder)}
    return Device("cuda", programs_with_nccl(folder, libraries() / "librhea_nccl.so"), variables)


@pytest.mark.parametrize("case", cases.all_cases(), ids=lambda case: case.name)
def test_libtorch_accepts_every_call(device, inputs, case):
    side = Side(device, inputs, SETTINGS.get(case.name, []))
    if case.name in LAST_ERRORS:
        with pytest.raises(CaseError, match=LAST_ERRORS[case.name]):
            case.run(side)
    else:
        assert case.run(side)
    assert "\ngemm " in (side.folder / "events").read_text()


def test_validate_plans_for_the_gpu_that_is_here(device, inputs):
    plan = Side(device, inputs).rhea("validate", *cases.finetuning(inputs), "job.recipe=finetune", "job.dump_folder=run")
    assert "host memory of a rank: checkpoint copy" in plan and plan.endswith("valid\n")


def test_the_speed_comparison_runs(device, inputs):
    script = "import lora_speed, devices, inputs, side, pathlib\n"
    script += f"gpu = devices.Device('cuda', pathlib.Path('{device.program}'))\n"
    script += f"print(lora_speed.compare_speed(side.Side(gpu, inputs.Inputs('{inputs.folder}/speed')), 8, is_mock=False))"
    path = {"PYTHONPATH": ":".join([device.variables["PYTHONPATH"], *sys.path])}
    output = Process(inputs.folder, [sys.executable, "-c", script], path).finish().output()
    assert "135M Llama, 2048 tokens: Rhea" in output and "times as fast" in output
