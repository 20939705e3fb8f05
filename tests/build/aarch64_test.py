"""Cross-compiles the kernel tests for aarch64 and runs a selection under qemu-user."""

import os
import re
import subprocess

import pytest
from program import ROOT, losses, rhea, scratch, tiny, write_texts
from tiny_base import make_base

pytestmark = [pytest.mark.named("aarch64"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]
pytestmark.append(pytest.mark.skipif(os.uname().machine != "x86_64", reason="it cross-compiles on x86-64"))

BUILD = ROOT / "build-aarch64"
# Every family of kernels, at small shapes: emulating all of test_ops takes more than 20 minutes.
SELECTION = [
    "InstructionSets.*",
    "*b1t65h3kv1d24",
    "CachedAttention.Continues*",
    "Dropout.DropsTheSameGradients",
    "*FrozenWeight.ThinProducts*",
    "*FrozenWeight.WhatIsNotANumber*",
    "Linear.MatchesTheReference",
    "Quantize.*",
]
MATMULS = ["TiledGemm.MatchesFp64*", "IntegerGemm.*", "Int8Gemm.*", "Int16Gemm.QuantizedBlocksDoNotOverflow", "PanelCache.*"]
NEOVERSE_N1 = "CPU implementer\t: 0x41\nCPU architecture: 8\nCPU variant\t: 0x4\nCPU part\t: 0xd0c\nCPU revision\t: 1\n"


def describe_cpu(sysroot):
    """libtorch identifies the CPU from these files. qemu-user reads the host's unless the sysroot has its own."""
    cores = range(os.cpu_count())
    files = {f"sys/devices/system/cpu/cpu{core}/regs/identification/midr_el1": "0x00000000414fd0c1\n" for core in cores}
    files["proc/cpuinfo"] = "".join(f"processor\t: {core}\n{NEOVERSE_N1}\n" for core in cores)
    for name, text in files.items():
        (sysroot / name).parent.mkdir(parents=True, exist_ok=True)
        (sysroot / name).write_text(text)


def emulate(program, *arguments, cpu="neoverse-n1"):
    command = ["nice", "-n", "19", "qemu-aarch64", "-cpu", cpu, "-L", BUILD / "sysroot", BUILD / "bin" / program]
    result = subprocess.run(
        [*command, *arguments],
        env=dict(os.environ, OMP_NUM_THREADS="1", OMP_WAIT_POLICY="passive"),
        timeout=1200,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    print(result.stdout)
    result.check_returncode()
    return result.stdout


def check_programs():
    """qemu-user cannot follow `rhea` into another aarch64 program, so the recipe is started directly."""
    assert "usage: rhea COMMAND" in emulate("rhea", "--help")
    with scratch() as folder:
        write_texts(folder)
        rhea("pretrain", *tiny(folder, training__steps=5, job__dump_folder=f"{folder}/native"))
        log = emulate("rhea-pretrain", *tiny(folder, training__steps=5, dataset__cache_folder=f"{folder}/arm_cache"))
        native, emulated = losses(f"{folder}/native"), losses(f"{folder}/run")
    assert "mkldnn_matmul failed" not in log
    assert len(emulated) == 5, emulated
    worst = max(abs(emulated[step][0] - native[step][0]) for step in native)
    print(f"largest difference from the x86-64 loss: {worst:.1e}")
    assert worst < 1e-4  # fp32 sums in another order


def test_kernels():
    subprocess.run([ROOT / "tools/cross_aarch64.sh", "test_ops"], check=True)
    describe_cpu(BUILD / "sysroot")
    output = emulate("test_ops", "--gtest_filter=" + ":".join(SELECTION))
    output += emulate("test_ops", "--gtest_filter=" + ":".join(MATMULS), cpu="max,sve=off")  # which has bfdot too
    for pattern in SELECTION + MATMULS:
        assert re.search(r"OK \] " + pattern.replace("*", ".*"), output), f"no test matches {pattern}"


def test_programs():
    subprocess.run([ROOT / "tools/cross_aarch64.sh", "programs"], check=True)
    describe_cpu(BUILD / "sysroot")
    check_programs()


def test_the_first_fine_tune(tmp_path):
    """The README's config, on a small base that is wide enough for int8."""
    subprocess.run([ROOT / "tools/cross_aarch64.sh", "programs"], check=True)
    describe_cpu(BUILD / "sysroot")
    data = tmp_path / "data.jsonl"
    data.write_text("".join(f'{{"prompt": "After {i}?", "completion": "It is {i + 1}."}}\n' for i in range(20)))
    settings = ["--config", ROOT / "configs/finetune/first_run.toml", f"model.path={make_base(tmp_path / 'base', dim=256)}"]
    settings += [f"dataset.path={data}", "training.steps=3", "training.seq_len=64", "metrics.log_freq=1", "adapter.replay=0"]
    settings += ["eval.max_new_tokens=2", "result.answers=0"]
    rhea("finetune", *settings, "training.mixed_precision_param=float32", f"job.dump_folder={tmp_path}/native")
    emulate("rhea-finetune", *settings, f"job.dump_folder={tmp_path}/run")
    assert "precision: float32, with int8 in backward" in (tmp_path / "run/rhea.log").read_text()
    native, emulated = losses(f"{tmp_path}/native"), losses(f"{tmp_path}/run")
    assert [emulated[step][0] for step in native] == pytest.approx([native[step][0] for step in native], rel=1e-3)
