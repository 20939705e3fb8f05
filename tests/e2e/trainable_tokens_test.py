"""Untrained chat tokens are detected and trained, with PEFT's trainable_token_indices as the oracle."""

import json

import numpy as np
import torch
from peft import PeftModel
from tokenizers import Tokenizer
from transformers import LlamaForCausalLM

from program import losses, require, rhea
from tiny_base import exported, finetune, prepare, write_chats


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
