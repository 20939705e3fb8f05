"""Where a comparison runs: on the CPU, on a real GPU, or on one of the two stand-ins for a GPU."""

import dataclasses
import os
import pathlib
import shutil

from program import BIN, ROOT, with_fork_server

MOCK = BIN.parent / "lib/libmock_cuda.so"

# The user's variables that would change a comparison. NVIDIA's containers round fp32 matmuls to TF32.
UNWANTED = {"TORCH_ALLOW_TF32_CUBLAS_OVERRIDE", "RHEA_API_KEY", "RHEA_SERVE_API_KEY", "LOG_RANK", "SLURM_STEP_NUM_TASKS"}
UNWANTED |= {"RANK", "LOCAL_RANK", "WORLD_SIZE", "LOCAL_WORLD_SIZE", "MASTER_ADDR", "MASTER_PORT"}


@dataclasses.dataclass(frozen=True)
class Device:
    name: str  # the value of job.device
    program: pathlib.Path = BIN / "rhea"
    variables: dict = dataclasses.field(default_factory=dict)

    def environment(self):
        inherited = {name: value for name, value in os.environ.items() if name not in UNWANTED}
        return with_fork_server(inherited | {"NVIDIA_TF32_OVERRIDE": "0"} | self.variables)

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
