"""Runs the unchanged program as other kinds of x86 CPU (preload.cpp), and with faulty kernels."""

import dataclasses
import functools
import os
import pathlib
import platform
import re
import struct
import subprocess
import tempfile

import numpy as np
import pytest
from program import BIN, LONG, rhea
from safetensors.numpy import load_file
from server import TEXT, serve
from tiny_base import make_base, read_lines, require_error

pytestmark = pytest.mark.scalable

VNNI = {"vpdpbusd", "vpdpwssd"}
COUNTED = ["vpdpbusd", "vpdpwssd", "vdpbf16ps", "vcvtneps2bf16", "tdpbf16ps", "tdpbusd"]
WITH_AVX512 = {"skylake", "icelake", "zen4", "sapphirerapids"}
HOST_FLAGS = set(pathlib.Path("/proc/cpuinfo").read_text().split())
EXIT_UNSUPPORTED = 77

QLORA = "model.quantize=q4_0"
LORA = "adapter.kind=lora"
# The relative error of a gradient, after some twenty matmuls that each err by 1e-7, 1.5e-4 or 2e-3.
TOLERANCES = {"float32": 1e-4, "int16": 3e-3, "bfloat16": 5e-2}


def in_long_suite(*values):
    return pytest.param(*values, marks=pytest.mark.long)


@pytest.fixture(scope="module", autouse=True)
def workspace(tmp_path_factory):
    if "libother_cpu.so" not in (BIN.parent / "build.ninja").read_text() or "avx2" not in HOST_FLAGS:
        pytest.skip("needs an x86-64 CPU with AVX2, and a build without sanitizers")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("other_cpu"))
        patch.delenv("ATEN_CPU_CAPABILITY", raising=False)
        pathlib.Path("lib").symlink_to(BIN.parent / "lib")  # LD_PRELOAD cannot name a path with spaces
        make_base("base", dim=96 if LONG else 32)
        pathlib.Path("train.csv").write_text("q,a\n1,yes\n2,no\n")
        pathlib.Path("test.csv").write_text("q,a\n3,yes\n")
        yield


def preload(library):
    paths = [pathlib.Path(f"lib/lib{name}.so").absolute() for name in (library, "no_peak_speed")]
    assert all(path.exists() for path in paths), f"build {paths}"
    return {"LD_PRELOAD": ":".join(map(str, paths))}


def emulate(cpu, broken=""):
    """Returns the environment for this kind of CPU, and resets the counts."""
    counts = pathlib.Path("counts").absolute()
    counts.write_bytes(bytes(8 * len(COUNTED)))
    return preload("other_cpu") | {"OTHER_CPU": cpu, "OTHER_CPU_BROKEN": broken, "OTHER_CPU_COUNTS": str(counts)}


def read_counts():
    return dict(zip(COUNTED, struct.unpack(f"{len(COUNTED)}Q", pathlib.Path("counts").read_bytes()), strict=True))


def skip_unless_emulated(cpu, instructions):
    if tuple(map(int, platform.libc_ver()[1].split("."))) < (2, 34):
        pytest.skip("before glibc 2.34, libpthread keeps the emulator from starting first")
    if cpu in WITH_AVX512 and "avx512bw" not in HOST_FLAGS:
        pytest.skip("this CPU lacks AVX-512, which is not emulated")
    if cpu in WITH_AVX512 and "|HWY_AVX3" in (BIN.parent / "build.ninja").read_text():
        pytest.skip("this build has no kernels for AVX-512")
    if cpu == "sapphirerapids" and "amx_tile" in HOST_FLAGS:
        pytest.skip("this CPU has AMX itself, which the other tests run")
    probe = subprocess.run([BIN / "other_cpu_probe"], env=os.environ | emulate(cpu), capture_output=True, text=True, check=False)
    if probe.returncode == EXIT_UNSUPPORTED:
        pytest.skip(probe.stderr)
    assert probe.returncode == 0, probe.stderr
    if native := [name for name in instructions if name in probe.stdout.split() and read_counts()[name] == 0]:
        pytest.skip(f"this CPU executes {native[0]} itself, so it cannot be counted or broken")


def failed_kernels(log):
    return re.findall(r"WARN +the (.+) matmul kernel failed the self-check", log)


