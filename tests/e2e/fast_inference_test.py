"""int16 inference on a model that is wide enough to get it by default, and the size of the KV cache."""

import json
import os
import pathlib
import shutil
import subprocess

import numpy as np
import pytest
from program import BIN, rhea
from safetensors.numpy import load_file, save_file
from server import edit_json, serve
from table_paths import check_every_path
from ticket_runs import COLUMNS, read_json, train, write_tickets
from tiny_base import DIM, exported, make_base, read_lines, same_weights

AUTO = "training.mixed_precision_param=auto"
SCORED = [*COLUMNS, "validation.path=test.csv"]


@pytest.fixture
def wide(tmp_path, monkeypatch):
    cpu = pathlib.Path("/proc/cpuinfo").read_text()
    if "avx2" not in cpu or "AuthenticAMD\ncpu family\t: 23\n" in cpu:  # before Zen 3, int16 is no faster
        pytest.skip("this CPU infers in fp32")
    monkeypatch.chdir(tmp_path)
    make_base("base", dim=256)
    write_tickets("train.csv", range(30))
    write_tickets("test.csv", range(100, 112))
    return tmp_path


def reference_logprobs(folder):
    return [example["outputs"][-1]["logprob"] for example in read_lines(f"{folder}/examples.jsonl")]


def evaluate(model, output, *settings):
    rhea("eval", model, "dataset.path=test.csv", f"eval.output={output}", *settings)
    return reference_logprobs(output)


def as_gathered_in_bfloat16(model):
    """FSDP gathers the layers' matrices in the precision of training, while the run saves their fp32 shards."""
    path = pathlib.Path(shutil.copytree(model, "gathered"), "model.safetensors")
    weights = load_file(path)
    for name in [name for name in weights if name.endswith("proj.weight")]:
        bits = weights[name].view(np.uint32)
        noise = bits.copy()  # stochastically, by the hash "triple32" of each value
        for shift, factor in (17, 0xED5AD4BB), (11, 0xAC4C1B51), (15, 0x31848BAB), (14, 1):
            noise = (noise ^ noise >> shift) * np.uint32(factor)
        weights[name] = ((bits + (noise & 0xFFFF)) & 0xFFFF0000).view(np.float32)
    save_file(weights, path)
    return path.parent


@pytest.mark.parametrize(
    "settings",
    [
        "",
        "training.mixed_precision_param=float32",
        "training.mixed_precision_param=bfloat16 adapter.kind=dora",
        "adapter.kind=none --nproc=2 parallelism.data_parallel_shard_degree=2",
        "adapter.dropout=0.1 model.quantize=q8_0",
        "--nproc=2 parallelism.tensor_parallel_degree=2",
    ],
)
def test_a_run_is_used_as_it_was_scored(wide, settings):
    log = train("run", "base", "train.csv", AUTO, *SCORED, *settings.split()).stderr
    scored = reference_logprobs("run/eval")
    model = as_gathered_in_bfloat16("run/model") if "shard_degree" in settings and "precision: bfloat16" in log else "run"
    assert evaluate(model, "alone", "eval.batch_size=1") == scored
    exact = evaluate(model, "exact", "eval.dtype=float32")
    assert exact != scored
    assert exact == pytest.approx(scored, rel=2e-3)
    if not settings:
        check_every_path("run", "test.csv", wide, "paths")
        assert "int16" in rhea("predict", "run/adapter", "dataset.path=test.csv", "--output", "again.csv", "--verbose").stderr


def test_a_recipe_with_its_own_metric_is_scored_in_int16(wide):
    make_base("teacher", seed=1, dim=256)
    train(
        "run",
        "base",
        "train.csv",
        "training.mixed_precision_param=bfloat16",
        "distill.teacher=teacher",
        *SCORED,
        recipe="distill",
    )
    assert evaluate("run", "again") == reference_logprobs("run/eval")


