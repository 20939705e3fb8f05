"""Ranks that share one model: a run goes on in any other layout, and what it leaves can be used like any model."""
import os
import pathlib
import shutil

import pytest
from program import LONG, as_root, fill, losses, require, rhea, small_disk, tiny

pytestmark = pytest.mark.scalable

# Ranks, copies of the model, ranks that share each.
LAYOUTS = {"one rank": (1, 1, 1), "2 copies": (2, 2, 1), "2 shards": (2, 1, 2), "3 shards": (3, 1, 3), "2 x 2": (4, 2, 2)}
SAVED, STEPS = 3, 6


def train(folder, run, layout, steps, check=True, **overrides):
    ranks, copies, shards = LAYOUTS[layout]
    common = dict(optimizer__lr=0.005, training__local_batch_size=1, training__global_batch_size=12, lr_scheduler__total_steps=STEPS, checkpoint__enable="true",
                  checkpoint__interval=SAVED, parallelism__data_parallel_replicate_degree=copies, parallelism__data_parallel_shard_degree=shards)
    return rhea("run", "pretrain", "--nproc", ranks, *tiny(folder, **{**common, "training__steps": steps, **overrides}, job__dump_folder=run),
                env={"OMP_NUM_THREADS": "1"}, check=check)


def require_close(found, wanted, what, tolerance=1e-5):
    require(found.keys() == wanted.keys(), f"{what}: steps {sorted(found)} instead of {sorted(wanted)}")
    for step in wanted:
        (loss, norm, _), (wanted_loss, wanted_norm, _) = found[step], wanted[step]
        require(abs(loss / wanted_loss - 1) <= tolerance and abs(norm / wanted_norm - 1) <= 10 * tolerance,
                f"{what}, step {step}: {found[step]} instead of {wanted[step]}")


def any_layout_goes_on_in_any_other(folder):
    train(folder, f"{folder}/whole", "one rank", STEPS)
    whole = losses(f"{folder}/whole")
    names = list(LAYOUTS)
    for number, first in enumerate(names):
        begun = f"{folder}/{first}"
        train(folder, begun, first, SAVED)
        for second in names if LONG else [names[number - 1]]:  # a cycle: each layout writes once and reads once
            run = f"{begun}, then {second}"
            shutil.copytree(begun, run)
            train(folder, run, second, STEPS)
            require_close(losses(run), whole, f"{first}, then {second}")


def all_precisions_and_options_train(folder):
    """Two shards reach the losses and gradient norms of one rank: the microbatches are the same, so 16-bit rounding is too."""
    for number, overrides in enumerate((
            dict(training__mixed_precision_param="bfloat16", training__accumulate_unsharded="true"),
            dict(training__mixed_precision_param="float16", optimizer__name="SGD", optimizer__momentum=0.9),
            dict(model__name="gpt2", activation_checkpoint__mode="full", parallelism__fsdp_reshard_after_forward="never"),
            dict(dataset__packing="best_fit", validation__enable="true", validation__freq=2, validation__share=0.2, validation__local_batch_size=1,
                 training__norm_type="inf", optimizer__skip_loss_zscore=9, checkpoint__async_mode="disabled"))):
        run = f"{folder}/options-{number}"
        said = train(folder, run, "2 shards", 4, metrics__final_sample_tokens=5, **overrides)
        train(folder, f"{run}-alone", "one rank", 4, **overrides)
        # A master weight that differs in its last bit may round to a different 16-bit value.
        tolerance = 5e-4 if "training__mixed_precision_param" in overrides else 1e-5
        require_close(losses(run), losses(f"{run}-alone"), overrides, tolerance)
        require(len(losses(run)) == 4, f"{overrides}: steps {sorted(losses(run))}\n{said.stderr}")
        require("a sample of what the model writes" in said.stdout, f"{overrides}: no sample\n{said.stdout}")


def the_model_can_be_used_like_any_other(folder):
    for layout in ("one rank", "2 shards"):
        train(folder, f"{folder}/{layout}", layout, STEPS, training__mixed_precision_param="float32")
    texts = [rhea("generate", f"{folder}/{layout}", "the quick", "generate.temperature=0", "generate.max_new_tokens=20").stdout
             for layout in ("one rank", "2 shards")]
    require(texts[0] == texts[1] and len(texts[0]) > 20, f"the models write different texts: {texts}")
    exported = f"{folder}/exported"
    rhea("export", f"{folder}/2 shards", exported)
    require(os.path.exists(f"{exported}/config.json"), f"nothing was exported: {os.listdir(exported)}")


def each_rank_writes_its_part(folder):
    train(folder, f"{folder}/run", "3 shards", SAVED, model__flavor="debugmodel_2l")
    sizes = {path.name: path.stat().st_size for path in pathlib.Path(f"{folder}/run/checkpoint/step-{SAVED}").glob("model-*")}
    require(len(sizes) == 3 and max(sizes.values()) < 1.1 * min(sizes.values()), f"unequal parts: {sizes}")


@as_root
def a_full_disk_costs_a_checkpoint(folder):
    """Whichever rank's part does not fit: training goes on, no half checkpoint is left, and the run resumes on other ranks."""
    with small_disk(folder, "10m") as disk:
        run = disk / "run"
        train(folder, run, "3 shards", STEPS)
        saved = sorted(os.listdir(run / "checkpoint"))
        fill(disk, leave=1 << 16)
        said = train(folder, run, "3 shards", 30, check=False, checkpoint__keep_latest_k=0, lr_scheduler__total_steps=30, checkpoint__interval=20)
        require(said.returncode == 1 and "Training continues; Rhea will try to save again" in said.stderr and "disk is full" in said.stderr, said.stderr)
        require(max(losses(run)) == 30, f"it ended after step {max(losses(run))}")
        require(sorted(os.listdir(run / "checkpoint")) == [*saved, f"step-{STEPS}.keep"], f"left behind: {os.listdir(run / 'checkpoint')}")
        os.unlink(disk / "filler")
        said = train(folder, run, "2 shards", STEPS + 2).stderr
        require(f"after step {STEPS}" in said, said)