@dataclasses.dataclass
class Run:
    """Two runs are equal if their numbers are bitwise identical."""

    precision: str
    gradient: list[float] = dataclasses.field(repr=False)
    logprobs: list[float]
    failed: list[str] = dataclasses.field(compare=False)
    counts: dict[str, int] = dataclasses.field(compare=False, default_factory=dict)


def finetune_command(folder, precision, method):
    """Takes one step of SGD, after which LoRA's second matrices are multiples of their gradients, and scores an example."""
    return [
        *f"finetune model.path=base job.dump_folder={folder} training.mixed_precision_param={precision} {method}".split(),
        *"dataset.path=train.csv dataset.inputs=q dataset.outputs=a dataset.cache_folder=cache validation.path=test.csv".split(),
        *"optimizer.name=SGD training.steps=1 training.max_norm=0 training.global_batch_size=1 training.seq_len=32".split(),
        *"adapter.rank=4 eval.max_new_tokens=2 result.answers=0 metrics.final_plot=false job.device=cpu".split(),
    ]


def finetune(environment, precision, method):
    folder = tempfile.mkdtemp(dir=".")
    log = rhea(*finetune_command(folder, precision, method), env=environment | {"OMP_NUM_THREADS": "2" if LONG else "1"}).stderr
    weights = load_file(f"{folder}/adapter/adapter_model.safetensors")
    gradient = np.concatenate([weights[name].ravel() for name in sorted(weights) if "lora_B" in name])
    assert gradient.any()
    logprobs = [output["logprob"] for output in read_lines(f"{folder}/eval/examples.jsonl")[0]["outputs"]]
    return Run(re.search(r"precision: (\w+)", log)[1], gradient.tolist(), logprobs, failed_kernels(log))


@functools.cache
def finetune_as(cpu, precision, method, broken=""):
    run = finetune(emulate(cpu, broken), precision, method)
    run.counts = read_counts()
    return run


@functools.cache
def finetune_in_float32(method):
    return finetune({}, "float32", method)


@functools.cache
def counts_of_self_check(cpu):
    rhea("generate", "base", "a", "generate.max_new_tokens=1", "generate.dtype=float32", "generate.device=cpu", env=emulate(cpu))
    return read_counts()


def assert_used(run, cpu, instructions):
    assert run.failed == []
    for name in instructions:
        assert run.counts[name] > counts_of_self_check(cpu)[name] > 0, name


def assert_near_float32(run, method):
    exact = finetune_in_float32(method)
    tolerance = TOLERANCES[run.precision]
    assert np.linalg.norm(np.subtract(run.gradient, exact.gradient)) < tolerance * np.linalg.norm(exact.gradient)
    assert run.logprobs == pytest.approx(exact.logprobs, rel=tolerance)


@pytest.mark.parametrize("method", [QLORA, in_long_suite(LORA)])
@pytest.mark.parametrize(
    ("cpu", "precision", "instructions"),
    [
        ("zen2", "float32", []),
        ("zen3", "int16", []),
        ("alderlake", "int16", ["vpdpwssd"]),
        ("icelake", "int16", ["vpdpwssd"]),
        ("zen4", "bfloat16", ["vdpbf16ps"]),
        ("sapphirerapids", "bfloat16", ["tdpbf16ps"]),
    ],
)
def test_each_cpu_trains_in_its_own_precision(cpu, precision, instructions, method):
    skip_unless_emulated(cpu, instructions)
    run = finetune_as(cpu, "auto", method)
    assert run.precision == precision
    assert_used(run, cpu, instructions)
    assert_near_float32(run, method)


@pytest.mark.parametrize(
    ("cpu", "precision", "method", "plain_cpu", "plain_precision"),
    [
        ("alderlake", "auto", QLORA, "zen3", "auto"),
        ("icelake", "int8", LORA, "skylake", "int8"),
        in_long_suite("alderlake", "int8", LORA, "zen3", "int8"),
        in_long_suite("icelake", "auto", QLORA, "skylake", "int16"),
        in_long_suite("icelake", "auto", LORA, "skylake", "int16"),
    ],
)
def test_vnni_changes_no_bit(cpu, precision, method, plain_cpu, plain_precision):
    skip_unless_emulated(cpu, VNNI)
    run = finetune_as(cpu, precision, method)
    assert_used(run, cpu, VNNI if precision == "int8" else ["vpdpwssd"])
    assert run == finetune_as(plain_cpu, plain_precision, method)


