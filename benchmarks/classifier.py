#!/usr/bin/env python3
"""Compares `rhea classifier` with LoRA, TF-IDF and MiniLM on tables of labels.

    classifier.py TASK... --methods head lora tfidf minilm --seeds 42 1 2

A TASK is a folder with train.csv and test.csv, whose columns are text and label. Prints a JSON line per run. Rhea's time is that
of the whole command with an empty cache, and a baseline's leaves out Python's imports. With --exports, a head's line also says on
how many test rows llama.cpp (Q8_0) and transformers give the label of `rhea predict`.
"""

import argparse
import json
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from banking_task import MODEL
from measure import RHEA, ROOT, measure
from quality.tasks import read_csv

ENCODER = "sentence-transformers/all-MiniLM-L6-v2"
Scores = dict[str, float]


def columns_of(path: Path) -> tuple[list[str], list[str]]:
    rows = read_csv(path)
    return [row["text"].strip() for row in rows], [row["label"].strip() for row in rows]


def agreement(first: list[str], second: list[str]) -> float:
    return statistics.mean(a == b for a, b in zip(first, second, strict=True))


def labels_of_llama_cpp(run: Path, texts: list[str]) -> list[str]:
    sys.path[:0] = [str(ROOT / "tests" / name) for name in ("export", "parity", "e2e")]
    from common import post
    from stand_ins import ask_llama_cpp

    def ask(url: str, text: str) -> str:
        reply = post(url + "/v1/chat/completions", messages=[{"role": "user", "content": text}], temperature=0, max_tokens=4)
        return str(reply["choices"][0]["message"]["content"]).strip()

    gguf = run.with_suffix(".gguf")
    measure([RHEA, "export", run, gguf, "--type", "Q8_0"])
    labels: list[str] = ask_llama_cpp(gguf, lambda url: [ask(url, text) for text in texts], None, context=4096, exact=False)
    return labels


def labels_of_transformers(run: Path, texts: list[str]) -> list[str]:
    """Computes the prompt's shared beginning once."""
    import torch
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer, model = AutoTokenizer.from_pretrained(run / "model"), AutoModelForCausalLM.from_pretrained(run / "model")
    prompts = [tokenizer.apply_chat_template([{"role": "user", "content": text}], return_dict=False) for text in ["", *texts]]
    shared = len(prompts[0]) - 8
    labels = []
    with torch.no_grad():
        cache = model(torch.tensor([prompts[0][:shared]])).past_key_values
        for prompt in prompts[1:]:
            logits = model(torch.tensor([prompt[shared:]]), cache=cache, logits_to_keep=1).logits
            labels.append(tokenizer.decode(logits[0, -1].argmax()).strip())
            cache.crop(shared - len(prompt))
    return labels


def run_rhea(method: str, task: Path, seed: int, folder: Path, arguments: argparse.Namespace) -> Scores:
    rhea, recipe = (RHEA, "classifier") if method == "head" else (arguments.lora_build, "finetune")
    run = folder / "run"
    files = [f"dataset.path={task}/train.csv", f"dataset.cache_folder={folder}/cache", f"job.dump_folder={run}"]
    settings = ["dataset.inputs=text", "dataset.outputs=label", f"debug.seed={seed}"]
    seconds = measure([rhea, recipe, f"model.path={arguments.model}", *files, *settings]).cpu_seconds
    measure([rhea, "predict", run, f"dataset.path={task}/test.csv", "--output", folder / "predicted.csv"])
    predicted = [row["predicted_label"] for row in read_csv(folder / "predicted.csv")]
    texts, labels = columns_of(task / "test.csv")
    own = json.loads((run / "eval/results.json").read_text())["models"][-1]["metrics"]["accuracy"]["value"]
    scores = {"accuracy": agreement(predicted, labels), "own_estimate": own, "cpu_seconds": seconds}
    if method == "head":
        scores["layers"] = json.loads((run / "model/config.json").read_text())["num_hidden_layers"]
    if method == "head" and arguments.exports:
        scores["llama_cpp"] = agreement(predicted, labels_of_llama_cpp(run, texts))
        scores["transformers"] = agreement(predicted, labels_of_transformers(run, texts))
    return scores


def tfidf_features(trained: list[str]) -> Callable[[list[str]], Any]:
    from sklearn.feature_extraction.text import TfidfVectorizer

    return TfidfVectorizer(analyzer="char_wb", ngram_range=(2, 5), sublinear_tf=True).fit(trained).transform  # type: ignore[no-any-return]


def minilm_features(_trained: list[str]) -> Callable[[list[str]], Any]:
    import torch
    from transformers import AutoModel, AutoTokenizer

    tokenizer, encoder = AutoTokenizer.from_pretrained(ENCODER), AutoModel.from_pretrained(ENCODER)

    def embed(texts: list[str]) -> Any:
        sums = torch.empty(len(texts), encoder.config.hidden_size)
        for rows in torch.tensor(list(map(len, texts))).argsort().split(32):
            batch = tokenizer([texts[i] for i in rows], padding=True, truncation=True, return_tensors="pt")
            with torch.no_grad():
                sums[rows] = (encoder(**batch).last_hidden_state * batch["attention_mask"][..., None]).sum(1)
        return torch.nn.functional.normalize(sums).numpy()

    return embed


def run_baseline(method: str, task: Path) -> Scores:
    from sklearn.linear_model import LogisticRegression

    (texts, labels), (tests, references) = columns_of(task / "train.csv"), columns_of(task / "test.csv")
    make_features = tfidf_features if method == "tfidf" else minilm_features
    make_features(texts[:2])  # imports
    start = time.process_time()
    features = make_features(texts)
    fitted = LogisticRegression(C=30, max_iter=200).fit(features(texts), labels)
    seconds = time.process_time() - start
    return {"accuracy": agreement(list(map(str, fitted.predict(features(tests)))), references), "cpu_seconds": seconds}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tasks", nargs="+", type=Path)
    parser.add_argument("--methods", nargs="+", choices=["head", "lora", "tfidf", "minilm"], default=["head"])
    parser.add_argument("--seeds", nargs="+", type=int, default=[42])
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--lora-build", type=Path, default=RHEA, help="the path of the rhea that trains LoRA")
    parser.add_argument("--exports", action="store_true")
    arguments = parser.parse_args()
    for task in arguments.tasks:
        for method in arguments.methods:
            is_baseline = method in ("tfidf", "minilm")
            for seed in arguments.seeds[:1] if is_baseline else arguments.seeds:
                with tempfile.TemporaryDirectory() as folder:
                    scores = run_baseline(method, task) if is_baseline else run_rhea(method, task, seed, Path(folder), arguments)
                run = {"task": task.name, "method": method, "seed": seed}
                print(json.dumps(run | {name: round(value, 4) for name, value in scores.items()}), flush=True)


if __name__ == "__main__":
    main()
