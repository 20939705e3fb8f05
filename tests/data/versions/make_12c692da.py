#!/usr/bin/env python3
"""Writes the archive of tests/e2e/versions_12c692da_test.py, as make_fixtures.py does for earlier releases.

RHEA_BIN=RELEASE/build/bin make_12c692da.py

That folder also needs the programs flow_runner and own_head_runner, built against the release.
"""

import contextlib
import json
import os
import pathlib
import shutil
import sys

import make_fixtures as shared
import numpy as np
import tiny_vision
import versions_12c692da_test as test
from flow_setup import write_images
from make_dbd1301c import PROMPTS, chat, stop_after
from program import WORDS, logged_step
from safetensors.numpy import load_file, save_file
from tiny_base import read_lines
from versions_3d9d9048_test import read_json
from versions_dbd1301c_test import ask_teacher
from versions_test import Workspace, lighthouse

# 90 images are trained on, so an epoch has 12 steps, of which the last is short.
STEPS_PER_EPOCH = 12
FLOW = """flow.data=images flow.heads=1 flow.double_blocks=0 flow.single_blocks=1 flow.samples_per_class=0 dataset.epochs=4
    dataset.cache_folder=cache training.global_batch_size=8 training.local_batch_size=2 training.mixed_precision_param=float32
    validation.share=0.1 validation.freq=7 validation.local_batch_size=4 metrics.log_freq=1 lr_scheduler.warmup_steps=2""".split()
NULL_REWARDS = """import json, sys
for line in sys.stdin:
    print(json.dumps({"reward": None}), flush=True)
"""
# Each stored format, as a pattern of files and a text that one of them holds.
FORMATS = [
    ("classifier/table_schema.json", "rows_in_template"),
    ("states/states-*/*.safetensors", ""),
    *((f"{run}/config.toml", "reader_version = 6") for run in test.PICTURES),
    *((f"{run}/run_spec.json", "picture_columns") for run in test.PICTURES),
    *((f"{run}/adapter/*.json", "rhea_image_tokens") for run in test.PICTURES),
    ("user_cache/rhea/pictures/index/*", ""),
    ("qwen/**/.picture_root", ""),
    ("replay/checkpoint/*/replay_weight.txt", "3"),
    *((f"{run}/best/*/validation_loss.txt", "") for run in test.INDEXED),
    *((f"{run}/checkpoint/*/validation_measure.txt", "") for run in test.INDEXED),
    ("head/recipe_parameters.safetensors", "score.weight"),
    ("head/checkpoint/*/identity.json", "identity.columns"),
    ("turns/outcome.jsonl", "verdict"),
    ("turns/eval/comparison.json", ""),
    ("turns/eval/results.json", "summary"),
    ("turns/config.toml", "reader_version = 5"),
    ("turns/run_spec.json", '"scores_every_response": true'),
    ("continued/eval/earlier_data.txt", ""),
    ("bundled/run_spec.json", "smollm2_135m_lora"),
    ("unrewarded/checkpoint/*/first_steps_without_signal.txt", "4"),
    ("finished.jsonl.unfinished/.outputs", ""),
    ("killed.jsonl.unfinished/*.incomplete", ""),
    ("replies/claims-on-*/*", ""),
    ("user_cache/rhea/replies/*.jsonl", "Re: first"),
]


def brief(name: str, data: str, *settings: str) -> list[str]:
    return [*test.BRIEF, "model.path=base", f"dataset.path={data}", f"job.dump_folder={name}", *settings]


def stop_indexed_runs(workspace: Workspace) -> None:
    """SGD has no state, which halves the size of the second run."""
    write_images(workspace.folder / "images")
    sharded = ["--nproc=2", "parallelism.data_parallel_shard_degree=2", "optimizer.name=SGD", "optimizer.lr=0.1"]
    for name, settings in zip(test.INDEXED, ([], sharded), strict=True):
        stop_after(workspace, STEPS_PER_EPOCH + 3, "run", "cache/flow", *FLOW, *settings, f"job.dump_folder={name}")
        assert logged_step(workspace.folder / name) < 20, "the run stopped too late; try again"


