#!/usr/bin/env python3
"""The yardstick of benchmarks/finetuning.py: steps of LoRA with transformers and PEFT. Prints one line of JSON.

A llama of 134M with random weights in fp32 or bf16, rank 8 on all linear layers, fused AdamW, eager or compiled.
"""
import argparse
import json
import time

import torch
from peft import LoraConfig, get_peft_model
from transformers import AutoConfig, AutoModelForCausalLM, LlamaConfig


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dtype", choices=["float32", "bfloat16"])
    parser.add_argument("rows", type=int)
    parser.add_argument("tokens", type=int)
    parser.add_argument("steps", type=int)
    parser.add_argument("--compile", action="store_true")
    parser.add_argument("--config", help="a config.json that replaces the llama")
    parser.add_argument("--experts", help="an implementation of transformers: adapts the experts with rank 2, and the rest with 16")
    args = parser.parse_args()
    torch.manual_seed(0)
    config = LlamaConfig(hidden_size=768, num_hidden_layers=12, num_attention_heads=12, intermediate_size=2048, vocab_size=32000,
                         max_position_embeddings=args.tokens, attn_implementation="sdpa")
    config = AutoConfig.from_pretrained(args.config) if args.config else config
    base = AutoModelForCausalLM.from_config(config, dtype=getattr(torch, args.dtype))
    targets = ["q_proj", "k_proj", "v_proj", "o_proj"] if "moe" in config.model_type else "all-linear"  # as in Rhea
    options = dict(r=8, lora_alpha=16)
    if args.experts:
        base.set_experts_implementation(args.experts)
        stacks = ["gate_up_proj", "down_proj"]
        options = dict(r=16, lora_alpha=32, target_parameters=stacks, rank_pattern=dict.fromkeys(stacks, 2))
    model = get_peft_model(base, LoraConfig(target_modules=targets, task_type="CAUSAL_LM", **options))
    forward = torch.compile(model) if args.compile else model
    trained = [parameter for parameter in model.parameters() if parameter.requires_grad]
    optimizer = torch.optim.AdamW(trained, lr=1e-4, fused=True)
    tokens = torch.randint(0, config.vocab_size, (args.rows, args.tokens))
    seconds, cpu_seconds = [], []
    for _ in range(args.steps):
        start, cpu_start = time.perf_counter(), time.process_time()
        forward(input_ids=tokens, labels=tokens).loss.backward()
        optimizer.step()
        optimizer.zero_grad()
        seconds.append(time.perf_counter() - start)
        cpu_seconds.append(time.process_time() - cpu_start)
    print(json.dumps({"seconds": seconds, "cpu_seconds": cpu_seconds}))


if __name__ == "__main__":
    main()
