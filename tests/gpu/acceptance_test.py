"""./run_tests.sh --gpu, through the mock: its verdict, its report, and the cause that it names for a planted fault."""

import getpass
import os
import socket
import subprocess
import sys

import pytest
from privacy import anonymous
from program import ROOT

pytestmark = pytest.mark.usefixtures("mock_cuda")


def accept(tmp_path, *arguments, **variables):
    """Returns the result and the report. Without RHEA_TEST_SESSION, each command has a process of its own."""
    environment = {name: value for name, value in os.environ.items() if name != "RHEA_TEST_SESSION"} | variables
    report = tmp_path / "report.txt"
    command = [sys.executable, ROOT / "tests/gpu/acceptance.py", "--report", report, *arguments]
    result = subprocess.run(command, env=environment | {"TMPDIR": str(tmp_path)}, capture_output=True, text=True)
    return result, report.read_text() if report.exists() else ""


def test_it_fails_without_a_gpu(tmp_path):
    result, report = accept(tmp_path)
    assert result.returncode == 1 and "there is no GPU to test" in result.stderr and not report


@pytest.mark.long
def test_a_failure_names_its_op_and_no_path(tmp_path):
    result, report = accept(
        tmp_path, "--mock", "-R", "^DDP$|family gpt2", MOCK_CUDA_GPUS="1", MOCK_CUDA_WRONG="aten::native_layer_norm"
    )
    assert result.returncode == 1, result.stderr
    assert "What fails is libtorch's aten::native_layer_norm. To avoid it, set job.device=cpu" in result.stdout
    assert (
        "FAILED: 1 of 1 checks on a MOCK of CUDA, which says nothing about a GPU; 1 not run without a second GPU" in result.stdout
    )
    assert "==== family gpt2: the loss of step 1 is" in report and "TMP/inputs" in report
    private = [str(tmp_path), str(ROOT), f" {socket.gethostname()} ", f"/{getpass.getuser()}/"]
    assert [word for word in private if word in report] == []


def test_the_report_hides_hosts_addresses_and_folders(monkeypatch):
    monkeypatch.setattr(socket, "gethostname", lambda: "gpu07.lab.example.org")
    monkeypatch.setenv("HOME", "/home/Some One")
    lines = {
        "gpu07:4411:4411 [0] NCCL WARN": "HOST:4411:4411 [0] NCCL WARN",
        "at 10.1.2.3 and 2001:db8::7, not 127.0.0.1": "at ADDRESS and ADDRESS, not 127.0.0.1",
        "gpu07.lab.example.org has /opt/acme/a.so:/srv/acme/b.so": "HOST has PATH/a.so:PATH/b.so",
        'File "/home/Some One/acme/x.py" read /scratch/t/in.jsonl': 'File "PATH/x.py" read TMP/in.jsonl',
        "22:53:07 aten::add of c10::Error on cuda:0, 3 tokens/s": "22:53:07 aten::add of c10::Error on cuda:0, 3 tokens/s",
    }
    assert {line: anonymous(line, "/scratch/t") for line in lines} == lines


@pytest.mark.long
def test_an_interrupted_test_fails_and_leaves_its_report(tmp_path):
    command = [
        sys.executable,
        ROOT / "tests/gpu/acceptance.py",
        "--mock",
        "--report",
        tmp_path / "report.txt",
        "-R",
        "^generate|^chat|^predict",
    ]
    variables = {"TMPDIR": str(tmp_path), "RHEA_FORK": "0", "WORLD_SIZE": "8"}
    with subprocess.Popen(
        command, env=os.environ | variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        next(line for line in process.stderr if line.startswith("1 of 3"))
        process.terminate()
        assert process.wait() == 1
    report = (tmp_path / "report.txt").read_text()
    assert "  ok " in report and "the test was interrupted" in report and "PASSED" not in report


@pytest.mark.long
def test_it_passes_and_times_a_step(tmp_path):
    result, report = accept(tmp_path, "--mock")
    assert result.returncode == 0, result.stdout + result.stderr
    assert "PASSED" in report and "on a MOCK of CUDA" in report and "not run" not in report and "tokens/s, PEFT" in report


@pytest.mark.long
@pytest.mark.parametrize(
    ("wrong", "selection", "part", "setting"),
    [
        (
            "aten::_flash_attention_forward",
            "^pretrain$|^dpo$",
            "the kernel flash_attention",
            "RHEA_DISABLE_KERNELS=flash_attention",
        ),
        ("swiglu_backward", "^pretrain$", "the kernel swiglu", "RHEA_DISABLE_KERNELS=swiglu"),
        ("dequantize_pair", "^QLoRA$", "the kernel dequantization", "RHEA_DISABLE_KERNELS=dequantization"),
        ("decode_scores", "^serve$", "the kernel decode_attention", "RHEA_DISABLE_KERNELS=decode_attention"),
        ("adamw_8bit", "^AdamW8bit$", "the kernel adamw_8bit", "RHEA_DISABLE_KERNELS=adamw_8bit"),
        ("aten::_fused_rms_norm_backward", "^pretrain$", "the kernel rms_norm", "RHEA_DISABLE_KERNELS=rms_norm"),
        ("aten::_grouped_mm", "^experts", "the kernel grouped_matmul", "RHEA_DISABLE_KERNELS=grouped_matmul"),
        ("nccl", "^FSDP$|^DDP$", "NCCL", "comm.collectives=ordered"),
        (
            "aten::embedding_dense_backward",
            "^chat$",
            "libtorch's aten::embedding_dense_backward",
            "chat.device=cpu or job.device=cpu",
        ),
        ("aten::_fused_adamw_", "^finetune$", "libtorch's aten::_fused_adamw_", "job.device=cpu"),
    ],
)
def test_a_planted_fault_is_named(tmp_path, wrong, selection, part, setting):
    result, _ = accept(tmp_path, "--mock", "-R", f"{selection}|doctor", MOCK_CUDA_WRONG=wrong)
    causes = [line for line in result.stdout.splitlines() if line.startswith("What fails")]
    assert result.returncode == 1 and causes == [f"What fails is {part}. To avoid it, set {setting}"], result.stdout