def fit_classifier(workspace: Workspace) -> None:
    rows = [[f"{WORDS[i % 3]} {WORDS[i % 3]} {text}", ["cat", "dog", "owl"][i % 3]] for i, text in enumerate(PROMPTS)]
    shared.write_csv(workspace.folder / "labels.csv", [["text", "label"], *rows])
    shared.write_csv(workspace.folder / "new_labels.csv", [["text"], *([f"{word} {word} a dog"] for word in WORDS[:6])])
    workspace.rhea(*test.CLASSIFY, "job.dump_folder=classifier")


def write_vision_base(folder: pathlib.Path, family: str) -> None:
    """Rounds the weights, so that they compress well."""
    path = tiny_vision.make_vision_base(folder, family, dim=16) / "model.safetensors"
    save_file({name: np.round(weight * 8) / 8 for name, weight in load_file(path).items()}, path, {"format": "pt"})


def train_on_pictures(workspace: Workspace) -> None:
    with contextlib.chdir(workspace.folder):
        for family in test.PICTURES:
            write_vision_base(pathlib.Path(f"{family}_base"), family)
        rows = tiny_vision.color_rows(range(12))
        tiny_vision.write_rows("pictures.csv", rows)
        tiny_vision.write_rows("new_pictures.csv", rows[:4])
        os.utime("pictures.csv", (0, 0))  # as in the archive
    own = [*tiny_vision.COLUMNS, "dataset.cache_folder=tokens", "training.seq_len=256", "training.global_batch_size=1"]
    workspace.rhea("finetune", *brief("smolvlm", "pictures.csv", "model.path=smolvlm_base", "model.image_tokens=20", *own))
    keys = dict(setting.split("=") for setting in [*test.BRIEF, *own, "model.image_tokens=16", "training.steps=2"])
    workspace.run(sys.executable, "-c", f"import rhea_llm; rhea_llm.finetune('qwen_base', {rows}, 'qwen', **{keys})")
    for path in workspace.folder.glob("qwen/data/*.jsonl"):
        os.utime(path, (0, 0))  # the resume caches its tokens under the archive's date
    workspace.rhea("resume", "qwen", "training.steps=4")


def train_on_chats(workspace: Workspace) -> None:
    turns = [{"messages": chat(text, f"a {text}", "and", f"{text} dog")} for text in PROMPTS]
    media = {"messages": chat("<image>", "a fox"), "images": ["fox.png"]}  # reader 5 skips it
    shared.write_records(workspace.folder / "turns.jsonl", [*turns[:9], media, *turns[9:]])
    workspace.rhea("finetune", *brief("turns", "turns.jsonl"))
    workspace.rhea("finetune", *brief("continued", "turns.jsonl", "training.steps=2"))
    workspace.rhea("resume", "continued", "dataset.path=chats.jsonl", "checkpoint.exclude_from_loading=data", "training.steps=4")
    workspace.rhea(*test.BUNDLED)
    workspace.rhea("finetune", *brief("replay", "turns.jsonl", "model.path=long_base", "adapter.replay=3"))
    labelled = [{"prompt": text, "completion": "fox", "label": i % 2} for i, text in enumerate(PROMPTS)]
    shared.write_records(workspace.folder / "labelled.jsonl", labelled)
    workspace.rhea("run", "cache/own_head", *brief("head", "labelled.jsonl", "dataset.columns=label"))


