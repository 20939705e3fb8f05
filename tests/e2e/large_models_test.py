"""Models that fit on no single rank: the plans for 70B, lockstep with other features, and ranks that end while they decode."""

import json
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import time

import grpo_setup
import numpy as np
import pytest
import tiny_base
from processes import peak_kib
from program import BIN, losses, rhea, wait_until
from replica_job import rank_environments
from safetensors.numpy import load_file, save_file
from tiny_base import read_lines, require_error

FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]
LOCKSTEP = ["parallelism.frozen_weights=shard", "parallelism.inference_weights=shard"]
SCORED = ["validation.share=0.2", "eval.max_new_tokens=4", "training.global_batch_size=4", "training.local_batch_size=1"]


def sparse_llama(folder, layers, dim, hidden, heads, vocab=128256):
    """Has the shapes of Llama 3.1, and zeros that take no room on the disk."""
    folder.mkdir()
    shapes = {"model.embed_tokens": (vocab, dim), "lm_head": (vocab, dim), "model.norm": (dim,)}
    kv_dim = dim // heads * 8
    of_layer = {"self_attn.q_proj": (dim, dim), "self_attn.k_proj": (kv_dim, dim), "self_attn.v_proj": (kv_dim, dim)}
    of_layer |= {"self_attn.o_proj": (dim, dim), "mlp.gate_proj": (hidden, dim), "mlp.up_proj": (hidden, dim)}
    of_layer |= {"mlp.down_proj": (dim, hidden), "input_layernorm": (dim,), "post_attention_layernorm": (dim,)}
    shapes |= {f"model.layers.{layer}.{name}": shape for layer in range(layers) for name, shape in of_layer.items()}
    header, end = {}, 0
    for name, shape in shapes.items():
        header[f"{name}.weight"] = {"dtype": "BF16", "shape": shape, "data_offsets": [end, end := end + 2 * int(np.prod(shape))]}
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    with open(folder / "model.safetensors", "wb") as file:
        file.write(struct.pack("<Q", len(text)) + text)
        file.truncate(8 + len(text) + end)
    sizes = dict(vocab_size=vocab, hidden_size=dim, intermediate_size=hidden, num_hidden_layers=layers, num_attention_heads=heads)
    config = sizes | dict(model_type="llama", num_key_value_heads=8, max_position_embeddings=8192, tie_word_embeddings=False)
    (folder / "config.json").write_text(json.dumps(config | {"eos_token_id": 2}))
    tiny_base.write_tokenizer(folder)
    return folder


@pytest.fixture(scope="module")
def llamas(tmp_path_factory):
    root = tmp_path_factory.mktemp("llamas")
    return {"70B": sparse_llama(root / "70B", 80, 8192, 28672, 64), "8B": sparse_llama(root / "8B", 32, 4096, 14336, 32)}


def validate(config, ranks, *settings, **options):
    return rhea("validate", config, f"--world={ranks}", "--memory=80", "job.device=cuda", *settings, **options)


@pytest.mark.parametrize(
    ("config", "ranks", "inference"),
    [
        ("dpo/llama3.1_70b_lora", 8, "an evaluation gathers one layer at a time"),
        ("dpo/llama3.1_70b_full", 64, "an evaluation gathers one layer at a time"),
        ("grpo/llama3.1_70b_lora", 8, "an evaluation gathers one layer at a time; sampling is tensor-parallel"),
        ("distill/llama3.1_8b_lora", 8, "an evaluation gathers the whole model"),
    ],
)
def test_the_shipped_configs_fit_their_gpus(llamas, config, ranks, inference):
    models = [f"model.path={llamas['70B']}", *(["grpo.rewards=number"] if "grpo" in config else [])]
    if "distill" in config:
        models = [f"model.path={llamas['8B']}", f"distill.teacher={llamas['70B']}"]
    output = validate(config, ranks, *models).stdout
    assert re.search(rf"^inference +{inference}$", output, re.MULTILINE), output
    require_error(validate(config, ranks, *models, "parallelism.frozen_weights=replicate", check=False), "GiB are free")


def test_grpo_samples_in_lockstep_unless_it_must_gather(llamas):
    fsdp = [f"model.path={llamas['70B']}", "grpo.rewards=number", "parallelism.tensor_parallel_degree=1"]
    assert "sampling gathers one layer at a time" in validate("grpo/llama3.1_70b_lora", 8, *fsdp).stdout
    gathered = validate("grpo/llama3.1_70b_lora", 8, *fsdp, "parallelism.inference_weights=replicate", check=False)
    require_error(gathered, "GiB are free")


def outputs_of(run):
    lines = read_lines(run / "eval/examples.jsonl")
    return [(output["text"], pytest.approx(output["logprob"], abs=2e-3)) for line in lines for output in line["outputs"]]


