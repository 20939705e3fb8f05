"""An export is the model that was trained: rounding keeps its update, and other programs get its settings."""

import json

import gguf
import pytest
import tiny_base
import torch
from common import chat, rhea
from program import tiny, write_texts
from safetensors.torch import load_file, save_file
from transformers import AutoTokenizer


def store_in_bf16(base):
    weights = {name: values.bfloat16() for name, values in load_file(base / "model.safetensors").items()}
    save_file(weights, base / "model.safetensors", {"format": "pt"})
    (base / "config.json").write_text(json.dumps(json.loads((base / "config.json").read_text()) | {"dtype": "bfloat16"}))


def matrices(root, model, name):
    rhea("export", model, root / name, "--type", "F32")
    weights = load_file(root / name / "model.safetensors")
    return torch.cat([weights[name].flatten() for name in sorted(weights) if name.endswith("_proj.weight")])


@pytest.mark.parametrize("kind", ["none", "lora"])
def test_rounding_keeps_an_update_that_is_smaller_than_its_step(tmp_path, kind):
    """Rounded to the nearest value, less than half of it is left."""
    store_in_bf16(tiny_base.prepare(tmp_path, dim=256) / "base")
    rate = {"none": 3e-6, "lora": 2e-5}[kind]
    tiny_base.finetune(tmp_path, f"adapter.kind={kind}", f"optimizer.lr={rate}", "validation.enable=false", "adapter.replay=0")
    before = matrices(tmp_path, tmp_path / "base", "before")
    update = matrices(tmp_path, tmp_path / "run", "exact") - before
    assert update.abs().median() < 0.1 * 2**-8 * before.abs().median()
    for name in "folder", "model.gguf":
        rhea("export", tmp_path / "run", tmp_path / name)
        kept = (matrices(tmp_path, tmp_path / name, f"{name}-in-fp32") - before) @ update / (update @ update)
        assert kept == pytest.approx(1, abs=0.05), name


@pytest.mark.parametrize(("kind", "options"), [("q4_0", []), ("q4_0", ["--calibration", "none"]), ("q8_0", [])])
def test_an_adapter_survives_the_blocks_of_its_quantized_base(tmp_path, kind, options):
    tiny_base.prepare(tmp_path, dim=256)
    rate = {"q4_0": 1e-3, "q8_0": 1e-4}[kind]
    tiny_base.finetune(tmp_path, f"model.quantize={kind}", f"optimizer.lr={rate}", "validation.enable=false", "adapter.replay=0")
    blocks = gguf.GGMLQuantizationType[kind.upper()]
    stored = matrices(tmp_path, tmp_path / "base", "before").reshape(-1, 32).numpy()
    before = torch.from_numpy(gguf.dequantize(gguf.quantize(stored, blocks), blocks)).flatten()
    update = matrices(tmp_path, tmp_path / "run", "exact") - before
    rhea("export", tmp_path / "run", tmp_path / "model.gguf", "--type", blocks.name, *options)
    kept = (matrices(tmp_path, tmp_path / "model.gguf", "back") - before) @ update / (update @ update)
    assert kept == pytest.approx(1, abs=0.15)


def test_an_export_that_is_not_the_model_is_not_written(tmp_path):
    base = tiny_base.make_base(tmp_path / "base")
    weights = load_file(base / "model.safetensors")
    weights["model.layers.0.mlp.up_proj.weight"][0, 0] = 1e6  # beyond fp16
    save_file(weights, base / "model.safetensors", {"format": "pt"})
    for name in "folder", "model.gguf":
        tiny_base.require_error(rhea("export", base, tmp_path / name, "--type", "F16", check=False), "BF16")
    assert [path.name for path in tmp_path.iterdir()] == ["base"]


def pretrained_folder(root, *config, **settings):
    write_texts(root)
    rhea("pretrain", *config, *tiny(root, training__steps=2, lr_scheduler__warmup_steps=1, checkpoint__enable="true", **settings))
    rhea("export", root / "run", root / "folder")
    return root / "folder"


def test_transformers_begins_a_text_as_pretraining_did(tmp_path):
    tokenizer = AutoTokenizer.from_pretrained(pretrained_folder(tmp_path))
    tokens = tokenizer("the quick").input_ids
    assert tokens == [tokenizer.bos_token_id, *tokenizer("the quick", add_special_tokens=False).input_ids]


def test_a_deepseek_folder_names_its_router(tmp_path):
    folder = pretrained_folder(tmp_path, "--config", "deepseek_v3/debugmodel", model__flavor="debugmodel")
    config = json.loads((folder / "config.json").read_text())
    assert (config["scoring_func"], config["topk_method"], config["num_nextn_predict_layers"]) == ("sigmoid", "noaux_tc", 0)


@pytest.mark.parametrize(
    "template", [["dataset.prompt_template=Q: {{ text | lower }} A:"], []], ids=["prompt_template", "plain_text"]
)
def test_results_and_exports_are_prompted_as_the_fine_tune_was(tmp_path, template):
    """The base's tokenizer adds no BOS in transformers, but training does."""
    tiny_base.make_base(tmp_path / "base")
    rows = [{"text": f"Is {i} fine?"} | ({"output": "Yes."} if template else {}) for i in range(40)]
    (tmp_path / "chats.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    tiny_base.finetune(tmp_path, *template, "validation.enable=false")
    rhea("export", tmp_path / "run/checkpoint/step-4", tmp_path / "folder")
    for folder in "run/adapter", "folder":
        tokenizer = AutoTokenizer.from_pretrained(tmp_path / folder)
        assert tokenizer("Hi").input_ids[0] == tokenizer.bos_token_id, folder
        if template:
            assert tokenizer.apply_chat_template(chat("Hi"), tokenize=False) == f"{tokenizer.bos_token}Q: hi A:", folder
    rhea("export", tmp_path / "run", tmp_path / "model.gguf", "--type", "F32")
    greedy = ["Is 3", "generate.temperature=0", "generate.max_new_tokens=12"]
    texts = {rhea("generate", tmp_path / model, *greedy).stdout for model in ("run", "run/checkpoint/step-4", "model.gguf")}
    assert len(texts) == 1
    assert gguf.GGUFReader(tmp_path / "model.gguf").fields["tokenizer.ggml.add_bos_token"].contents()


@pytest.mark.parametrize("template", [["dataset.chat_template=with_tools"], []], ids=["own_template", "base_template"])
def test_a_second_round_keeps_what_the_first_relied_on(tmp_path, template):
    tiny_base.prepare(tmp_path, context=8192)
    step = ["training.steps=1", "validation.enable=false", "adapter.replay=0"]
    tiny_base.finetune(tmp_path, *step, *template, "training.seq_len=4096", "training.local_batch_size=1")
    tiny_base.finetune(tmp_path, *step, f"model.path={tmp_path}/run", f"job.dump_folder={tmp_path}/child")
    assert (tmp_path / "child/adapter.gguf").exists() == (not template)
    rhea("export", tmp_path / "child", tmp_path / "child.gguf")
    assert "num_ctx 5120" in (tmp_path / "child.Modelfile").read_text()
