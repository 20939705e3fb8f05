#!/usr/bin/env python3
"""Fine-tunes SmolLM2-135M-Instruct briefly, and measures how much of each run's gain its exports keep in other programs.

    kept_update.py DATA FOLDER

DATA is that of quality/tasks.py. A gain is the change of a held-out score from the base to the run, both exported in the same
way. The reference is the gain between their F32 folders in transformers. The score is the log-probability of the response for
SFT, that of the chosen minus that of the rejected one for DPO, and the probability of the right answer for GRPO. Runs are kept
in FOLDER, so the benchmark continues where it stopped.
"""

import argparse
import concurrent.futures
import math
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import torch
from banking_task import MODEL
from measure import RHEA, ROOT, measure
from responses import read_records, write_records
from transformers import AutoModelForCausalLM, AutoTokenizer

sys.path.insert(0, str(ROOT / "tests" / "export"))
from common import post
from stand_ins import ask_llama_cpp

METHODS = {"LoRA": [], "QLoRA": ["model.quantize=q8_0"], "full": ["adapter.kind=none"]}
# The destination and the options of each export.
EXPORTS = {
    "F32": ["exact", "--type", "F32"],
    "folder": ["folder"],
    "GGUF": ["default.gguf"],
    "Q8_0": ["q8.gguf", "--type", "Q8_0"],
}
TRAINED, TESTED, SLOTS = 130, 40, 8


@dataclass
class Sequence:
    prompt: list[int]
    response: list[int]


def write_data(data: Path, folder: Path) -> None:
    pairs = read_records(data / "politeness/train.jsonl")[:TRAINED]
    write_records(folder / "dpo.jsonl", pairs)
    write_records(folder / "finetune.jsonl", [{"prompt": pair["prompt"], "response": pair["chosen"]} for pair in pairs])
    subprocess.run([ROOT / "tools/larger_number.sh", folder], check=True)
    write_records(folder / "grpo.jsonl", read_records(folder / "train.jsonl")[::37])


def train(recipe: str, method: str, folder: Path) -> Path:
    """The learning rates are the defaults."""
    run = folder / f"{recipe}-{method}"
    settings = [
        *METHODS[method],
        f"job.dump_folder={run}",
        f"dataset.cache_folder={folder}/cache",
        "eval.enable=false",
        "result.answers=0",
        "validation.share=0.08",
    ]
    if recipe == "grpo":
        settings += ["grpo.rewards=exact_match,regex", r"grpo.regex=^\d", "grpo.max_new_tokens=4", "training.seq_len=256"]
        settings += ["grpo.group_size=8", "training.global_batch_size=8", "training.steps=45"]
    else:
        settings += ["dataset.epochs=1", "adapter.replay=0"]
    if not (run / "result.json").exists():
        measure([RHEA, recipe, MODEL, folder / f"{recipe}.jsonl", *settings])
    return run


def test_sequences(recipe: str, data: Path, folder: Path) -> list[Sequence]:
    tokenizer = AutoTokenizer.from_pretrained(MODEL)
    columns = {"finetune": ["chosen"], "dpo": ["chosen", "rejected"], "grpo": ["answer"]}[recipe]
    records = read_records(folder / "test.jsonl")[::4] if recipe == "grpo" else read_records(data / "politeness/test.jsonl")
    records = [record for record in records if all(record[column].isascii() for column in columns)]  # as the grammar needs
    sequences = []
    for record in records[:TESTED]:
        chat = [{"role": "user", "content": record["prompt"]}]
        prompt = tokenizer.encode(str(tokenizer.apply_chat_template(chat, add_generation_prompt=True, tokenize=False)))
        sequences += [Sequence(prompt, tokenizer.encode(record[column])) for column in columns]
    return sequences


def logprobs_in_transformers(model: Path | str, sequences: list[Sequence]) -> list[float]:
    loaded = AutoModelForCausalLM.from_pretrained(model, dtype=torch.float32).requires_grad_(False)

    def logprob(each: Sequence) -> float:
        logits = loaded(torch.tensor([each.prompt + each.response[:-1]]), logits_to_keep=len(each.response)).logits[0]
        return -float(torch.nn.functional.cross_entropy(logits, torch.tensor(each.response), reduction="sum"))

    return [logprob(each) for each in sequences]


def logprobs_in_llama_cpp(model: Path, sequences: list[Sequence]) -> list[float]:
    """A grammar forces each response's tokens, and the server reports their probabilities before the grammar."""

    def logprob(url: str, each: Sequence) -> float:
        grammar = "root ::= " + " ".join(f"<[{token}]>" for token in each.response)
        reply = post(url + "/completion", prompt=each.prompt, grammar=grammar, n_predict=len(each.response), n_probs=1)
        tokens = reply["completion_probabilities"]
        assert [token["id"] for token in tokens] == each.response
        return float(sum(token["logprob"] for token in tokens))

    def ask_all(url: str) -> list[float]:
        with concurrent.futures.ThreadPoolExecutor(SLOTS) as pool:
            return list(pool.map(lambda each: logprob(url, each), sequences))

    options = {"threads": torch.get_num_threads(), "parallel": SLOTS, "context": SLOTS * 256, "exact": False}
    found: list[float] = ask_llama_cpp(model, ask_all, timeout=None, **options)
    return found


def score(recipe: str, logprobs: list[float]) -> float:
    if recipe == "dpo":
        return statistics.mean(logprobs[::2]) - statistics.mean(logprobs[1::2])
    return statistics.mean(map(math.exp, logprobs) if recipe == "grpo" else logprobs)


def score_exports(recipe: str, model: Path | str, folder: Path, sequences: list[Sequence]) -> dict[str, float]:
    scores = {}
    for name, (destination, *options) in EXPORTS.items():
        with tempfile.TemporaryDirectory(dir=folder) as scratch:
            path = Path(scratch, destination)
            measure([RHEA, "export", model, path, *options])
            scores[name] = score(recipe, (logprobs_in_llama_cpp if path.suffix else logprobs_in_transformers)(path, sequences))
    return scores


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--recipes", nargs="+", default=["finetune", "dpo", "grpo"])
    parser.add_argument("--methods", nargs="+", default=list(METHODS), choices=METHODS)
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    write_data(arguments.data, arguments.folder)
    for recipe in arguments.recipes:
        sequences = test_sequences(recipe, arguments.data, arguments.folder)
        base = score_exports(recipe, MODEL, arguments.folder, sequences)
        for method in arguments.methods:
            tuned = score_exports(recipe, train(recipe, method, arguments.folder), arguments.folder, sequences)
            gains = {name: tuned[name] - base[name] for name in EXPORTS}
            shares = ", ".join(f"{name} {100 * gain / gains['F32']:.1f} %" for name, gain in gains.items() if name != "F32")
            print(f"{recipe}, {method}: from {base['F32']:.4g} to {tuned['F32']:.4g}; kept by {shares}", flush=True)


if __name__ == "__main__":
    main()
