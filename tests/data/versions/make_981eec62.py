#!/usr/bin/env python3
"""Writes the archive of tests/e2e/versions_981eec62_test.py, as make_fixtures.py does for earlier releases.

RHEA_BIN=RELEASE/build/bin make_981eec62.py

That folder also needs the program example_embedding.
"""

import contextlib
import json
import os
import pathlib
import shutil

import make_fixtures as shared
import numpy as np
import tiny_base
import tiny_vision
import versions_981eec62_test as test
from embedding_setup import write_pairs
from make_12c692da import fit_classifier, write_vision_base
from make_12c692da_experts import write_mixtral
from make_51d3e38b import requests
from make_dbd1301c import PROMPTS, chat, stop_after
from program import BIN, logged_step
from record_files import assistant, user
from round_trip_test import LEARN, TEMPLATE, TOOLS, call
from safetensors.numpy import load_file, save_file
from versions_12c692da_test import BRIEF, evaluated, predicted
from versions_3d9d9048_test import read_json
from versions_51d3e38b_test import COLUMNS
from versions_dbd1301c_test import ask_teacher
from versions_test import Workspace, lighthouse

# What makes recipes/finetune.cpp a recipe of one's own: a header, an objective for validation, and a parameter frozen late.
OWN_EDITS = {
    "#include <rhea/recipe.h>\n": '#include <rhea/recipe.h>\n\n#include "scale.h"\n',
    "  // The evaluator scores": """  const Objective objective{.evaluate = [](Model& trained, const Microbatch& batch) {
    return ObjectiveSums{.loss = kScale * cross_entropy(trained, batch)};
  }};
  run.context().objective = objective;
  // The evaluator scores""",
    "microbatches, cross_entropy);": "microbatches, objective);",
    "    evaluate_if_due(": """    if (run.progress().step == 2) {
      model->parameters().back().kept().set_requires_grad(false);
    }
    evaluate_if_due(""",
}
# Each stored format, as a pattern of files and a text that one of them holds.
FORMATS = [
    *(("own/" + name, "kScale") for name in ("recipe_files.txt", "recipe_files-until-step-*.txt", "recipe-*/**/scale.h")),
    ("own/checkpoint/*/index.json", "requires_grad"),
    ("own/eval/history.jsonl", "validation_objective"),
    *(("chats/run_spec.json", name) for name in ("decides_answers", "answer_kind", "main_metric", "replays_alternately")),
    *(("chats/adapter/rhea.json", name) for name in ("decides_answers", "answer_kind", "main_metric")),
    ("chats/eval/own/results.json", ""),
    ("reader_2/config.toml", "reader_version = 2"),
    ("pictures/config.toml", "reader_version = 7"),
    ("unchecked/adapter/rhea.json", "disabled_rules"),
    ("classifier/eval/held_out.json", ""),
    ("classifier/eval/trained_examples.xxh64", ""),
    ("table/adapter/rhea.json", "calibration"),
    ("mixture/adapter/rhea.json", "q4_0+experts"),
    *((f"mixture/{name}", "exp") for name in ("adapter.gguf", "adapter/*.safetensors", "checkpoint/*/model-*")),
    ("deepseek/checkpoint/*/index.json", "wkv_b"),
    ("deepseek/checkpoint/*/index.json", "bias"),
    ("gpt_oss/checkpoint/*/index.json", "experts"),
    ("embedding/recipe_parameters.safetensors", "projection"),
    ("replicas/replica-0/checkpoint/*/index.json", "rank1"),
    ("flow.safetensors", ""),
    ("drafts.csv", "prediction_reasoning"),
    ("drafts.csv", "tools"),
    ("killed.jsonl.unfinished/*", ""),
]


def brief(name: str, data: str, *settings: str) -> list[str]:
    return [*BRIEF, "model.path=base", f"dataset.path={data}", f"job.dump_folder={name}", *settings]


def train_on_chats(workspace: Workspace) -> None:
    shared.write_records(workspace.folder / "turns.jsonl", [{"messages": chat(text, f"a {text}")} for text in PROMPTS])
    workspace.rhea("finetune", *brief("chats", "turns.jsonl", "model.path=long_base", "adapter.replay=0.5"))
    workspace.rhea("eval", "chats", "eval.output=chats/eval", "eval.max_examples=3", "eval.dtype=float32")
    workspace.rhea("finetune", *brief("full", "turns.jsonl", "adapter.kind=none"))
    workspace.rhea("finetune", *brief("reader_2", "turns.jsonl", "dataset.reader_version=2"))
    workspace.rhea("finetune", *brief("unchecked", "turns.jsonl", "dataset.disabled_rules=body_check"))
    stop_after(workspace, 3, "finetune", *brief("stopped", "turns.jsonl", "training.steps=60", "lr_scheduler.total_steps=60"))
    assert logged_step(workspace.folder / "stopped") < 50, "the run stopped too late; try again"