def test_amx_multiplies_int8():
    skip_unless_emulated("sapphirerapids", ["tdpbusd"])
    run = finetune_as("sapphirerapids", "int8", LORA)
    assert_used(run, "sapphirerapids", ["tdpbusd"])
    assert run == finetune_as("skylake", "int8", LORA)


@pytest.mark.parametrize(
    ("cpu", "precision", "method", "broken", "failed"),
    [
        ("alderlake", "auto", QLORA, "vpdpwssd", ["int16 VNNI", "quantized VNNI"]),
        in_long_suite("icelake", "int8", LORA, "vpdpbusd", ["int8 VNNI"]),
        in_long_suite("icelake", "auto", LORA, "vpdpwssd", ["int16 VNNI", "quantized VNNI"]),
    ],
)
def test_broken_vnni_costs_only_speed(cpu, precision, method, broken, failed):
    skip_unless_emulated(cpu, VNNI)
    run = finetune_as(cpu, precision, method, broken)
    assert run.failed == failed
    assert run == finetune_as(cpu, precision, method)


@pytest.mark.parametrize(
    ("cpu", "broken", "failed"),
    [
        ("zen4", "vdpbf16ps", ["bf16 AVX-512"]),
        ("sapphirerapids", "tdpbf16ps", ["bf16 AMX"]),
        in_long_suite("sapphirerapids", "vdpbf16ps", ["bf16 AVX-512"]),
    ],
)
def test_a_broken_bfloat16_instruction_is_avoided(cpu, broken, failed):
    skip_unless_emulated(cpu, [broken])
    run = finetune_as(cpu, "auto", QLORA, broken)
    assert (run.failed, run.precision) == (failed, "bfloat16")
    assert run.counts[broken] <= counts_of_self_check(cpu)[broken]
    assert_near_float32(run, QLORA)


@pytest.mark.long
@pytest.mark.parametrize("dtype", ["int16", "int8"])
@pytest.mark.parametrize("cpu", ["alderlake", "icelake"])
def test_a_server_warns_before_the_first_request(cpu, dtype):
    skip_unless_emulated(cpu, VNNI)
    request = {"prompt": "abc", "max_tokens": 3, "temperature": 0, "logprobs": 1}
    choices = []
    for broken, failed in [("", []), ("vpdpbusd vpdpwssd", ["int16 VNNI", "int8 VNNI", "quantized VNNI"])]:
        with serve("base", f"serve.dtype={dtype}", "serve.device=cpu", env=emulate(cpu, broken)) as server:
            assert failed_kernels(server.log.read_text()) == failed
            at_start = read_counts()
            choices.append(server.call(TEXT, request)["choices"])
            assert (read_counts() == at_start) == bool(broken)
    assert choices[0] == choices[1]


def with_wrong_kernels(names):
    return preload("wrong_kernels") | {"WRONG_KERNELS": names, "ATEN_CPU_CAPABILITY": "avx2"}


def test_float32_in_aten_is_the_last_resort():
    run = finetune(with_wrong_kernels("fp32 quantized"), "auto", QLORA)
    assert (run.failed, run.precision) == (["fp32", "quantized"], "float32")
    assert_near_float32(run, QLORA)


@pytest.mark.parametrize(
    ("precision", "wrong"), [("int16", "int16"), in_long_suite("int8", "int8"), in_long_suite("int8", "int16")]
)
def test_training_in_a_failed_precision_is_an_error(precision, wrong, tmp_path):
    result = rhea(*finetune_command(tmp_path, precision, LORA), env=with_wrong_kernels(wrong), check=False)
    require_error(result, f"{precision} needs a matmul kernel that failed the self-check: use float32")


@pytest.mark.parametrize(("command", "dtype"), [("eval", "int8"), in_long_suite("predict", "int16")])
def test_inference_in_a_failed_precision_is_an_error(command, dtype):
    data = ["dataset.path=test.csv", "dataset.inputs=q"]
    if command == "eval":
        data.append("dataset.outputs=a")
    settings = [f"{command}.dtype={dtype}", f"{command}.device=cpu", f"{command}.output={command}.csv"]
    result = rhea(command, "base", *data, *settings, env=with_wrong_kernels(dtype), check=False)
    assert failed_kernels(result.stderr) == [dtype]
    require_error(result, f"{dtype} needs a matmul kernel that failed the self-check: use float32")
