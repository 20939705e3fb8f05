"""transformers_steps.py MODEL lora|full TOKENS RECOMPUTES: the baseline, three steps of transformers with PEFT.

It uses SDPA without a mask, 16-bit autocast and fused AdamW. Trained weights are fp32, as in Rhea.
"""

import sys

import torch
from peft import LoraConfig, get_peft_model
from transformers import AutoConfig, AutoModelForCausalLM, masking_utils


def half_dtype(device):
    is_old_gpu = device == "cuda" and torch.cuda.get_device_capability() < (8, 0)
    return torch.float16 if is_old_gpu else torch.bfloat16


def build(folder, kind, recomputes, device):
    dtype = half_dtype(device) if kind == "lora" else torch.float32
    with torch.device(device):
        model = AutoModelForCausalLM.from_config(AutoConfig.from_pretrained(folder), dtype=dtype, attn_implementation="sdpa")
    if recomputes:
        model.gradient_checkpointing_enable({"use_reentrant": False})
    if kind == "lora":
        model = get_peft_model(model, LoraConfig(r=16, lora_alpha=32, target_modules="all-linear"))
    torch.cuda.empty_cache()
    return model.train()


def prepare_step(folder, kind, tokens, recomputes, device="cuda"):
    """Returns a function that trains for one step and returns the loss."""
    # It reads positions from the device, where they have no values on the null runtime, and would then build a mask.
    masking_utils.find_packed_sequence_indices = lambda *_: None
    model = build(folder, kind, recomputes, device)
    trained = [parameter for parameter in model.parameters() if parameter.requires_grad]
    optimizer = torch.optim.AdamW(trained, fused=True)
    ids = torch.zeros(1, tokens, dtype=torch.long, device=device)

    def step():
        with torch.autocast(device, half_dtype(device)):
            loss = model(ids, labels=ids, use_cache=False).loss
        loss.backward()
        torch.nn.utils.clip_grad_norm_(trained, 1.0)
        optimizer.step()
        optimizer.zero_grad()
        return loss

    return step


def main(folder, kind, tokens, recomputes):
    step = prepare_step(folder, kind, int(tokens), recomputes == "1")
    for _ in range(3):
        step()


if __name__ == "__main__":
    main(*sys.argv[1:])
