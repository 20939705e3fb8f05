"""A machine with mock GPUs and its own libraries: which torch and which GPU a command gets, and the README's commands there."""

import fcntl
import os
import re
import shlex
import subprocess
import time

import cases
import pytest
import tiny_base
from devices import MOCK, mock_device, programs_with_nccl
from inputs import Inputs
from program import BIN, ROOT, logged_step, rhea, tensors, wait_until_step
from server import edit_json
from side import CaseError, Side

pytestmark = pytest.mark.usefixtures("mock_cuda")


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    return Inputs(tmp_path_factory.mktemp("machine") / "inputs")


@pytest.fixture(scope="module")
def mock(tmp_path_factory):
    return mock_device(tmp_path_factory.mktemp("mock"))


@pytest.fixture(scope="module")
def foreign(tmp_path_factory):
    """A library path with another torch, as pip and conda place it, and with an older NCCL. None has the right symbols."""
    root = tmp_path_factory.mktemp("foreign")
    names = ["dist-packages/torch/lib/libtorch_cpu.so", "conda/lib/libtorch_cpu.so", "conda/lib/libc10.so", "system/libnccl.so.2"]
    for path in (root / name for name in names):
        path.parent.mkdir(parents=True, exist_ok=True)
        command = ["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", path, f"-Wl,-soname,{path.name}"]
        subprocess.run(command, input="int other;", text=True, check=True)
    return [str(root / name) for name in ("dist-packages/torch/lib", "conda/lib", "system")]


def test_only_another_torch_leaves_the_library_path(foreign, tmp_path):
    recipe = tmp_path / "show"
    recipe.write_text('#!/bin/sh\necho "$LD_LIBRARY_PATH"\n')
    recipe.chmod(0o755)
    variables = {"LD_LIBRARY_PATH": ":".join([*foreign, "/missing"]), "RHEA_FORK": "0"}
    assert rhea("run", recipe, env=variables).stdout == f"{foreign[2]}:/missing\n"
    variables["RHEA_TORCH_DIR"] = os.path.dirname(foreign[1])
    assert rhea("run", recipe, env=variables).stdout == f"{foreign[1]}:{foreign[2]}:/missing\n"


def test_a_recipe_links_although_a_library_lacks_symbols(tmp_path):
    """As libtorch_cuda.so does, if the linker finds an older NCCL."""
    before, after, _ = (BIN.parent / "recipe_command.txt").read_text().splitlines()
    (tmp_path / "cuda.c").write_text("void ncclCommResume(void); void resume(void) { ncclCommResume(); }")
    (tmp_path / "main.cpp").write_text('extern "C" void resume(); int main() { resume(); }')
    subprocess.run(["cc", "-shared", "-fPIC", "cuda.c", "-o", "libcuda_part.so"], cwd=tmp_path, check=True)
    linked = subprocess.run(
        f"{before} main.cpp libcuda_part.so {after}", shell=True, cwd=tmp_path, capture_output=True, text=True
    )
    assert linked.returncode == 0, linked.stderr


@pytest.mark.long
def test_more_ranks_than_gpus_use_the_cpu(inputs, mock):
    one_gpu, settings = mock.with_variables(MOCK_CUDA_GPUS="1"), [*cases.pretraining(inputs), "--nproc=2"]
    side = Side(one_gpu, inputs, ["job.device=auto"])
    assert side.train("pretrain", *settings)
    assert "local rank 1 has no GPU, because this machine shows only 1. Using the CPU instead" in side.logs()
    assert "computing on cuda" not in side.logs()
    assert "host memory" not in side.rhea("validate", *settings) and "host memory" in side.rhea("validate", *settings[:-1])
    assert side.logs().count("Using the CPU instead") == 2
    for command in "pretrain", "validate":
        with pytest.raises(CaseError, match="Start at most one rank on it"):
            Side(one_gpu, inputs).rhea(command, *settings, "job.device=cuda")


def test_ranks_that_use_the_cpu_derive_one_length(inputs, mock, tmp_path):
    """The GPU's memory would allow only shorter sequences than the host's."""
    edit_json(tiny_base.make_base(tmp_path / "base") / "config.json", max_position_embeddings=8192)
    tiny_base.write_chats(tmp_path / "long.jsonl", count=4, answer="a" * 3000)
    side = Side(mock.with_variables(MOCK_CUDA_GPUS="1", MOCK_CUDA_MEMORY=str(600 << 20)), inputs, ["job.device=auto"])
    quick = ["training.steps=1", "validation.enable=false", "result.answers=0", "adapter.replay=0", "eval.enable=false"]
    assert side.train("finetune", "--nproc=2", f"model.path={tmp_path}/base", f"dataset.path={tmp_path}/long.jsonl", *quick)


@pytest.mark.long
def test_the_doctor_does_not_pass_collectives_that_it_cannot_check(inputs, mock):
    side = Side(mock.with_variables(MOCK_CUDA_GPUS="1"), inputs)
    with pytest.raises(CaseError):
        side.rhea("run", "--nproc=2", mock.program.with_name("rhea-doctor"), "--gpu")
    assert re.search("FAILED collectives +not checked", side.logs())