@pytest.mark.parametrize(
    ("layout", "settings"),
    [
        (FSDP, ["model.quantize=q8_0", "adapter.kind=dora", "result.merged_model=true"]),
        (FSDP, ["adapter.train_tokens=<|im_end|>", "eval.keep_best=true", "eval.freq=2", "result.answers=2"]),
        (["--nproc=2", "parallelism.tensor_parallel_degree=2"], []),
        (["--nproc=2", "parallelism.pipeline_parallel_degree=2"], ["adapter.kind=none"]),
        (["--nproc=2", "parallelism.context_parallel_degree=2"], ["adapter.kind=none", "result.answers=2"]),
    ],
)
def test_lockstep_gives_the_scores_of_one_process(tmp_path, layout, settings):
    """The model is wide enough to be scored in int16."""
    tiny_base.prepare(tmp_path, dim=256)
    common = [*SCORED, "optimizer.name=SGD", *settings]
    tiny_base.finetune(tmp_path, *common, f"job.dump_folder={tmp_path}/alone")
    assert "one layer at a time" in tiny_base.finetune(tmp_path, *common, *layout, *LOCKSTEP).stderr
    assert outputs_of(tmp_path / "run") == outputs_of(tmp_path / "alone") != []


@pytest.mark.parametrize("settings", [["grpo.beta=0.1", "grpo.temperature=0.8", "adapter.kind=none"], ["grpo.max_new_tokens=0"]])
def test_tensor_parallel_grpo_has_the_rollouts_of_one_process(tmp_path, settings):
    root = grpo_setup.prepare(tmp_path)
    grpo_setup.grpo(root, *settings, run="alone")
    layout = ["--nproc=4", "parallelism.tensor_parallel_degree=2", "parallelism.data_parallel_shard_degree=2"]
    grpo_setup.grpo(root, *settings, *layout, "parallelism.frozen_weights=shard")
    for step in 1, 4:
        assert grpo_setup.completions(root / "run", step) == grpo_setup.completions(root / "alone", step) != []
    for name in "loss", "grad_norm", "train_reward", "train_kl", "tokens":
        expected = grpo_setup.curve(root / "alone", name)
        assert grpo_setup.curve(root / "run", name) == pytest.approx(expected, rel=1e-3, abs=1e-5) and expected, name


def test_a_tensor_parallel_group_shares_a_random_reward(tmp_path):
    root = grpo_setup.prepare(tmp_path)
    (root / "reward.py").write_text("import random, sys\nfor line in sys.stdin:\n    print(random.random(), flush=True)\n")
    reward = [
        "grpo.rewards=program",
        f"grpo.reward_command=python3 {root}/reward.py",
        "--nproc=2",
        "parallelism.tensor_parallel_degree=2",
    ]
    grpo_setup.grpo(root, *reward)
    assert len(losses(root / "run")) == 4
    require_error(grpo_setup.grpo(root, *reward, "grpo.max_turns=2", run="turns", check=False), "Use FSDP")


@pytest.mark.timing
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_rank_that_ends_while_decoding_hangs_no_other(tmp_path, number):
    """Without a launcher, which would end the others."""
    tiny_base.make_base(tmp_path / "base")
    tiny_base.write_chats(tmp_path / "chats.jsonl", count=3000)
    command = [BIN / "rhea", "eval", tmp_path / "base", f"dataset.path={tmp_path}/chats.jsonl", "eval.weights=shard"]
    command += ["eval.kind=generation", "eval.max_examples=0", "eval.max_new_tokens=200", "eval.batch_size=1"]
    log = pathlib.Path(tmp_path, "log")
    with open(log, "w") as file:
        ranks = [subprocess.Popen(command, cwd=tmp_path, stderr=file, env=os.environ | own) for own in rank_environments(3)]
    try:
        wait_until(lambda: "the precision is" in log.read_text(), log.read_text)
        time.sleep(0.3)
        ranks[1].send_signal(number)
        assert all(rank.wait(60) != 0 for rank in ranks), log.read_text()
    finally:
        for rank in ranks:
            rank.kill()


ONE_SEQUENCE = ["training.steps=1", "training.local_batch_size=1", "training.seq_len=64", "validation.enable=false"]


def test_checking_the_result_does_not_map_the_base_beside_its_packed_copies(tmp_path):
    base = sparse_llama(tmp_path / "base", layers=16, dim=512, hidden=1536, heads=8, vocab=tiny_base.VOCAB)
    tiny_base.write_chats(tmp_path / "chats.jsonl")
    settings = [*ONE_SEQUENCE, "training.global_batch_size=1", "training.mixed_precision_param=int16", "adapter.rank=1"]
    peak = 1024 * peak_kib(BIN / "rhea", "finetune", *tiny_base.settings(tmp_path, *settings, "adapter.replay=0"))
    in_training = 2**30 * read_lines(tmp_path / "run/metrics.jsonl")[0]["memory_gib"]
    assert peak - in_training < 0.33 * (base / "model.safetensors").stat().st_size


