"""Untrained chat tokens are detected and trained, with PEFT's trainable_token_indices as the oracle."""

import json
import pathlib

import numpy as np
import torch
from peft import PeftModel
from safetensors.numpy import load_file, save_file
from tokenizers import Tokenizer
from transformers import LlamaForCausalLM

from program import losses, require, rhea
from tiny_base import exported, finetune, prepare, require_error, write_chats


def a_base_model_learns_to_stop(folder):
    for untrained, tied in (("zero", False), ("alike", True)):
        root = prepare(f"{folder}/{untrained}", tied=tied, untrained=untrained)
        finetune(root, "training.steps=80", "optimizer.lr=1e-2", "checkpoint.interval=100")
        responses = rhea("chat", root / "run", "chat.max_new_tokens=20", input="Is 7 fine?\n/reset\n" * 5).stdout.split()
        require(responses == ["Yes."] * 5 and losses(root / "run")[80][0] < 0.1, f"{untrained}: {responses}")


def trained_embeddings_stay_frozen(folder):
    root = prepare(folder)
    finetune(root)
    require("trainable_token_indices" not in json.loads((root / "run/adapter/adapter_config.json").read_text()), "trained")


def a_step_equals_that_of_peft(folder):
    for tied in (True, False):
        root = prepare(f"{folder}/{tied}", tied=tied, untrained="alike")
        write_chats(root / "chats.jsonl", count=1)
        sgd = ["optimizer.name=SGD", "optimizer.lr=0.1", "training.max_norm=0", "lr_scheduler.min_lr_factor=1",
               "validation.enable=false", "dataset.train_on=all", "training.seq_len=40"]
        finetune(root, *sgd, "training.steps=2")
        base = LlamaForCausalLM.from_pretrained(root / "base")
        model = PeftModel.from_pretrained(base, root / "run/adapter", is_trainable=True)
        require(model.peft_config["default"].trainable_token_indices["embed_tokens"] == [1, 2], "other tokens are trained")
        text = "<|im_start|>user\nIs 0 fine?<|im_end|>\n<|im_start|>assistant\nYes.<|im_end|>\n"
        ids = torch.tensor([Tokenizer.from_file(str(root / "base/tokenizer.json")).encode(text).ids])
        loss = model(ids, labels=ids).loss
        loss.backward()
        torch.optim.SGD(model.parameters(), lr=0.1).step()
        finetune(root, *sgd, "training.steps=3")
        require(abs(losses(root / "run")[3][0] - loss.item()) < 1e-5, f"{losses(root / 'run')[3][0]}, PEFT has {loss}")
        theirs = model.merge_and_unload().state_dict()
        for name, ours in exported(root, root / "run").items():
            require(np.allclose(ours, theirs[name].numpy(), atol=1e-5), f"tied={tied}: {name} differs from PEFT's")


def trained_ids(root: pathlib.Path) -> list[int]:
    return json.loads((root / "run/adapter/adapter_config.json").read_text())["trainable_token_indices"]["embed_tokens"]


def test_special_tokens_in_plain_text_are_trained(tmp_path: pathlib.Path) -> None:
    root = prepare(tmp_path, untrained="alike")
    texts = root / "texts.jsonl"
    texts.write_text("".join(json.dumps({"text": f"Note {i}.<|unused_0|>" * 9}) + "\n" for i in range(40)))
    finetune(root, f"dataset.path={texts}", "validation.enable=false")
    assert trained_ids(root) == [3]
    write_chats(root / "chats.jsonl", question="{}<|unused_0|>")
    child = finetune(root, f"model.path={root}/run", f"job.dump_folder={root}/child", check=False)
    require_error(child, "would not learn to stop: the embedding of <|im_end|> is untrained")
    rhea("export", root / "run", root / "merged")
    finetune(root, f"model.path={root}/merged", f"job.dump_folder={root}/new")
    assert "trainable_token_indices" in (root / "new/adapter/adapter_config.json").read_text()


def test_a_checkpoint_has_the_tokens_of_its_earlier_rounds(tmp_path: pathlib.Path) -> None:
    root = prepare(tmp_path, untrained="alike")
    for start, run in (("base", "first"), ("first", "second"), ("second/checkpoint/step-4", "run")):
        finetune(root, f"model.path={root}/{start}", f"job.dump_folder={root}/{run}", "eval.enable=false")
    assert trained_ids(root) == [1, 2]


def test_an_adapter_trains_further_if_the_head_knows_its_stop_token(tmp_path: pathlib.Path) -> None:
    root = prepare(tmp_path, tied=False)
    weights = load_file(root / "base/model.safetensors")
    weights["model.embed_tokens.weight"][2] = 0
    save_file(weights, root / "base/model.safetensors")
    finetune(root, "adapter.train_tokens=none", "eval.enable=false")
    child = finetune(root, f"model.path={root}/run", f"job.dump_folder={root}/child", "eval.enable=false")
    assert "the embeddings of <|im_end|> stay untrained" in child.stderr


def test_an_untrained_stop_token_joins_the_named_ones(tmp_path: pathlib.Path) -> None:
    root = prepare(tmp_path, untrained="alike")
    finetune(root, "adapter.train_tokens=<|unused_0|>", "eval.enable=false")
    assert trained_ids(root) == [2, 3]


def test_a_random_row_among_trained_ones_is_trained(tmp_path: pathlib.Path) -> None:
    root = prepare(tmp_path, dim=128)
    weights = load_file(root / "base/model.safetensors")
    rows = weights["model.embed_tokens.weight"]
    rows[2:] += rows[0]  # trained rows share directions
    save_file(weights, root / "base/model.safetensors")
    finetune(root)
    assert trained_ids(root) == [1]