def train_on_table(workspace: Workspace) -> None:
    shared.write_table_base(workspace, requests(2000, seed=0), *COLUMNS)
    shared.write_csv(workspace.folder / "requests.csv", requests(160, seed=1))
    shared.write_csv(workspace.folder / "new.csv", (row[:1] for row in requests(12, seed=3)))
    own = ["model.path=table_base", *COLUMNS, "validation.share=0.4", "optimizer.lr=0.001"]
    workspace.rhea("finetune", *(each for each in brief("table", "requests.csv", *own) if "max_new_tokens" not in each))


def train_on_pictures(workspace: Workspace) -> None:
    with contextlib.chdir(workspace.folder):
        write_vision_base(pathlib.Path("smolvlm_base"), "smolvlm")
        tiny_vision.write_rows("pictures.csv", tiny_vision.color_rows(range(12)))
    own = [*tiny_vision.COLUMNS, "training.seq_len=256", "training.global_batch_size=1", "model.image_tokens=20"]
    workspace.rhea("finetune", *brief("pictures", "pictures.csv", "model.path=smolvlm_base", *own))


def post_train(workspace: Workspace) -> None:
    pairs = [{"prompt": text, "chosen": "the fox", "rejected": f"a {text}"} for text in PROMPTS]
    shared.write_records(workspace.folder / "pairs.jsonl", pairs)
    shared.write_records(workspace.folder / "prompts.jsonl", [{"prompt": text} for text in PROMPTS])
    workspace.rhea("dpo", *brief("dpo", "pairs.jsonl"))
    sampling = ["grpo.group_size=4", "grpo.max_new_tokens=4", "training.global_batch_size=2"]
    workspace.rhea("grpo", *brief("grpo", "prompts.jsonl", *sampling, "grpo.rewards=regex", "grpo.regex=^[^o]*$"))


