"""The plan of a run on a mixture of experts holds in every layout, and what it logs does not depend on the layout."""

import json
import math
import re
import struct

import numpy as np
import pytest
import tiny_base
from program import LONG, metrics, rhea

pytestmark = pytest.mark.scalable

EXPERTS, DIM, LAYERS = 32, 512, 12
EXPERT_PARALLEL = "parallelism.expert_parallel_degree"
SHARDS = "parallelism.data_parallel_shard_degree"


def write_sparse(folder, tensors, config):
    """Only what routes the tokens is random. The rest is zeros, which take no room on the disk. Returns the size in GiB."""
    folder.mkdir()
    header, end = {}, 0
    for name, shape in tensors.items():
        dtype, size = ("U8", 1) if name.endswith(("blocks", "scales")) else ("BF16", 2)
        header[name] = {"dtype": dtype, "shape": shape, "data_offsets": [end, end := end + size * math.prod(shape)]}
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    with open(folder / "model.safetensors", "wb") as file:
        file.write(struct.pack("<Q", len(text)) + text)
        file.truncate(8 + len(text) + end)
        random = np.random.default_rng(0)
        for name in filter(re.compile(r"embed_tokens|norm|(gate|router)\.weight").search, tensors):
            file.seek(8 + len(text) + header[name]["data_offsets"][0])
            file.write((random.standard_normal(tensors[name], "f4").view("u4") >> 16).astype("u2"))
    (folder / "config.json").write_text(json.dumps(config))
    tiny_base.write_tokenizer(folder)
    return end / 2**30


