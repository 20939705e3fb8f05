"""Resuming selects and verifies one checkpoint before it reads or moves anything."""

import os
import pathlib
import shutil
import subprocess

from program import BIN, losses, require, reserve_port, rhea, small, tensors, write_texts
from tiny_base import require_error


def any_corrupt_file_falls_back(folder):
    run, copy = pathlib.Path(folder) / "run", pathlib.Path(folder) / "copy"
    rhea("pretrain", *small(folder, training__steps=4, checkpoint__interval=2))
    for file in sorted((run / "checkpoint/step-4").iterdir()):
        shutil.copytree(run, copy)
        with open(copy / file.relative_to(run), "r+b") as corrupt:
            corrupt.seek(file.stat().st_size // 2)
            corrupt.write(b"\x01" * 16)
        said = rhea("resume", copy).stderr
        require("skipping the corrupt checkpoint" in said and "after step 2" in said, f"{file.name}:\n{said}")
        require(tensors(copy / "checkpoint/step-4") == tensors(run / "checkpoint/step-4"), f"{file.name}: different weights")
        shutil.rmtree(copy)


def ranks_must_share_the_folder(folder):
    port = reserve_port()
    ranks = []
    for rank in "01":
        env = dict(os.environ, RANK=rank, LOCAL_RANK=rank, WORLD_SIZE="2", MASTER_ADDR="127.0.0.1", MASTER_PORT=str(port))
        command = [BIN / "rhea", "pretrain", *small(folder, job__dump_folder=f"{folder}/{rank}", training__steps=2)]
        command.append("parallelism.data_parallel_shard_degree=2")
        ranks.append(subprocess.Popen(command, env=env, stderr=subprocess.PIPE, text=True))
    said = "".join(rank.communicate(timeout=120)[1] for rank in ranks)
    require(all(rank.returncode != 0 for rank in ranks) and "rank 1 does not see the files of rank 0" in said, said)


def a_recipe_path_may_have_spaces(folder):
    program = pathlib.Path(folder) / "my own recipe"
    program.symlink_to(BIN / "rhea-pretrain")
    rhea("run", program, "--nproc", 2, *small(folder, training__steps=2))
    said = rhea("resume", f"{folder}/run", "training.steps=3").stderr
    require("2 ranks" in said and max(losses(f"{folder}/run")) == 3, said)


def data_may_change_twice(folder):
    rhea("pretrain", *small(folder, training__steps=2))
    for steps in (3, 4):
        write_texts(folder, seed=steps)
        rhea("resume", f"{folder}/run", f"training.steps={steps}", "checkpoint.exclude_from_loading=data")
    require(max(losses(f"{folder}/run")) == 4, "the run did not continue")


def a_config_names_its_recipe(folder):
    config = pathlib.Path(folder) / "job.toml"
    config.write_text('[job]\nrecipe = "finetune"\n')
    require_error(rhea("run", "--config", config, *small(folder)[:2], check=False), "model.path is not set")
    require_error(rhea("pretrain", "--config", config, check=False), "rhea run finetune")
    config.write_text("# [adapter] and sync_steps are only words here\n")
    rhea("run", "--config", config, *small(folder, training__steps=1))
    require('recipe = "pretrain"' in pathlib.Path(folder, "run/config.toml").read_text(), "the run does not name its recipe")
