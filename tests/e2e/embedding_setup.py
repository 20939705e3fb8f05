"""Pairs for examples/recipes/embedding.cpp, and their scores by the recipe and by transformers with PEFT."""

import json
import pathlib

from program import BIN, metrics, rhea
from safetensors.numpy import load_file

EXAMPLE = BIN / "example_embedding"


def write_pairs(path, pairs):
    pathlib.Path(path).write_text("".join(json.dumps({"query": query, "document": text}) + "\n" for query, text in pairs))


def validations(run):
    return {line["step"]: line["validation_loss"] for line in metrics(run) if "validation_loss" in line}


def reference_scores(base, run, pairs, is_trained=True):
    """Returns the mean loss and recall@10 among all the pairs, by transformers and PEFT."""
    import torch
    from peft import PeftModel
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained(base, padding_side="right")
    tokenizer.pad_token = tokenizer.eos_token
    model = AutoModelForCausalLM.from_pretrained(base, dtype=torch.float32)
    decoder = (PeftModel.from_pretrained(model, f"{run}/adapter").base_model.model if is_trained else model).model
    head = {name: torch.from_numpy(values) for name, values in load_file(f"{run}/recipe_parameters.safetensors").items()}

    @torch.no_grad()
    def embed(texts):
        batch = tokenizer([" " + text for text in texts], padding=True, add_special_tokens=False, return_tensors="pt")
        pooled = (decoder(batch.input_ids).last_hidden_state * batch.attention_mask[..., None]).sum(1)
        return torch.nn.functional.normalize(pooled @ head["projection.weight"].T if is_trained else pooled, dim=1)

    logits = embed([query for query, _ in pairs]) @ embed([text for _, text in pairs]).T * head["log_scale"].exp()
    recall = ((logits > logits.diagonal()[:, None]).sum(1) < 10).float().mean()
    return torch.nn.functional.cross_entropy(logits, torch.arange(len(pairs))).item(), recall.item()


def own_scores(run, pairs, *overrides):
    """Returns the same by the recipe, from a step without an update that has all the pairs."""
    write_pairs("scored.jsonl", pairs)
    steps = [f"training.global_batch_size={len(pairs)}", "dataset.epochs=1", "validation.enable=false", "optimizer.lr=1e-30"]
    best = f"{run}/best/step-{min(validations(run), key=validations(run).get)}"
    start = [f"checkpoint.initial_load_path={best}", "checkpoint.exclude_from_loading=data", "embedding.pairs=scored.jsonl"]
    rhea("run", EXAMPLE, *overrides, *steps, *start, "job.dump_folder=scored", timeout=1200)
    (line,) = metrics("scored")
    return line["loss"], line["train_recall_at_10"]
