"""A classifier of each family against transformers and llama.cpp, and its head against the same method in NumPy."""

import csv
import json
import random

import family_models
import numpy as np
import pretrained_test
import pytest
import torch
from common import post
from gguf_model_test import CASES as FOR_LLAMA_CPP
from gguf_model_test import write_tokenizer
from program import rhea
from stand_ins import ask_llama_cpp
from tiny_base import read_lines, require_error
from transformers import AutoModelForCausalLM, AutoTokenizer

LABELS = {"x": "xx", "y": "é y", "z": "+"}
CUT = ["llama_tied", "qwen3", "gemma3_text", "phi3", "smollm3", "granite4", "lfm2", "qwen3_5", "qwen3_moe"]


def make_base(folder, name, has_idle_layer=False):
    if name in FOR_LLAMA_CPP:
        options = pretrained_test.CASES[name] | FOR_LLAMA_CPP[name]
        pretrained_test.CASES[name] = {key: value for key, value in options.items() if value is not None}
        model = pretrained_test.make_model(name)
    else:
        model = family_models.make_model(name, **({"num_hidden_layers": 3} if name == "qwen3_moe" else {}))
    for key, tensor in model.model.layers[-1].state_dict().items() if has_idle_layer else ():
        if any(part in key for part in ("o_proj", "out_proj", "down_proj", "w2", "output_linear")):
            tensor.zero_()  # the layer adds nothing, so the run cuts it off
    model.save_pretrained(folder / "base")
    write_tokenizer(folder / "base")
    config = {"eos_token": "<|endoftext|>", "bos_token": "<|endoftext|>", "tokenizer_class": "PreTrainedTokenizerFast"}
    (folder / "base/tokenizer_config.json").write_text(json.dumps(config))
    return model


def write_rows(path, count, text_of):
    generator = random.Random(count)
    rows = [[text_of(letter, generator), LABELS[letter]] for letter in "xyz" * (count // 3)]
    with path.open("w", newline="") as file:
        csv.writer(file).writerows([["text", "label"], *rows])
    return rows


def clear_text(letter, generator):
    return f"{generator.randrange(1000)} xx\r\n{letter * 20}"


def fit(folder, **options):
    settings = ["model.path=base", "dataset.path=train.csv", "job.dump_folder=run", "classifier.prompt_rows=2"]
    return rhea("classifier", *settings, cwd=folder, **options)


def prompt_of(tokenizer, text):
    messages = [{"role": "user", "content": text}]
    return tokenizer.apply_chat_template(messages, add_generation_prompt=True, return_tensors="pt", return_dict=True)


@pytest.mark.parametrize("name", CUT)
def test_other_programs_write_the_label_and_stop(tmp_path, name):
    base = make_base(tmp_path, name, has_idle_layer=True)
    write_rows(tmp_path / "train.csv", 45, clear_text)
    rows = write_rows(tmp_path / "test.csv", 6, clear_text)
    expected = [label + "\r\n" for _, label in rows]
    fit(tmp_path)
    model = AutoModelForCausalLM.from_pretrained(tmp_path / "run/model")
    tokenizer = AutoTokenizer.from_pretrained(tmp_path / "run/model")
    assert name == "granite4" or model.config.num_hidden_layers < base.config.num_hidden_layers
    for (text, _), response in zip(rows, expected, strict=True):
        inputs = prompt_of(tokenizer, text)
        written = model.generate(**inputs, max_new_tokens=5)[0, inputs["input_ids"].shape[1] :]
        assert len(written) == 2 and tokenizer.decode(written, skip_special_tokens=True) == response

    def ask(url):
        chats = [[{"role": "system", "content": "Be kind."}, {"role": "user", "content": text}] for text, _ in rows]
        return [post(url + "/v1/chat/completions", messages=chat, temperature=0, max_tokens=5)["choices"][0] for chat in chats]

    rhea("export", "run", "run.gguf", "--type", "Q8_0", cwd=tmp_path)
    choices = ask_llama_cpp(tmp_path / "run.gguf", ask, exact=False)
    replies = [(choice["message"]["content"].strip(), choice["finish_reason"]) for choice in choices]
    assert replies == [(label, "stop") for _, label in rows]


@pytest.mark.parametrize("name", ["gpt2", "olmo2", "gemma4"])
def test_other_families_are_rejected_at_the_start(tmp_path, name):
    make_base(tmp_path, name)
    write_rows(tmp_path / "train.csv", 45, clear_text)
    require_error(fit(tmp_path, check=False), "cannot become a classifier")
    assert not (tmp_path / "run").exists()


def discriminant_scores(x, y, queries, shrinkage):
    """The textbook form, with a bias."""
    scale = x.std(0, ddof=1) + 0.1 * x.std(0, ddof=1).mean()
    scale *= np.linalg.norm(x.std(0, ddof=1) / scale)
    z, asked = (x - x.mean(0)) / scale, (queries - x.mean(0)) / scale
    means = np.stack([z[y == label].mean(0) for label in range(y.max() + 1)])
    inverse = np.linalg.inv((z - means[y]).T @ (z - means[y]) + shrinkage * np.eye(x.shape[1]))
    return np.stack([-np.einsum("ij,jk,ik->i", asked - mean, inverse, asked - mean) / 2 for mean in means], 1)


def test_the_model_is_a_discriminant_on_the_states_of_transformers(tmp_path):
    def noisy_text(letter, generator):
        return "".join(generator.choices("xyz" + letter, k=30))

    base = make_base(tmp_path, "llama")
    rows = write_rows(tmp_path / "train.csv", 240, noisy_text)
    tests = write_rows(tmp_path / "test.csv", 150, noisy_text)
    log = fit(tmp_path).stderr
    model = AutoModelForCausalLM.from_pretrained(tmp_path / "run/model")
    tokenizer = AutoTokenizer.from_pretrained(tmp_path / "run/model")
    depth = model.config.num_hidden_layers
    base.model.layers = base.model.layers[:depth]
    labels = sorted(LABELS.values())
    shrinkage = float(log.split(f"layer {depth}: ")[1].split("shrinkage ")[1].split()[0])
    with torch.no_grad():
        texts = [text for text, _ in rows] + labels + [text for text, _ in tests]
        states = np.stack([base.model(**prompt_of(tokenizer, text), use_cache=False)[0][0, -1].double() for text in texts])
        logits = np.stack([model(**prompt_of(tokenizer, text)).logits[0, -1, -len(labels) :] for text, _ in tests])
    y = np.array([labels.index(label) for label in [label for _, label in rows] + labels])
    expected = discriminant_scores(states[: len(y)], y, states[len(y) :], shrinkage)
    assert np.corrcoef((expected - expected.mean(1, keepdims=True)).ravel(), logits.ravel())[0, 1] > 0.995

    rhea("predict", "run", "dataset.path=test.csv", "--output", "predicted.jsonl", cwd=tmp_path)
    written = [row["predicted_label"] for row in read_lines(tmp_path / "predicted.jsonl")]
    assert written == [labels[i] for i in logits.argmax(1)]
    accuracy = np.mean([guess == label for guess, (_, label) in zip(written, tests, strict=True)])
    folds = json.loads((tmp_path / "run/eval/results.json").read_text())["summary"]["scores"][0]["value"]
    assert 0.5 < accuracy < 0.98 and abs(folds - accuracy) < 0.1