def post_train(workspace: Workspace) -> None:
    pairs = [{"prompt": text, "chosen": "the fox", "rejected": f"a {text}"} for text in PROMPTS]
    shared.write_records(workspace.folder / "pairs.jsonl", pairs)
    shared.write_records(workspace.folder / "prompts.jsonl", [{"prompt": text} for text in PROMPTS])
    shared.write_base(workspace.folder / "teacher", workspace.folder / "texts.jsonl", seed=1)
    sampling = ["grpo.group_size=4", "grpo.max_new_tokens=4", "training.global_batch_size=2"]
    own = {
        "dpo": ["pairs.jsonl"],
        "distill": ["chats.jsonl", "distill.teacher=teacher"],
        "grpo": ["prompts.jsonl", *sampling, "grpo.rewards=regex", "grpo.regex=^[^o]*$", "grpo.beta=0.1"],
    }
    for name in test.REPLICAS:
        with lighthouse() as address:
            job = ["run", f"{name}_fault_tolerant", *brief(name, *own[name]), address, "fault_tolerance.group_size=2"]
            job += ["training.seq_len=64", "training.local_batch_size=1", "training.global_batch_size=2"]
            workspace.together(
                [[*job, f"fault_tolerance.replica_id={i}", f"job.dump_folder={name}/replica-{i}"] for i in range(2)]
            )
    (workspace.folder / "null_rewards.py").write_text(NULL_REWARDS)
    program = ["grpo.rewards=program", "grpo.reward_command=python3 null_rewards.py", "validation.enable=false"]
    settings = brief("unrewarded", "prompts.jsonl", *sampling, *program)
    workspace.rhea("grpo", *(each for each in settings if not each.startswith(("eval.", "validation.share"))))


def ask_hosted_model(workspace: Workspace) -> None:
    for name, texts in {"asked": ["first", "second", "empty"], "many": ["first", "empty", *PROMPTS, "late", "last"]}.items():
        path = workspace.folder / f"{name}.jsonl"
        shared.write_records(path, [{"messages": chat(text, f"Re: {text}")} for text in texts])
        os.utime(path, (0, 0))  # as in the archive
    for name, arguments in test.FAILING.items():
        ask_teacher(workspace, "interrupt" if name == "killed" else "finish", *arguments)
    test.ask_from_python(workspace)


def train(workspace: Workspace) -> list[str]:
    test.install_own_recipes(workspace)
    config = shutil.copytree(workspace.folder / "base", workspace.folder / "long_base") / "config.json"
    config.write_text(json.dumps(read_json(config) | {"max_position_embeddings": 2048}))
    for write in stop_indexed_runs, fit_classifier, train_on_chats, post_train, ask_hosted_model, train_on_pictures:
        write(workspace)
    for pattern, text in FORMATS:
        assert any(text.encode() in path.read_bytes() for path in workspace.folder.glob(pattern)), f"no {pattern} with {text!r}"
    others = ["classifier", "turns", "continued", "bundled", "replay", "head", "unrewarded", "finished", "killed"]
    return [*test.INDEXED, *test.PICTURES, *test.REPLICAS, *others]


def finish(workspace: Workspace, run: str) -> object:
    if run in test.INDEXED:
        return test.finish_indexed(workspace, run)
    if run in test.PICTURES:
        found = {"adapter": test.evaluated_adapter(workspace, run), "evaluation": test.evaluated(workspace, run)}
        return found | {"losses": workspace.resume(run)}
    if run in test.FAILING:
        asked = ask_teacher(workspace, "finish", *test.FAILING[run])
        return {"asked": asked, "rows": read_lines(workspace.folder / f"{run}.jsonl")}
    if run == "classifier":
        return test.predicted(workspace, run, "new_labels.csv")
    if run == "turns":
        found = {"python": test.opened_in_python(workspace, run), "evaluation": test.evaluated(workspace, run)}
        return found | {"losses": workspace.resume(run)}
    if run == "continued":
        return test.evaluated(workspace, run)
    if run == "unrewarded":
        assert test.fail_to_resume(workspace, run, "training.steps=20").returncode == 2
        return logged_step(workspace.folder / run)
    return shared.finish(workspace, run)


if __name__ == "__main__":
    os.environ.update(test.ENVIRONMENT, OMP_NUM_THREADS="1")
    shared.main("12c692da", train, finish)