def write_gpt_oss(folder: pathlib.Path, texts: pathlib.Path) -> None:
    dim, experts = 32, 2
    shared.write_base(folder, texts, dim=dim)
    weights = {name: weight for name, weight in load_file(folder / "model.safetensors").items() if ".mlp." not in name}
    shapes = {"self_attn.sinks": (2,), "mlp.router.weight": (experts, dim), "mlp.router.bias": (experts,)}
    shapes |= {f"self_attn.{name}_proj.bias": (dim,) for name in "qkvo"}
    for name, width in ("gate_up", 2 * dim), ("down", dim):
        shapes |= {f"mlp.experts.{name}_proj": (experts, dim, width), f"mlp.experts.{name}_proj_bias": (experts, width)}
    random = np.random.default_rng(1)
    weights |= {f"model.layers.0.{name}": random.normal(0, 0.3, shape).astype(np.float32) for name, shape in shapes.items()}
    save_file(weights, folder / "model.safetensors")
    sizes = {"num_local_experts": experts, "num_experts_per_tok": 2, "num_key_value_heads": 2, "head_dim": dim // 2}
    (folder / "config.json").write_text(json.dumps(read_json(folder / "config.json") | sizes | {"model_type": "gpt_oss"}))


def train_mixtures(workspace: Workspace) -> None:
    write_mixtral(workspace.folder / "mixtral", workspace.folder / "texts.jsonl")
    quantized = ["model.quantize=q4_0", "adapter.expert_rank=1"]
    workspace.rhea("finetune", *brief("mixture", "turns.jsonl", "model.path=mixtral", *quantized))
    write_gpt_oss(workspace.folder / "gpt_oss_base", workspace.folder / "texts.jsonl")
    full = ["model.path=gpt_oss_base", "adapter.kind=none", "optimizer.name=SGD", "validation.enable=false"]
    workspace.rhea("finetune", *shared.FINETUNE, *full, "result.answers=0", "job.dump_folder=gpt_oss")


def pretrain(workspace: Workspace) -> None:
    """SGD has no state, which keeps the runs small."""
    tiny = [*shared.PRETRAIN, "model.flavor=debugmodel_tiny", "tokenizer.path=base", "optimizer.name=SGD"]
    workspace.rhea("pretrain", *tiny, "model.name=deepseek_v3", "job.dump_folder=deepseek")
    workspace.rhea("pretrain", *tiny, "dataset.streaming=true", "job.dump_folder=stream")


def train_sharded(workspace: Workspace) -> None:
    sharded = ["--nproc=2", "parallelism.data_parallel_shard_degree=2", "adapter.kind=none", "training.seq_len=64"]
    sharded += ["training.local_batch_size=1"]
    workspace.rhea("finetune", *brief("shards", "turns.jsonl", *sharded))
    with lighthouse() as address:
        job = ["run", "finetune_fault_tolerant", *brief("replicas", "turns.jsonl", *sharded), address]
        job += ["fault_tolerance.group_size=2", "training.global_batch_size=4"]
        workspace.together([[*job, f"fault_tolerance.replica_id={i}", f"job.dump_folder=replicas/replica-{i}"] for i in range(2)])


def train_own_recipe(workspace: Workspace) -> None:
    source = (BIN.parents[1] / "recipes/finetune.cpp").read_text()
    for old, new in OWN_EDITS.items():
        assert old in source
        source = source.replace(old, new)
    project = workspace.folder / "project"
    project.mkdir()
    (project / "own.cpp").write_text(source)
    (project / "scale.h").write_text("inline constexpr double kScale = 2;\n")
    workspace.rhea("run", "project/own.cpp", *brief("own", "turns.jsonl", "eval.freq=1", "training.steps=2"))
    (project / "scale.h").write_text("inline constexpr double kScale = 2.0;\n")
    workspace.rhea("resume", "own", "training.steps=3")
    shutil.rmtree(project)
    workspace.rhea("resume", "own", "training.steps=4")


def train_on_indexed_examples(workspace: Workspace) -> None:
    write_pairs(workspace.folder / "queries.jsonl", [(text, f"a {text}") for text in PROMPTS])
    workspace.rhea("run", "cache/embedding", *test.EMBEDDING)
    earlier = Workspace(workspace.folder / "cache/earlier")
    earlier.extract("12c692da/runs.tar.xz")
    workspace.rhea("export", "cache/earlier/flow/checkpoint/" + test.flow_checkpoint(earlier), "flow.safetensors", "--type=BF16")


def predict(workspace: Workspace) -> None:
    cache = workspace.folder / "cache"
    tiny_base.make_base(cache / "thinker", dim=64)
    (cache / "t.jinja").write_text(TEMPLATE)
    responses = [{"content": "One."}, {"tool_calls": [call(k=1)]}]
    turns = [[user(f"{i}?"), assistant("") | each | {"reasoning_content": "Hm."}] for i, each in enumerate(responses)]
    shared.write_records(cache / "tools.jsonl", [{"messages": messages, "tools": TOOLS} for messages in turns])
    (workspace.folder / "t.jinja").write_text(TEMPLATE)
    workspace.rhea("finetune", "cache/thinker", "cache/tools.jsonl", *test.DRAFTS, *LEARN, "job.dump_folder=cache/teacher")
    (cache / "q.txt").write_text("0?\n1?\n")
    workspace.rhea("predict", "cache/teacher", "dataset.path=cache/q.txt", "--output", "drafts.csv")

    texts = ["first", "empty", *PROMPTS, "late", "last"]
    shared.write_records(workspace.folder / "many.jsonl", [{"messages": chat(text, f"Re: {text}")} for text in texts])
    os.utime(workspace.folder / "many.jsonl", (0, 0))  # as in the archive
    ask_teacher(workspace, "interrupt", *test.KILLED)


def train(workspace: Workspace) -> list[str]:
    test.install_own_recipe(workspace)
    config = shutil.copytree(workspace.folder / "base", workspace.folder / "long_base") / "config.json"
    config.write_text(json.dumps(read_json(config) | {"max_position_embeddings": 2048}))
    writers = [train_on_chats, train_on_table, fit_classifier, train_on_pictures, post_train, train_mixtures, pretrain]
    for write in [*writers, train_sharded, train_on_indexed_examples, predict, train_own_recipe]:
        write(workspace)
    shutil.rmtree(workspace.folder / "states")
    missing = [each for each in FORMATS if not any(each[1].encode() in p.read_bytes() for p in workspace.folder.glob(each[0]))]
    assert not missing, missing
    return [*test.RESUMED, *test.PREDICTING, "stopped", "embedding", "drafts", "killed"]


def finish(workspace: Workspace, run: str) -> object:
    if run in test.PREDICTING:
        return predicted(workspace, run, test.PREDICTING[run])
    if run == "stopped":
        return test.finish_stopped(workspace)
    if run == "embedding":
        return workspace.resume(run)
    if run == "drafts":
        return test.tokens_of_drafts(workspace)
    if run == "killed":
        return ask_teacher(workspace, "finish", *test.KILLED)
    scores = {"evaluation": evaluated(workspace, run)} if run in test.SCORED else {}
    return scores | shared.finish(workspace, run)


if __name__ == "__main__":
    os.environ.update(test.ENVIRONMENT, OMP_NUM_THREADS="1")
    shared.main("981eec62", train, finish)
