"""Where a comparison runs: on the CPU, on a real GPU, or on one of the two stand-ins for a GPU."""

import dataclasses
import os
import pathlib
import shutil

from program import BIN, ROOT, with_fork_server

MOCK = BIN.parent / "lib/libmock_cuda.so"


@dataclasses.dataclass(frozen=True)
class Device:
    name: str  # the value of job.device
    program: pathlib.Path = BIN / "rhea"
    variables: dict = dataclasses.field(default_factory=dict)

    def environment(self):
        return with_fork_server(os.environ | self.variables)

    def with_variables(self, **variables):
        return dataclasses.replace(self, variables=self.variables | variables)


CPU = Device("cpu")
GPU = Device("cuda")


def programs_with_nccl(folder, module):
    """Returns a copy of `rhea` whose programs load this NCCL module. They look for it in their own folder."""
    programs = pathlib.Path(folder, "build/bin")
    programs.mkdir(parents=True)
    for program in BIN.glob("rhea*"):
        shutil.copy(program, programs)
    (programs / "librhea_nccl.so").symlink_to(module)
    for name in "lib", "recipe_command.txt":
        (programs.parent / name).symlink_to(BIN.parent / name)
    for name in "configs", "recipes":
        pathlib.Path(folder, name).symlink_to(ROOT / name)
    return programs / "rhea"


def mock_device(folder):
    """Has two GPUs, unless MOCK_CUDA_GPUS says otherwise. Through TMPDIR, no other test's process can occupy them."""
    variables = {"LD_PRELOAD": str(MOCK), "RHEA_FORK_PRELOAD": str(MOCK), "TMPDIR": str(folder)}
    variables["MOCK_CUDA_GPUS"] = os.environ.get("MOCK_CUDA_GPUS", "2")
    return Device("cuda", programs_with_nccl(folder, MOCK), variables)
