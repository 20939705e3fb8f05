"""Configs of torchtune and torchtitan mean the same after `rhea cp`. The oracle is torchtune's own recipe."""

import json
import os
import pathlib
import re
import subprocess
import sys
import tomllib

import program
import pytest
import tiny_base
import yaml
from tiny_base import require_error

TORCHTUNE = program.ROOT / ".venv/torchtune"
TUNE = """
output_dir: run
model: {_component_: torchtune.models.llama3_2.llama3_2_1b}
tokenizer: {_component_: torchtune.models.llama3.llama3_tokenizer, path: base/vocab.json, max_seq_len: 256}
checkpointer:
  _component_: torchtune.training.FullModelHFCheckpointer
  checkpoint_dir: base
  checkpoint_files: [model.safetensors]
  output_dir: ${output_dir}
  model_type: LLAMA3
resume_from_checkpoint: false
dataset: {_component_: torchtune.datasets.instruct_dataset, source: json, data_files: rows.jsonl,
  column_map: {input: q, output: a}}
seed: null
shuffle: false
epochs: 2
max_steps_per_epoch: null
batch_size: 2
gradient_accumulation_steps: 3
optimizer: {_component_: torch.optim.AdamW, lr: 1.0e-2}
optimizer_in_bwd: false
lr_scheduler: {_component_: torchtune.training.lr_schedulers.get_cosine_schedule_with_warmup, num_warmup_steps: 4}
loss: {_component_: torchtune.modules.loss.CEWithChunkedOutputLoss, num_output_chunks: 1}
device: cpu
dtype: fp32
compile: false
metric_logger: {_component_: torchtune.training.metric_logging.StdoutLogger}
"""
TITAN = """
model = { name = "llama3", flavor = "debugmodel", hf_assets_path = "base", converters = ["float8"] }
training = { dataset = "c4_test", dataset_path = "texts.jsonl", local_batch_size = 2, seq_len = 16, steps = 2 }
optimizer = { lr = 1e-3, beta2 = 0.9 }
lr_scheduler = { warmup_steps = 2 }
compile = { enable = true }
activation_checkpoint = { mode = "selective", selective_ac_option = "op" }
"""


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tiny_base.make_base("base", tied=False)
    rows = [{"q": f"Say {i}. " * (1 + i % 5), "a": str(i), "b": "no"} for i in range(60)]
    pathlib.Path("rows.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))


def translate(comment="", **changes):
    pathlib.Path("theirs.yaml").write_text(comment + yaml.dump(yaml.safe_load(TUNE) | changes))
    result = program.rhea("cp", "theirs.yaml", "mine.toml", check=False)
    return result, tomllib.loads(pathlib.Path("mine.toml").read_text())


def dataset(builder, **arguments):
    return {"_component_": f"torchtune.datasets.{builder}_dataset", "source": "json", "data_files": "rows.jsonl"} | arguments


def test_a_full_finetune_follows_torchtune():
    config = json.loads(pathlib.Path("base/config.json").read_text()) | {"num_key_value_heads": 2}
    pathlib.Path("base/config.json").write_text(json.dumps(config))
    pathlib.Path("base/tokenizer_config.json").write_text(
        json.dumps(dict.fromkeys(["bos_token", "eos_token"], tiny_base.SPECIAL[0]))
    )
    vocabulary = json.loads(pathlib.Path("base/tokenizer.json").read_text())["model"]["vocab"]
    pathlib.Path("vocab.json").write_text(json.dumps(vocabulary))
    pathlib.Path("merges.txt").write_text("")
    special = {token: i for i, token in enumerate(tiny_base.SPECIAL)}
    tokenizer = {"_component_": "torchtune.models.qwen2.Qwen2Tokenizer", "path": "vocab.json", "merges_file": "merges.txt"}
    tokenizer |= dict.fromkeys(["bos_token", "eos_token", "pad_token"], tiny_base.SPECIAL[0])
    model = {"_component_": "torchtune.models.llama2.llama2", "vocab_size": tiny_base.VOCAB, "num_layers": 2, "norm_eps": 1e-6}
    model |= {
        "num_heads": 2,
        "num_kv_heads": 2,
        "embed_dim": tiny_base.DIM,
        "intermediate_dim": tiny_base.DIM,
        "max_seq_len": 256,
    }
    tokenizer |= {"special_tokens": special, "max_seq_len": 256}
    translate(model=model, tokenizer=tokenizer, dataset=dataset("text_completion", column="q"))
    mine = pathlib.Path("mine.toml")  # the shape and the tokenizer above are those of the model's folder
    mine.write_text(mine.read_text().partition("[untranslated]")[0])
    program.rhea("finetune", "--config", "mine.toml")

    command = [
        sys.executable,
        TORCHTUNE / "recipes/full_finetune_single_device.py",
        "--config",
        "theirs.yaml",
        "output_dir=theirs",
    ]
    # This release weights a microbatch by its tokens instead of its targets, which moves the losses by up to 0.006.
    command += ["batch_size=6", "gradient_accumulation_steps=1"]
    environment = os.environ | {"PYTHONPATH": str(TORCHTUNE), "HF_HOME": "hf", "HF_HUB_OFFLINE": "1"}
    expected = re.findall(r"\| loss:(\S+)", subprocess.check_output(command, env=environment, text=True))
    assert len(expected) == 20
    assert [loss for loss, _, _ in program.losses("run").values()] == pytest.approx(list(map(float, expected)), abs=1e-3)


def test_lora_keeps_its_targets_and_steps():
    model = {"_component_": "torchtune.models.llama3_2.lora_llama3_2_1b", "lora_attn_modules": ["q_proj", "output_proj"]}
    model |= {"apply_lora_to_mlp": True, "lora_rank": "${batch_size}"}
    result, _ = translate("# tune run --nproc_per_node 2 lora\n", model=model, compile=True)
    assert result.returncode == 0 and "compile = true" in result.stdout
    assert "steps       10\nexamples    12 per step" in program.rhea("validate", "mine.toml").stdout
    program.rhea("finetune", "--config", "mine.toml")
    adapter = json.loads(pathlib.Path("run/adapter/adapter_config.json").read_text())
    assert set(adapter["target_modules"]) == {"q_proj", "o_proj", "gate_proj", "up_proj", "down_proj"}
    assert (adapter["r"], adapter["lora_alpha"], len(program.losses("run"))) == (2, 16, 10)


def test_qat_runs_as_translated():
    _, config = translate(quantizer={"_component_": "torchtune.training.quantization.Int4WeightOnlyQATQuantizer"})
    assert config["model"]["qat"] == "q4_0" and program.rhea("validate", "mine.toml").stdout.endswith("valid\n")


def test_dpo_and_a_held_out_slice():
    pairs = dataset("stack_exchange_paired", column_map={"prompt": "q", "chosen": "a", "rejected": "b"}, split="train[:80%]")
    loss = {"_component_": "torchtune.rlhf.loss.DPOLoss", "beta": 0.3}
    _, config = translate(dataset=pairs, loss=loss, tokenizer={"max_seq_len": 128}, epochs=1)
    program.rhea("dpo", "--config", "mine.toml")
    assert config["dpo"]["beta"] == 0.3 and len(program.losses("run")) == 48 / 6


def test_a_run_that_would_differ_does_not_start():
    optimizer = {"_component_": "torch.optim.Adam", "weight_decay": 0.1}
    result, config = translate(optimizer=optimizer, dataset=dataset("mine"), output_dir="${output_dir}")
    assert result.returncode == 2 and len(config["untranslated"]) == 3
    require_error(program.rhea("finetune", "--config", "mine.toml", check=False), "untranslated")
    for command in ["finetune", "--config"], ["validate"]:
        require_error(program.rhea(*command, "theirs.yaml", check=False), "rhea cp theirs.yaml mine.toml")


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"my_knob": 3}, "my_knob = 3"),
        ({"drop_last": False}, "drop_last = false"),
        ({"tokenizer": {"_component_": "mine.Mine"}}, "mine.Mine"),
        ({"tokenizer": {"path": "base2/vocab.json"}}, "outside the model's folder"),
        ({"metric_logger": {"_component_": "torchtune.training.WandBLogger", "mode": "offline"}}, "WANDB_MODE=offline"),
    ],
)
def test_only_harmless_keys_are_dropped(changes, words):
    result, config = translate(**changes)
    assert result.returncode == 2 and words in config["untranslated"]["1"]