@pytest.mark.parametrize(("gpus", "used", "warnings"), [("2", ["0", "1"], 0), ("1", ["0", "0"], 1)])
def test_replicas_take_different_gpus_or_say_that_they_share(inputs, mock, gpus, used, warnings):
    side = Side(mock.with_variables(MOCK_CUDA_GPUS=gpus), inputs)
    side.train_replicas("finetune_fault_tolerant", *cases.finetuning(inputs))
    assert sorted(re.findall(r"computing on cuda:(\d)", side.logs())) == used
    assert side.logs().count("shares cuda:0 with another Rhea process. CUDA_VISIBLE_DEVICES") == warnings


def test_a_checkpoint_without_room_on_the_host_is_the_same(inputs, mock):
    """The limit leaves less than the room that a copy must leave."""
    settings = [*cases.finetuning(inputs), "adapter.kind=none", "checkpoint.interval=2"]
    free, limited = Side(mock, inputs), Side(mock.with_variables(RHEA_FORK="0"), inputs)
    free.train("finetune", *settings)
    command = shlex.join([str(mock.program), *limited.training_command("finetune", "run", settings)])
    run = subprocess.run(
        f"ulimit -d 500000; {command}",
        shell=True,
        cwd=limited.folder,
        env=limited.device.environment(),
        capture_output=True,
        text=True,
    )
    assert run.returncode == 0 and "step 2: training waits while the checkpoint is written piece by piece" in run.stderr, (
        run.stderr
    )
    assert re.search("WARN +checkpoints are written piece by piece.*comm.train_timeout_seconds", run.stderr)
    assert "piece by piece" not in free.logs() and "planned host memory per rank: checkpoint copy" in free.logs()
    for step in "step-2", "step-4":
        assert tensors(limited.folder / "run/checkpoint" / step) == tensors(free.folder / "run/checkpoint" / step) != {}


def readme_commands():
    """Without those that set up and build. Nothing is downloaded, and the runs are shorter."""
    blocks = re.findall(r"```bash\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)
    first_run = "rhea finetune --config finetune/first_run dataset.path=chats.jsonl job.dump_folder=outputs/dictionary"
    first_run += " model.path=base"
    blocks = [block.replace("HuggingFaceTB/SmolLM2-135M-Instruct", "base") for block in blocks]
    inline = re.findall(r"`(rhea (?:chat|eval) [^`]+)`", (ROOT / "README.md").read_text())
    commands = [first_run, *(block.strip() for block in blocks if "./run_" not in block), *inline]
    shorter = {
        "rhea finetune": "training.steps=2 eval.max_new_tokens=4 result.answers=0",
        "rhea pretrain": "training.max_seconds=1",
        "rhea eval": "eval.max_new_tokens=4",
        "rhea chat": "chat.max_new_tokens=4",
    }
    return [f"{command} {shorter.get(' '.join(command.split()[:2]), '')}" for command in commands]


def test_a_second_process_respects_the_first(inputs, mock):
    """This test holds the locks of a process that has cuda:0, and is copying a checkpoint."""
    side, settings = Side(mock, inputs), cases.finetuning(inputs)
    gpu, memory = (f"{mock.variables['TMPDIR']}/rhea-{os.getuid()}-{name}.lock" for name in ("gpu-0", "host-memory"))
    with open(gpu, "w") as gpu_lock, open(memory, "w") as memory_lock:
        fcntl.flock(gpu_lock, fcntl.LOCK_EX)
        fcntl.flock(memory_lock, fcntl.LOCK_EX)
        side.rhea("validate", "job.recipe=finetune", *settings)
        assert "using cuda:1" in side.logs()
        with side.started(*side.training_command("finetune", "run", [*settings, "checkpoint.interval=1"])) as (process, _):
            wait_until_step(process, side.folder / "run", 1)
            time.sleep(1)
            assert logged_step(side.folder / "run") == 1
            memory_lock.close()
    assert "computing on cuda:1" in side.logs()


def rhea_before_the_mock(folder, mock):
    """Returns the folder of a `rhea` whose programs load the mock, as they would load the backend of torch's CUDA build."""
    programs = programs_with_nccl(folder, MOCK).parent
    for program in programs.glob("rhea-*"):
        program.write_text(f'#!/bin/sh\nLD_PRELOAD={MOCK} exec {mock.program.with_name(program.name)} "$@"\n')
    return programs


@pytest.mark.long
@pytest.mark.parametrize("gpus", ["1", "2"])
def test_the_commands_of_the_readme_work(mock, foreign, tmp_path, gpus):
    programs = rhea_before_the_mock(tmp_path / "clone", mock)
    tiny_base.prepare(tmp_path)
    edit_json(tmp_path / "base/config.json", max_position_embeddings=2048)
    for name in "examples", "tools":
        (tmp_path / name).symlink_to(ROOT / name)
    variables = {"PATH": f"{programs}:{os.environ['PATH']}", "LD_LIBRARY_PATH": ":".join(foreign)}
    environment = os.environ | variables | {"MOCK_CUDA_GPUS": gpus, "TMPDIR": str(tmp_path)}
    for command in readme_commands():
        result = subprocess.run(command, shell=True, cwd=tmp_path, env=environment, input="Hi\n", capture_output=True, text=True)
        assert result.returncode == 0, f"{command}\n{result.stdout}{result.stderr}"
        assert ("on the CPU" in result.stdout) if command.startswith("examples/") else ("cuda:0" in result.stderr), command
