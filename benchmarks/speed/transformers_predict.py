"""Generates a response to each prompt with transformers and a merged adapter, and prints the seconds without loading.

transformers_predict.py ADAPTER PROMPTS.json DTYPE BATCH_SIZE
"""

import json
import sys
import time
from pathlib import Path

import torch
from peft import AutoPeftModelForCausalLM
from transformers import AutoTokenizer


def main(adapter: str, prompts_file: str, dtype: str, batch_size: int) -> None:
    tokenizer = AutoTokenizer.from_pretrained(adapter, padding_side="left")
    model = AutoPeftModelForCausalLM.from_pretrained(adapter, dtype=getattr(torch, dtype)).merge_and_unload()
    prompts = sorted(json.loads(Path(prompts_file).read_text()), key=len)  # for less padding
    start = time.perf_counter()
    for first in range(0, len(prompts), batch_size):
        chats = [[{"role": "user", "content": prompt}] for prompt in prompts[first : first + batch_size]]
        inputs = tokenizer.apply_chat_template(chats, add_generation_prompt=True, padding=True, return_tensors="pt")
        with torch.inference_mode():
            model.generate(**inputs, max_new_tokens=64, do_sample=False)
    print(json.dumps({"seconds": [time.perf_counter() - start]}))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4]))