def test_no_length_limit_truncates_nothing():
    _, config = translate(tokenizer={"max_seq_len": None})
    assert "overlong" not in config["dataset"] and "seq_len" not in config["training"]


def test_only_the_mapped_columns_and_all_rows_are_read():
    others = dict.fromkeys(["context", "input", "system", "system_prompt", "history"], "UNMAPPED")
    rows = [{"q": f"Say {i}.", "a": str(i), "split": ["train", "test"][i % 2]} | others for i in range(40)]
    pathlib.Path("rows.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    translate(dataset=dataset("instruct", column_map={"input": "q", "output": "a"}))
    shown = program.rhea("data", "inspect", "mine.toml", "--rows", "99").stdout
    assert "UNMAPPED" not in shown and all(f"Say {i}." in shown for i in range(40))


def test_earlier_keys_of_torchtitan():
    earlier = TITAN.replace("steps = 2 }\noptimizer", "steps = 2, tensor_parallel_degree = 8 }\noptimizer")
    pathlib.Path("theirs.toml").write_text(earlier.replace("converters", 'norm_type = "layernorm", converters'))
    require_error(program.rhea("cp", "theirs.toml", "mine.toml", check=False), "layernorm")
    assert tomllib.loads(pathlib.Path("mine.toml").read_text())["parallelism"]["tensor_parallel_degree"] == 8


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("base_model: m\nsequence_len: 8\nlora_r: 4", ["axolotl", "base_model: model.path", "lora_r: adapter.rank"]),
        ("model_name_or_path: m\nstage: sft\ncutoff_len: 8", ["LLaMA-Factory", "cutoff_len: training.seq_len"]),
        ("stage: sft", ["needs the extension .yaml"]),
    ],
)
def test_other_trainers_are_named(text, words):
    pathlib.Path("theirs.yaml").write_text(text)
    result = program.rhea("cp", "theirs.yaml", "mine.toml", check=False)
    assert result.returncode == 2 and all(each in result.stderr for each in words) and not pathlib.Path("mine.toml").exists()


