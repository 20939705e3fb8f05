"""Builds Rhea against a CUDA build of torch, with NCCL, and runs the core tests with it on the CPU. Needs no GPU or CUDA toolkit.

RHEA_CUDA_PYTHON names a Python that has such a torch. Without it, the test installs one (5 GB) into build-cuda/venv.
"""

import re
import subprocess

import pytest
from null_runtime import cuda_python
from program import ROOT, losses, require, rhea, run_pytest, scratch, tiny, write_texts

pytestmark = [pytest.mark.named("cuda_build"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

BUILD = ROOT / "build-cuda"


def run(*command):
    subprocess.run(command, cwd=ROOT, check=True)


def output(*command):
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def build():
    log = output("cmake", "--preset", "release", "-B", BUILD, f"-DRHEA_PYTHON={cuda_python()}")
    require("NCCL: that of libtorch" in log, f"the NCCL module is not part of the build:\n{log}")
    run("ninja", "-C", BUILD, "core_tests")


def check_nccl_module():
    require("ProcessGroupNCCL" in output("nm", "-DC", "--undefined-only", BUILD / "lib/librhea_nccl.so"), "NCCL is not used")
    require("libtorch_cuda" not in output("readelf", "-d", BUILD / "lib/librhea.so"), "librhea.so must run with a CPU torch too")
    report = rhea("doctor").stdout  # loads the module, and resolves all its symbols
    require(re.search(r"between GPUs +NCCL\n", report), report)


def check_two_ranks_train():
    with scratch() as folder:
        write_texts(folder)
        rhea("pretrain", "--nproc=2", *tiny(folder, comm__collectives="native", parallelism__data_parallel_shard_degree=2))
        found = losses(f"{folder}/run")
    require(found[20][0] < found[1][0], f"the loss did not fall: {found}")


def test_cuda_build(monkeypatch):
    monkeypatch.setattr("program.BIN", BUILD / "bin")
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    build()
    check_nccl_module()
    run_pytest("-L", "core", RHEA_BIN=str(BUILD / "bin"), RHEA_LONG="0")
    check_two_ranks_train()
