"""Tokens that the user adds, or that the responses hold, are trained and come back: with transformers and PEFT as the oracle."""

import json

import numpy as np
import pytest
import torch
from gguf import GGUFReader, TokenType
from peft import PeftModel
from program import rhea
from safetensors.numpy import load_file, save_file
from tiny_base import VOCAB, exported, finetune, prepare, require_error, same_weights, write_chats
from transformers import AutoTokenizer, LlamaForCausalLM

ADD = "model.add_tokens=<item>,</item>"
LEARN = ["training.steps=80", "optimizer.lr=1e-2", "checkpoint.interval=100", "eval.enable=false"]


def answer(model):
    return rhea("chat", model, "chat.max_new_tokens=20", "chat.temperature=0", input="Is 7 fine?\n").stdout.strip()


def answer_in_transformers(model, folder):
    tokenizer = AutoTokenizer.from_pretrained(folder)
    prompt = tokenizer("<|im_start|>user\nIs 7 fine?<|im_end|>\n<|im_start|>assistant\n", return_tensors="pt").input_ids
    with torch.no_grad():
        ids = model.generate(input_ids=prompt, max_new_tokens=20, do_sample=False, eos_token_id=2)[0, prompt.shape[1] :]
    return tokenizer.decode(ids, skip_special_tokens=True), len(ids)


@pytest.mark.parametrize(("kind", "tied"), [("lora", True), ("lora", False), ("none", False)])
def test_added_tokens_come_back_in_every_result(tmp_path, kind, tied):
    root = prepare(tmp_path, tied=tied)
    write_chats(root / "chats.jsonl", answer="<item>ok</item>")
    finetune(root, ADD, f"adapter.kind={kind}", *LEARN)
    exported(root, root / "run")
    rhea("export", root / "run", root / "run.gguf", "--type", "F32")
    assert {answer(root / name) for name in ("run", "run/checkpoint", "run.gguf")} == {"<item>ok</item>"}
    merged = LlamaForCausalLM.from_pretrained(root / "exported")
    assert answer_in_transformers(merged, root / "exported") == ("<item>ok</item>", 5)
    if kind == "lora":
        base = LlamaForCausalLM.from_pretrained(root / "base")
        base.resize_token_embeddings(VOCAB + 2)
        adapter = root / "run/adapter"
        assert answer_in_transformers(PeftModel.from_pretrained(base, adapter), adapter) == ("<item>ok</item>", 5)
    assert "better" in rhea("eval", root / "run", f"dataset.path={root}/chats.jsonl", f"eval.output={root}/scores").stdout


def test_added_tokens_resume_bitwise_and_stay_in_a_child(tmp_path):
    root = prepare(tmp_path)
    write_chats(root / "chats.jsonl", answer="<item>ok</item>")
    constant = [ADD, "lr_scheduler.min_lr_factor=1", "model.quantize=q8_0"]
    finetune(root, *constant, f"job.dump_folder={root}/whole")
    finetune(root, *constant, "training.steps=2")
    require_error(finetune(root, *constant, "model.add_tokens=<item>", check=False), "add_tokens")
    finetune(root, *constant)
    assert same_weights(exported(root, root / "run"), exported(root, root / "whole"))
    child = [f"model.path={root}/run", f"job.dump_folder={root}/child"]
    require_error(finetune(root, *child, "model.add_tokens=<other>", check=False), "Merge it first")
    finetune(root, *child)
    assert len(exported(root, root / "child")["model.embed_tokens.weight"]) == VOCAB + 2


def test_a_special_token_of_the_responses_is_kept_but_the_template_s_are_not(tmp_path):
    root = prepare(tmp_path)
    write_chats(root / "chats.jsonl", question="Is {} fine?", answer="<|unused_3|>ok")
    finetune(root, *LEARN, "dataset.train_on=all")
    (root / "in.txt").write_text("Is 7 fine?\n")
    rhea("predict", root / "run", f"dataset.path={root}/in.txt", "--output", root / "out.jsonl", "predict.max_new_tokens=9")
    assert json.loads((root / "out.jsonl").read_text())["response"] == "<|unused_3|>ok"
    rhea("export", root / "run", root / "run.gguf", "--type", "F32")
    types = GGUFReader(root / "run.gguf").fields["tokenizer.ggml.token_type"].contents()
    assert [i for i in range(16) if types[i] != TokenType.CONTROL] == [6]


def test_a_single_token_that_was_added_elsewhere_is_trained(tmp_path):
    root = prepare(tmp_path)
    weights = load_file(root / "base/model.safetensors")
    rows = weights["model.embed_tokens.weight"]
    save_file(weights | {"model.embed_tokens.weight": np.vstack([rows, rows.mean(0)])}, root / "base/model.safetensors")
    config = json.loads((root / "base/config.json").read_text())
    (root / "base/config.json").write_text(json.dumps(config | {"vocab_size": VOCAB + 1}))
    tokenizer = json.loads((root / "base/tokenizer.json").read_text())
    tokenizer["added_tokens"].append(tokenizer["added_tokens"][0] | {"id": VOCAB, "content": "<new>", "special": False})
    (root / "base/tokenizer.json").write_text(json.dumps(tokenizer))
    write_chats(root / "chats.jsonl", answer="<new>")
    finetune(root)
    assert json.loads((root / "run/adapter/adapter_config.json").read_text())["trainable_token_indices"] == {
        "embed_tokens": [VOCAB]
    }
