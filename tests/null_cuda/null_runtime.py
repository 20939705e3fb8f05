"""Builds the null runtime (null_cuda.h) and runs programs on it, with the CUDA build of the pinned torch.

RHEA_CUDA_PYTHON names a Python that has tools/requirements-cuda.txt. Without it, that is installed (5 GB) into build-cuda/venv.
"""

import contextlib
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from counts import read_counts  # noqa: E402
from program import BIN, ROOT, require, reserve_port  # noqa: E402

BUILD = ROOT / "build-cuda/null"
GIB = 1 << 30


def output_of(*command):
    result = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True)
    require(result.returncode == 0, f"{command} failed:\n{result.stdout}")
    return result.stdout.strip()


@functools.cache
def cuda_python():
    if "RHEA_CUDA_PYTHON" in os.environ:
        return os.environ["RHEA_CUDA_PYTHON"]
    python = ROOT / "build-cuda/venv/bin/python"
    if not python.exists():
        output_of(sys.executable, "-m", "venv", python.parents[1])
    output_of(python, "-m", "pip", "install", "--quiet", "--no-compile", "-r", "tools/requirements-cuda.txt")
    return python


@functools.cache
def cuda_torch():
    """Returns the package's folder."""
    folder = pathlib.Path(output_of(cuda_python(), "-c", "import importlib.util as u; print(u.find_spec('torch').origin)")).parent
    version = re.search(r"__version__ = '(.*)'", (folder / "version.py").read_text())[1]
    pinned = re.search(r"torch==(.*)", (ROOT / "tools/requirements.txt").read_text())[1]
    is_right = version.startswith(f"{pinned}+cu") and (folder / "lib/libtorch_cuda.so").exists()
    require(is_right, f"{folder} is torch {version}, not a CUDA build of {pinned}")
    return folder


@functools.cache
def libraries():
    output_of("cmake", "-G", "Ninja", "-S", "tests/null_cuda", "-B", BUILD, f"-DRHEA_TORCH_DIR={cuda_torch()}")
    output_of("ninja", "-C", BUILD, "cuda", "nvidia-ml", "null_trace", "rhea_nccl")
    (BUILD / "kernels").mkdir(exist_ok=True)
    return BUILD / "lib"


def program(folder, name):
    """Returns a copy of rhea-NAME that finds the NCCL module beside it."""
    copy = pathlib.Path(folder, "bin", f"rhea-{name}")
    if not copy.exists():
        copy.parent.mkdir(exist_ok=True)
        shutil.copy(BIN / copy.name, copy)
    module = copy.with_name("librhea_nccl.so")
    if not module.exists():
        module.symlink_to(libraries() / module.name)
    return copy


def runtime_variables(traces=True):
    preloaded = ["libcuda.so.1", "libnull_trace.so"] if traces else ["libcuda.so.1"]
    return {
        "LD_LIBRARY_PATH": f"{cuda_torch()}/lib:{libraries()}",
        "LD_PRELOAD": ":".join(preloaded),
        "RHEA_TORCH_DIR": str(cuda_torch()),
        "CUDA_VISIBLE_DEVICES": "0,1,2,3,4,5,6,7",
        "PYTHONPATH": str(cuda_torch().parent),
        "PYTORCH_KERNEL_CACHE_PATH": str(BUILD / "kernels"),
    }


class Process(contextlib.AbstractContextManager):
    """A command on the null runtime. Keywords such as capability=75 choose the device."""

    def __init__(self, folder, command, env=None, traces=True, text="", **device):
        self.logs = pathlib.Path(tempfile.mkdtemp(dir=folder))
        variables = runtime_variables(traces) | {
            "NULL_CUDA_LOG": self.logs / "events",
            **{f"NULL_CUDA_{name.upper()}": value for name, value in device.items()},
            **(env or {}),
        }
        environment = {**os.environ, **{name: str(value) for name, value in variables.items()}}
        with open(self.logs / "output", "w") as log:
            self.process = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log)
        with self.process.stdin as stdin:
            stdin.write(text.encode())

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def output(self):
        return (self.logs / "output").read_text(errors="replace")

    def counts(self):
        return read_counts(self.logs / "events")

    def planned_bytes(self):
        return float(re.findall(r"([\d.]+) GiB at most", self.output())[-1]) * GIB

    def finish(self, status=0):
        with self:
            found = self.process.wait(timeout=900)
        require(found == status, f"{self.process.args} ended with {found}:\n{self.output()}")
        return self

    def wait_for(self, pattern):
        """Returns the first match in the output."""
        deadline = time.time() + 900
        while True:
            is_over = self.process.poll() is not None or time.time() > deadline
            if match := re.search(pattern, self.output()):
                return match
            require(not is_over, f"{self.process.args} did not print {pattern!r}:\n{self.output()}")
            time.sleep(0.05)


@contextlib.contextmanager
def start_ranks(folder, command, ranks, **device):
    rendezvous = {"WORLD_SIZE": ranks, "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": reserve_port()}
    with contextlib.ExitStack() as stack:
        environments = [{"RANK": rank, "LOCAL_RANK": rank, **rendezvous} for rank in range(ranks)]
        yield [stack.enter_context(Process(folder, command, env, gpus=ranks, **device)) for env in environments]
