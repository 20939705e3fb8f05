#!/usr/bin/env python3
"""Writes the archive of tests/e2e/versions_51d3e38b_test.py, as make_fixtures.py does for earlier releases.

RHEA_BIN=RELEASE/build/bin make_51d3e38b.py
"""

import itertools
import signal

import make_fixtures as shared
import numpy as np
from program import BIN, WORDS, signal_after_step
from versions_3d9d9048_test import predict_table
from versions_51d3e38b_test import COLUMNS, UNFINISHED, finish_run
from versions_test import lighthouse

# Rows swap their places only if all their other cells agree.
REQUESTS = [
    ["reserve a table", "book", "a, b", "2.5 kg", "K1-X", "It is all yours."],
    ["will it be wet", "rain", "b, c", "14 kg", "K2-Y", "Take a coat."],
    ["put on some music", "play", "c", "7 kg", "K3-Z", "Here it comes."],
]
STOPS = {"table": 40, "child": 3, "dpo": 3, "grpo": 3}
OWN_SHAPE = "model.dim=24 model.n_layers=1 model.n_heads=3 model.n_kv_heads=1 model.hidden_dim=40 model.rope_theta=777".split()


def requests(count, seed):
    """Yields a header and rows, with an output of every kind."""
    random = np.random.default_rng(seed)
    yield ["request", "intent", "place", "tags", "fee", "code", "reply"]
    for _ in range(count):
        verb, intent, *others = REQUESTS[random.integers(3)]
        place = "".join(random.choice(["lo", "ma", "ri", "no", "ta"], 3)).title() if random.random() < 0.7 else ""
        yield [f"{verb} {random.choice(WORDS)}" + (f" in {place}" if place else ""), intent, place, *others]


def train_parent(workspace):
    shared.write_table_base(workspace, requests(2000, seed=0), *COLUMNS)
    shared.write_csv(workspace.folder / "requests.csv", requests(160, seed=1))
    shared.write_csv(workspace.folder / "more.csv", requests(40, seed=2))
    shared.write_csv(workspace.folder / "new.csv", (row[:1] for row in requests(6, seed=3)))
    log = workspace.rhea(*UNFINISHED["table"], "job.dump_folder=parent").stderr
    assert "dataset.swap_values" in log and "no values are swapped" not in log, log


def start_unfinished_runs(workspace):
    prompts = [" ".join(pair) for pair in itertools.product(WORDS[:12], repeat=2)]
    pairs = [{"prompt": prompt, "chosen": "the fox", "rejected": f"a {prompt}"} for prompt in prompts]
    shared.write_records(workspace.folder / "pairs.jsonl", pairs)
    shared.write_records(workspace.folder / "prompts.jsonl", [{"prompt": prompt} for prompt in prompts])
    for name, arguments in UNFINISHED.items():
        command = workspace.mounted(BIN / "rhea", *arguments, f"job.dump_folder={name}")
        assert signal_after_step(command, STOPS[name], signal.SIGTERM) == 0


def train(workspace):
    shared.write_base(workspace.folder / "wide_base", workspace.folder / "texts.jsonl", dim=64)
    int8 = ["model.path=wide_base", "training.mixed_precision_param=int8", "adapter.rank=2", "result.answers=0"]
    workspace.rhea("finetune", *shared.FINETUNE, *int8, "job.dump_folder=int8")
    pretrain = [*shared.PRETRAIN, *OWN_SHAPE, "model.tie_embeddings=true"]
    workspace.rhea("pretrain", *pretrain, "job.dump_folder=own_shape")
    keys = ["group_size=2", "sync_steps=2", "num_fragments=2", "fragment_sync_delay=1", "should_quantize=true"]
    diloco = ["run", "pretrain_diloco", *pretrain, *(f"fault_tolerance.{key}" for key in keys), "job.dump_folder=diloco"]
    with lighthouse() as address:
        workspace.together([[*diloco, address, f"fault_tolerance.replica_id={number}"] for number in range(2)])
    train_parent(workspace)
    start_unfinished_runs(workspace)
    return ["int8", "own_shape", "diloco", "parent", *UNFINISHED]


def finish(workspace, run):
    if run in UNFINISHED:
        return finish_run(workspace, run, "resume", run)
    if run == "parent":
        return predict_table(workspace, run, "filled.csv")
    return shared.finish(workspace, run)


if __name__ == "__main__":
    shared.main("51d3e38b", train, finish)