@pytest.fixture(scope="module")
def adapted(tmp_path_factory):
    root = tiny_base.prepare(tmp_path_factory.mktemp("export"), dim=768, layers=24)
    weights = load_file(root / "base/model.safetensors")  # with the usual weights, 24 layers would magnify any rounding
    save_file({name: 0.1 * values for name, values in weights.items()}, root / "base/model.safetensors", {"format": "pt"})
    tiny_base.finetune(root, *ONE_SEQUENCE, "adapter.rank=2", "checkpoint.enable=false")
    return root


def peak_private_bytes(*arguments):
    process, peak = subprocess.Popen([BIN / "rhea", *arguments], env=os.environ | {"OMP_NUM_THREADS": "1"}), 0
    while process.poll() is None:
        found = re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
        peak = max(peak, int(found[1]) * 1024 if found else 0)
        time.sleep(0.002)
    assert process.returncode == 0
    return peak


@pytest.mark.parametrize(
    "target", [["merged/", "--type=F32"], ["f32.gguf", "--type=F32"], ["q8.gguf", "--type=Q8_0", "--no-eval"]]
)
def test_an_export_holds_one_tensor_at_a_time(adapted, tmp_path, target):
    small = tiny_base.make_base(tmp_path / "small", dim=256)
    program = peak_private_bytes("export", small, tmp_path / f"small-{target[0]}", *target[1:])
    held = peak_private_bytes("export", adapted / "run", tmp_path / target[0], *target[1:]) - program
    assert held < 0.25 * (adapted / "base/model.safetensors").stat().st_size


@pytest.mark.parametrize("kind", ["adapter.kind=none", pytest.param("model.quantize=q8_0", marks=pytest.mark.long)])
def test_so_does_that_of_a_checkpoint(adapted, tmp_path, kind):
    tiny_base.finetune(adapted, kind, *ONE_SEQUENCE, "optimizer.name=SGD", f"job.dump_folder={tmp_path}/run")
    program = peak_private_bytes("export", tiny_base.make_base(tmp_path / "small", dim=256), tmp_path / "of-small/")
    held = peak_private_bytes("export", tmp_path / "run/checkpoint/step-1", tmp_path / "merged/") - program
    assert held < 0.33 * (adapted / "base/model.safetensors").stat().st_size  # 0.08 of it is the pass that checks the export
    assert sorted(path.name for path in tmp_path.iterdir()) == ["merged", "of-small", "run", "small"]


def test_a_sharded_evaluation_tells_a_child_from_the_parent_that_it_replaced(tmp_path):
    tiny_base.finetune(tiny_base.prepare(tmp_path))
    tiny_base.finetune(tmp_path, f"model.path={tmp_path}/run", f"job.dump_folder={tmp_path}/child")
    shutil.rmtree(tmp_path / "run")
    (tmp_path / "child").rename(tmp_path / "run")
    for name, layout in {"alone": [], "sharded": ["--nproc=2", "eval.weights=shard"]}.items():
        data = [f"dataset.path={tmp_path}/chats.jsonl", "eval.max_new_tokens=2", f"eval.output={tmp_path}/{name}/eval"]
        rhea("eval", tmp_path / "run", *data, *layout, cwd=tmp_path)
    assert outputs_of(tmp_path / "sharded") == outputs_of(tmp_path / "alone") != []


def test_validate_warns_that_there_is_no_gpu():
    result = rhea("validate", "llama3/debugmodel", "job.device=cuda", env={"CUDA_VISIBLE_DEVICES": ""})
    assert tiny_base.warnings_of(result, "there is no GPU here")


@pytest.mark.parametrize(("rates", "loads"), [([0.05], 1), ([0.01, 0.05], 2)])
def test_sharded_adapters_share_their_quantized_base(tmp_path, rates, loads):
    """The start of rivals is not among the models, so a check loads it."""
    tiny_base.prepare(tmp_path)
    runs = [tmp_path / f"run-{lr}" for lr in rates]
    for run, lr in zip(runs, rates, strict=True):
        tiny_base.finetune(tmp_path, "model.quantize=q8_0", f"optimizer.lr={lr}", f"job.dump_folder={run}")
    for name, layout in {"alone": [], "sharded": ["--nproc=2", "eval.weights=shard"]}.items():
        data = [f"dataset.path={tmp_path}/chats.jsonl", "eval.max_new_tokens=4", f"eval.output={tmp_path}/{name}/eval"]
        log = rhea("eval", *runs, *data, *layout, cwd=tmp_path).stderr
    assert log.count("quantizing the base model") == loads
    assert outputs_of(tmp_path / "sharded") == outputs_of(tmp_path / "alone") != []