def write_mixture(folder, family, dim=DIM, experts=EXPERTS, layers=LAYERS):
    layer = {f"{name}_layernorm.weight": (dim,) for name in ("input", "post_attention")}
    layer |= {f"self_attn.{name}_proj.weight": (dim, 128) if name == "o" else (128, dim) for name in "qkvo"}
    config = dict(model_type=family, vocab_size=tiny_base.VOCAB, hidden_size=dim, intermediate_size=dim, num_hidden_layers=layers)
    config |= dict(num_attention_heads=2, num_key_value_heads=2, head_dim=64, num_local_experts=experts, num_experts_per_tok=2)
    if family == "gpt_oss":
        config["quantization_config"] = {"quant_method": "mxfp4"}
        layer |= {f"self_attn.{name}_proj.bias": (dim if name == "o" else 128,) for name in "qkvo"}
        layer |= {"self_attn.sinks": (2,), "mlp.router.weight": (experts, dim), "mlp.router.bias": (experts,)}
        for name, rows in ("gate_up", 2 * dim), ("down", dim):
            parts = {"blocks": (dim // 32, 16), "scales": (dim // 32,), "bias": ()}
            layer |= {f"mlp.experts.{name}_proj_{part}": (experts, rows, *rest) for part, rest in parts.items()}
    else:
        layer["block_sparse_moe.gate.weight"] = (experts, dim)
        layer |= {f"block_sparse_moe.experts.{i}.w{number}.weight": (dim, dim) for i in range(experts) for number in (1, 2, 3)}
    tensors = {"model.embed_tokens.weight": (tiny_base.VOCAB, dim), "model.norm.weight": (dim,)}
    tensors |= {f"model.layers.{i}.{name}": shape for i in range(layers) for name, shape in layer.items()}
    return write_sparse(folder, tensors, config | dict(tie_word_embeddings=True, eos_token_id=2))


def planned_weights(output):
    return float(re.search(r"^memory .*weights ([\d.]+)", output, re.MULTILINE)[1])


@pytest.mark.parametrize(
    "layout",
    [
        [f"{SHARDS}=4", f"{EXPERT_PARALLEL}=4"],
        [f"{SHARDS}=4", f"{EXPERT_PARALLEL}=2"],
        [f"{SHARDS}=4", f"{EXPERT_PARALLEL}=4", "adapter.kind=none"],
        [f"{SHARDS}=4"],
        [f"{SHARDS}=2", f"{EXPERT_PARALLEL}=2", "parallelism.tensor_parallel_degree=2"],
        [f"{SHARDS}=2", f"{EXPERT_PARALLEL}=2", "parallelism.pipeline_parallel_degree=2"],
    ],
    ids=" ".join,
)
def test_the_ranks_together_plan_all_weights(tmp_path, layout):
    gib = write_mixture(tmp_path / "base", "mixtral", dim=2048, experts=64, layers=16)
    gpus = ["--world=4", "--memory=800", "job.device=cuda", "training.seq_len=256", "training.local_batch_size=2"]
    assert 4 * planned_weights(rhea("validate", "finetune", f"model.path={tmp_path}/base", *gpus, *layout).stdout) >= gib - 0.02


RUNS = [
    ("gpt_oss", ["--nproc=2", f"{EXPERT_PARALLEL}=2"]),
    ("mixtral", ["--nproc=2", f"{EXPERT_PARALLEL}=2"]),
    ("mixtral", ["--nproc=2", f"{SHARDS}=2", "model.quantize=q8_0"]),
    ("mixtral", ["--nproc=2", "parallelism.tensor_parallel_degree=2", "model.quantize=q8_0"]),
    ("gpt_oss", []),
    ("gpt_oss", ["--nproc=2", f"{SHARDS}=2"]),
    ("mixtral", []),
    ("mixtral", ["--nproc=2", f"{SHARDS}=2"]),
    ("mixtral", ["--nproc=2", "parallelism.tensor_parallel_degree=2"]),
    ("mixtral", ["--nproc=2", "parallelism.pipeline_parallel_degree=2"]),
    ("mixtral", ["--nproc=4", f"{SHARDS}=4", f"{EXPERT_PARALLEL}=2"]),
    ("mixtral", ["--nproc=2", f"{EXPERT_PARALLEL}=2", "adapter.kind=none"]),
]


@pytest.mark.parametrize(("family", "layout"), RUNS if LONG else RUNS[:3], ids=str)
def test_the_peak_is_as_planned(tmp_path, family, layout):
    write_mixture(tmp_path / "base", family)
    text = "".join(map(chr, range(33, 123)))  # enough kinds of tokens to reach nearly all experts, which are mapped when read
    tiny_base.write_chats(tmp_path / "chats.jsonl", answer=text + "".join(map(chr, range(161, 225))))
    step = [
        "training.steps=2",
        "training.seq_len=256",
        "training.local_batch_size=2",
        "validation.enable=false",
        "adapter.replay=0",
    ]
    log = tiny_base.finetune(tmp_path, *step, "checkpoint.enable=false", *layout).stderr
    planned = float(re.search(r"([\d.]+) GiB at most", log)[1])
    measured = max(line["memory_gib"] for line in metrics(tmp_path / "run") if "memory_gib" in line)
    assert measured == pytest.approx(planned, rel=0.15), log


@pytest.fixture
def mixture(tmp_path):
    tiny_base.turn_into_mixture(tiny_base.prepare(tmp_path) / "base")
    path = tmp_path / "base/config.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"num_experts_per_tok": 1}))
    return tmp_path


@pytest.mark.parametrize("degree", [None, "tensor", "pipeline"])
def test_shared_prefixes_do_not_change_the_logged_loads(mixture, degree):
    logged = []
    layout = ["--nproc=2", f"parallelism.{degree}_parallel_degree=2"] if degree else []
    for shares in "true", "false":
        step = ["training.steps=1", "validation.enable=false", "adapter.replay=0", f"training.share_prefixes={shares}"]
        tiny_base.finetune(mixture, *step, *layout, f"job.dump_folder={mixture}/{shares}")
        logged.append({key: value for key, value in metrics(mixture / shares)[0].items() if key.startswith("train_")})
    assert logged[0] == pytest.approx(logged[1], abs=1e-4) and logged[0]


def test_dpo_does_not_claim_a_load_balancing_loss(mixture):
    path = mixture / "base/config.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"output_router_logits": True, "router_aux_loss_coef": 0.9}))
    pairs = [{"prompt": f"2+{n}?", "chosen": f"It is {2 + n}.", "rejected": "No idea."} for n in range(16)]
    (mixture / "chats.jsonl").write_text("".join(json.dumps(pair) + "\n" for pair in pairs))
    log = rhea("dpo", *tiny_base.settings(mixture, "training.steps=1", "validation.enable=false", "adapter.replay=0")).stderr
    assert "load balancing" not in log and "step: " in log
