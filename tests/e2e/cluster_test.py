"""Interactive Slurm shells, and file systems without flock()."""
import fcntl
import os
import pathlib
import subprocess
import termios

import pytest
from program import BIN, losses, require, rhea, tiny


@pytest.fixture
def no_flock():
    return str(BIN.parent / "lib/libno_flock.so")


def an_interactive_slurm_shell_is_one_rank(folder):
    """A nested srun inherits the same variables but has no terminal: its tasks must not train separately."""
    command = [BIN / "rhea", "run", "pretrain", *tiny(folder, training__steps=2)]
    slurm = {"SLURM_STEP_NUM_TASKS": "4", "SLURM_PROCID": "0", "SLURM_PTY_PORT": "1"}
    options = dict(env=os.environ | slurm, capture_output=True, text=True, start_new_session=True, timeout=120)
    nested = subprocess.run(command, **options)
    require(nested.returncode == 2 and "SLURM_STEP_NUM_TASKS=4 needs MASTER_ADDR" in nested.stderr, nested.stderr)
    require("WORLD_SIZE=1" in nested.stderr, nested.stderr)
    shell = subprocess.run(command, stdin=os.openpty()[1], preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0), **options)
    require(shell.returncode == 0 and len(losses(f"{folder}/run")) == 2, shell.stderr)


def ranks_share_a_token_cache_without_flock(folder, no_flock):
    environment = {"LD_PRELOAD": no_flock, "RES_OPTIONS": "attempts:0"}  # and no DNS queries from c10d
    result = rhea("run", "pretrain", "--nproc", 2, *tiny(folder, training__steps=2), env=environment)
    require(len(losses(f"{folder}/run")) == 2 and "cannot lock" not in result.stderr, result.stderr)
    require(not list(pathlib.Path(folder).rglob("*.lease")), "a lease was not released")