def test_torchtitan():
    pathlib.Path("theirs.toml").write_text(TITAN)
    program.write_texts(".")
    require_error(program.rhea("pretrain", "--config", "theirs.toml", check=False), "rhea cp theirs.toml")
    require_error(program.rhea("cp", "theirs.toml", ".", "--force", check=False), "of its own")
    report = program.rhea("cp", "theirs.toml", "mine").stdout
    assert all(words in report for words in ["model.converters", "compile.enable", "operators", "checkpoint.enable"])
    program.rhea("pretrain", "--config", "mine.toml")
    saved = tomllib.loads(pathlib.Path("outputs/config.toml").read_text())
    assert (saved["model"]["document_mask"], saved["optimizer"]["beta2"]) == (False, 0.9)
    assert [rate for _, _, rate in program.losses("outputs").values()] == [5e-4, 1e-3]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.toml", "batch_size = 2\n[training]\nstep = 1\nseq_len = 0"),
        ("a.yaml", "batch_size: 2\ntraining: {step: 1, seq_len: 0}"),
    ],
)
def test_all_errors_come_in_one_message(name, text):
    pathlib.Path(name).write_text(text)
    result = program.rhea("finetune", "--config", name, "--lora_rank", "4", "optimizer.lr=x", check=False)
    for words in ["local_batch_size", '"step"', "training.seq_len", "adapter.rank=4", "optimizer.lr"]:
        require_error(result, words)


@pytest.mark.parametrize("order", [1, -1])
def test_chats_and_a_table_share_one_column_map(order: int) -> None:
    tiny_base.write_chats("chats.jsonl")
    chats = dataset("chat", data_files="chats.jsonl", conversation_column="messages", conversation_style="openai")
    result, _ = translate(dataset=[chats, dataset("instruct", column_map={"input": "q", "output": "a"})][::order])
    assert result.returncode == 0, result.stderr
    said = program.rhea("finetune", "--config", "mine.toml", "training.steps=1").stderr
    assert "dataset.column_map does not apply to chats.jsonl" in said