def test_a_row_that_a_stop_string_ends_is_cut_off(wide):
    train("run", "base", "train.csv", "dataset.inputs=body", "dataset.outputs=team,subject")
    with serve("run") as server:
        reply = server.call("/v1/chat/completions", {"messages": [{"role": "user", "content": "No. 3 parcel"}], "stop": [":"]})
    row = reply["choices"][0]["row"]
    assert row["cut_off"]
    assert row["confidence"] == 0


def test_a_base_model_is_scored_and_served_in_int16(wide):
    default = evaluate("base", "default", *COLUMNS)
    assert (
        default
        == evaluate("base", "int", *COLUMNS, "eval.dtype=int16")
        != evaluate("base", "exact", *COLUMNS, "eval.dtype=float32")
    )
    with serve("base") as server:
        assert "the precision is int16" in server.log.read_text()


def test_rollouts_do_not_depend_on_threads_or_a_resume(wide):
    prompts = [json.dumps({"prompt": f"Say {i}", "completion": "a"}) for i in range(8)]
    pathlib.Path("prompts.jsonl").write_text("\n".join(prompts))
    settings = [AUTO, "grpo.rewards=regex", "grpo.regex=[a-m]", "grpo.max_new_tokens=12", "grpo.temperature=4"]
    settings += ["training.global_batch_size=2", "validation.enable=false", "lr_scheduler.total_steps=3"]
    for run, steps, threads in ("whole", 3, "1"), ("parts", 2, "2"), ("parts", 3, "2"):
        train(run, "base", "prompts.jsonl", *settings, f"training.steps={steps}", recipe="grpo", env={"OMP_NUM_THREADS": threads})
    assert same_weights(exported(wide, "whole"), exported(wide, "parts"))
    assert not same_weights(exported(wide, "whole"), exported(wide, "base"))


@pytest.fixture
def large_cache(tmp_path, monkeypatch):
    """A model with the KV cache per token and the context of SmolLM2-1.7B, and a row of 6,000 tokens."""
    monkeypatch.chdir(tmp_path)
    base = make_base("base")
    tensors = load_file(base / "model.safetensors")
    layer = {name: x for name, x in tensors.items() if ".0." in name}
    for name in filter(lambda name: "self_attn" in name, layer):
        layer[name] = np.tile(layer[name], (1, 2048 // DIM) if "o_proj" in name else (2048 // DIM, 1))
    tensors |= {name.replace(".0.", f".{i}."): x for name, x in layer.items() for i in range(24)}
    save_file(tensors, base / "model.safetensors", {"format": "pt"})
    shape = {"num_hidden_layers": 24, "num_attention_heads": 32, "num_key_value_heads": 32, "head_dim": 64}
    edit_json(base / "config.json", model_type="mistral", architectures=["MistralForCausalLM"], **shape)
    edit_json(base / "config.json", sliding_window=16, max_position_embeddings=8192)
    pathlib.Path("long.jsonl").write_text(json.dumps({"prompt": "abc" * 2000, "completion": "a"}))


PREDICT = ["predict", "./base", "dataset.path=long.jsonl", "predict.output=out.jsonl", "predict.max_new_tokens=1"]
EVALUATE = ["eval", "./base", "dataset.path=long.jsonl", "eval.output=scores", "eval.max_new_tokens=1"]


@pytest.mark.long
def test_a_long_row_is_read_whole(large_cache):
    assert "long" not in rhea(*PREDICT).stderr.replace("long.jsonl", "")
    rhea(*EVALUATE)
    assert read_json("scores/results.json")["models"][0]["truncated_prompts"] == 0


def test_a_cache_that_is_too_small_is_named(large_cache):
    for command in PREDICT, EVALUATE:
        limited = ["prlimit", f"--data={2 << 30}", BIN / "rhea", *command]
        result = subprocess.run(limited, capture_output=True, text=True, env=os.environ | {"OMP_NUM_THREADS": "1"}, check=False)
        assert result.returncode != 0
        assert "the KV cache holds only" in result.stderr
    with serve("./base", "serve.cache_mib=100") as server:
        assert "serve.cache_mib" in server.error(400, "/v1/completions", {"prompt": "a" * 500})
    with serve("./base") as server:
        assert "8192 tokens of context" in server.log.read_text()
