"""transformers_steps.py MODEL lora|full TOKENS RECOMPUTES: the baseline, three steps of transformers with PEFT.

It uses SDPA without a mask, bf16 autocast and fused AdamW. Trained weights are fp32, as in Rhea.
"""

import sys

import torch
from peft import LoraConfig, get_peft_model
from transformers import AutoConfig, AutoModelForCausalLM, masking_utils


def build(folder, kind, recomputes):
    dtype = torch.bfloat16 if kind == "lora" else torch.float32
    with torch.device("cuda"):
        model = AutoModelForCausalLM.from_config(AutoConfig.from_pretrained(folder), dtype=dtype, attn_implementation="sdpa")
    if recomputes:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    if kind == "lora":
        model = get_peft_model(model, LoraConfig(r=16, lora_alpha=32, target_modules="all-linear"))
    torch.cuda.empty_cache()
    return model.train()


def main(folder, kind, tokens, recomputes):
    # It reads positions from the device, where they have no values, and would then build a mask.
    masking_utils.find_packed_sequence_indices = lambda *_: None
    model = build(folder, kind, recomputes == "1")
    trained = [parameter for parameter in model.parameters() if parameter.requires_grad]
    optimizer = torch.optim.AdamW(trained, fused=True)
    ids = torch.zeros(1, int(tokens), dtype=torch.long, device="cuda")
    for _ in range(3):
        with torch.autocast("cuda", torch.bfloat16):
            loss = model(ids, labels=ids, use_cache=False).loss
        loss.backward()
        torch.nn.utils.clip_grad_norm_(trained, 1.0)
        optimizer.step()
        optimizer.zero_grad()


if __name__ == "__main__":
    main(*sys.argv[1:])
