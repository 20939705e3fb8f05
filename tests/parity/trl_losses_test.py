"""Ten steps of rhea dpo and rhea distill against TRL's losses, and rhea eval's preference and KL scores against transformers.

The optimizer is plain SGD, so that the change of the weights is the sum of the gradients.
"""

import itertools
import json
import os
import pathlib
import random

import torch
from datasets import Dataset
from peft import LoraConfig, PeftModel, get_peft_model
from program import WORDS, metrics, require, rhea
from tiny_base import make_base
from transformers import AutoModelForCausalLM, AutoTokenizer
from trl import DPOConfig, DPOTrainer
from trl.experimental.cpo import CPOConfig, CPOTrainer
from trl.experimental.gkd import GKDTrainer
from trl.experimental.orpo import ORPOConfig, ORPOTrainer

STEPS, SEQ_LEN, TOLERANCE = 10, 256, 1e-4
# TRL also trains on what a template puts after the end-of-turn token, so this one puts nothing there.
TEMPLATE = (
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>{% endfor %}"
    "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
)


def make_model(folder, **options):
    base = make_base(folder, **options)
    tokens = {"bos_token": "<|im_start|>", "eos_token": "<|im_end|>", "pad_token": "<|endoftext|>"}
    (base / "tokenizer_config.json").write_text(json.dumps(tokens | {"chat_template": TEMPLATE, "add_bos_token": False}))
    return base


def make_adapter(base, folder):
    """Its B matrices are not zero, so a reference without the adapter gives other losses."""
    torch.manual_seed(0)
    config = LoraConfig(r=4, lora_alpha=4, target_modules="all-linear", init_lora_weights=False)
    get_peft_model(AutoModelForCausalLM.from_pretrained(base), config).save_pretrained(folder)
    return folder


def load(base, adapter=None):
    model = AutoModelForCausalLM.from_pretrained(base)
    return PeftModel.from_pretrained(model, adapter, is_trainable=True) if adapter else model


def write_records(path, records):
    pathlib.Path(path).write_text("".join(json.dumps(record) + "\n" for record in records))
    return records


def random_pairs(count):
    words = random.Random(0)

    def turn(role):
        return [{"role": role, "content": " ".join(words.sample(WORDS, words.randint(1, 3)))}]

    return [{"prompt": turn("user"), "chosen": turn("assistant"), "rejected": turn("assistant")} for _ in range(count)]


def first_fit(lengths):
    rows = []
    for i, length in enumerate(lengths):
        row = next((row for row in rows if sum(lengths[j] for j in row) + length <= SEQ_LEN), None)
        row.append(i) if row else rows.append([i])
    require(len(rows) >= STEPS, "too few examples")
    return rows[:STEPS]


def train_rhea(recipe, folder, start, lr, *settings):
    run = pathlib.Path(folder) / f"run{len(os.listdir(folder))}"
    rhea(
        recipe,
        f"model.path={start}",
        f"dataset.path={folder}/data.jsonl",
        f"dataset.cache_folder={folder}/cache",
        f"job.dump_folder={run}",
        f"training.steps={STEPS}",
        f"training.seq_len={SEQ_LEN}",
        "training.global_batch_size=1",
        "dataset.shuffle=false",
        "dataset.packing=first_fit",
        "training.mixed_precision_param=float32",
        "training.max_norm=0",
        "optimizer.name=SGD",
        f"optimizer.lr={lr}",
        "lr_scheduler.warmup_steps=0",
        "lr_scheduler.min_lr_factor=1",
        "validation.enable=false",
        "adapter.train_tokens=none",
        "metrics.log_freq=1",
        *settings,
    )
    return run


def compare(name, run, base, model, losses, lr):
    """Trains `model` on `losses`, a generator, and compares each step and the result with the run."""
    trained = {key: value for key, value in model.named_parameters() if value.requires_grad}
    start = {key: value.detach().clone() for key, value in trained.items()}
    optimizer, errors = torch.optim.SGD(trained.values(), lr=lr), []
    for line, loss in zip(metrics(run), losses, strict=True):
        loss.backward()
        norm = torch.nn.utils.get_total_norm([value.grad for value in trained.values()])
        errors += [abs(line["loss"] / loss.item() - 1), abs(line["grad_norm"] / norm.item() - 1)]
        optimizer.step()
        optimizer.zero_grad()
    ours = dict((load(base, run / "adapter") if (run / "adapter").exists() else load(run / "model")).named_parameters())
    weights_error = max(((ours[key] - value).norm() / (value - start[key]).norm()).item() for key, value in trained.items())
    print(f"{name}: losses and gradient norms differ by {max(errors):.1e}, summed gradients by {weights_error:.1e}")
    require(max(*errors, weights_error) < TOLERANCE, f"{name} differs from TRL")


def trl_trainer(loss, model, base, records, folder):
    common = {"output_dir": f"{folder}/trl", "use_cpu": True, "bf16": False, "report_to": [], "gradient_checkpointing": False}
    parts = {"train_dataset": Dataset.from_list(records), "processing_class": AutoTokenizer.from_pretrained(base)}
    if loss == "simpo":
        return CPOTrainer(model, args=CPOConfig(loss_type=loss, beta=2.0, cpo_alpha=0, max_length=SEQ_LEN, **common), **parts)
    if loss == "orpo":
        return ORPOTrainer(model, args=ORPOConfig(max_length=SEQ_LEN, **common), **parts)
    return DPOTrainer(model, args=DPOConfig(loss_type=loss.split("_"), **common), **parts)


def trl_losses(trainer):
    def positions(pair):
        if "prompt_ids" in pair:
            return 2 * len(pair["prompt_ids"]) + len(pair["chosen_ids"]) + len(pair["rejected_ids"]) - 2
        return len(pair["chosen_input_ids"]) + len(pair["rejected_input_ids"]) - 2

    pairs = list(trainer.train_dataset)
    for row in first_fit([positions(pair) for pair in pairs]):
        yield trainer.compute_loss(trainer.model, trainer.data_collator([pairs[i] for i in row]))


def preference_losses_match(folder):
    base = make_model(f"{folder}/base")
    adapter = make_adapter(base, f"{folder}/adapter")
    records = write_records(f"{folder}/data.jsonl", [pair for pair in random_pairs(50) if pair["chosen"] != pair["rejected"]])
    for loss, lr in ("sigmoid", 0.1), ("sigmoid_sft", 0.02), ("ipo", 0.01), ("simpo", 0.1), ("orpo", 0.1):
        run = train_rhea("dpo", folder, adapter, lr, f"dpo.loss={loss}")
        trainer = trl_trainer(loss, load(base, adapter), base, records, folder)
        compare(loss, run, base, trainer.model, trl_losses(trainer), lr)


def plain_texts_match_with_all_weights(folder):
    base = make_model(f"{folder}/base", tied=False)
    texts = [{name: turns[0]["content"] for name, turns in pair.items()} for pair in random_pairs(90)]
    texts = [pair for pair in texts if pair["chosen"][0] != pair["rejected"][0]]
    implicit = [{name: f"{pair['prompt']} {pair[name]}" for name in ("chosen", "rejected")} for pair in texts]
    for name, records in ("explicit prompts", texts), ("implicit prompts", implicit):
        write_records(f"{folder}/data.jsonl", records)
        run = train_rhea(
            "dpo", folder, base, 0.02, "dataset.format=preference_text", "adapter.kind=none", "dpo.loss=ipo", "dpo.beta=0.5"
        )
        trainer = trl_trainer("ipo", load(base), base, records, folder)
        trainer.beta = 0.5
        compare(name, run, base, trainer.model, trl_losses(trainer), 0.02)


def tokenize(tokenizer, prompt, response):
    """Returns the ids of the chat, and the labels of its response."""
    ids = tokenizer.apply_chat_template(prompt + response)["input_ids"]
    begin = len(tokenizer.apply_chat_template(prompt, add_generation_prompt=True)["input_ids"])
    return torch.tensor(ids), torch.tensor([-100] * begin + ids[begin:])


def trl_kl(student, teacher, chats, is_reverse, temperature=1.0):
    ids, labels = (
        torch.nn.utils.rnn.pad_sequence(column, True, pad)
        for column, pad in zip(zip(*chats, strict=True), (0, -100), strict=True)
    )
    with torch.no_grad():
        targets = teacher(ids).logits[:, :-1]
    return GKDTrainer.generalized_jsd_loss(student(ids).logits[:, :-1], targets, labels[:, 1:], float(is_reverse), temperature)


def kl_losses_match(folder):
    base, teacher = make_model(f"{folder}/base"), make_model(f"{folder}/teacher", seed=1, tied=False)
    adapter, tokenizer, pairs = make_adapter(base, f"{folder}/adapter"), AutoTokenizer.from_pretrained(base), random_pairs(80)
    write_records(f"{folder}/data.jsonl", [{"messages": pair["prompt"] + pair["chosen"]} for pair in pairs])
    chats = [tokenize(tokenizer, pair["prompt"], pair["chosen"]) for pair in pairs]
    rows = first_fit([len(ids) - 1 for ids, _ in chats])
    for loss, (start, temperature) in itertools.product(("forward_kl", "reverse_kl"), ((adapter, 1.0), (None, 2.0))):
        run = train_rhea(
            "distill",
            folder,
            start or base,
            0.2,
            f"distill.teacher={teacher}",
            f"distill.loss={loss}",
            f"distill.temperature={temperature}",
            f"adapter.kind={'lora' if start else 'none'}",
        )
        student, theirs = load(base, start), load(teacher)
        losses = (trl_kl(student, theirs, [chats[i] for i in row], loss == "reverse_kl", temperature) for row in rows)
        compare(f"{loss} at temperature {temperature}", run, base, student, losses, 0.2)


def evaluate(folder, *arguments):
    rhea(
        "eval",
        *arguments,
        f"dataset.path={folder}/data.jsonl",
        f"dataset.cache_folder={folder}/cache",
        f"eval.output={folder}/eval",
    )
    models = json.loads(pathlib.Path(f"{folder}/eval/results.json").read_text())["models"]
    return [{name: metric["value"] for name, metric in model["metrics"].items()} for model in models]


@torch.no_grad()
def eval_scores_match(folder):
    base, teacher = make_model(f"{folder}/base"), make_model(f"{folder}/teacher", seed=1)
    adapter, tokenizer = make_adapter(base, f"{folder}/adapter"), AutoTokenizer.from_pretrained(base)
    pairs = write_records(f"{folder}/data.jsonl", [pair for pair in random_pairs(40) if pair["chosen"] != pair["rejected"]])
    chosen, rejected = ([tokenize(tokenizer, pair["prompt"], pair[name]) for pair in pairs] for name in ("chosen", "rejected"))

    def margins(model, is_mean=False):
        def logprob(ids, labels):
            return -model(ids[None], labels=labels[None]).loss * (1 if is_mean else (labels != -100).sum())

        return torch.stack([logprob(*good) - logprob(*bad) for good, bad in zip(chosen, rejected, strict=True)])

    tuned = load(base, adapter)
    expected = {
        "reward_accuracy": margins(tuned) > margins(load(base)),
        "accuracy": margins(tuned) > 0,
        "accuracy_norm": margins(tuned, is_mean=True) > 0,
    }
    before, after = evaluate(folder, adapter)
    require(before["reward_accuracy"] == 0.5, f"the baseline ties with itself: {before}")
    margin = (margins(tuned) - margins(load(base))).mean().item()
    require(abs(after["reward_margin"] - margin) < TOLERANCE, f"reward_margin: {after}, expected {margin}")
    for name, wins in expected.items():
        require(abs(after[name] - wins.double().mean()) < 1e-9, f"{name}: {after}, expected {wins.double().mean()}")

    write_records(f"{folder}/data.jsonl", [{"messages": pair["prompt"] + pair["chosen"]} for pair in pairs])
    _, after = evaluate(folder, adapter, f"eval.teacher={teacher}", "eval.max_new_tokens=1", "--nproc=2")
    for name in "kl", "reverse_kl":
        kl = trl_kl(tuned, load(teacher), chosen, name == "reverse_kl").item()
        require(abs(after[name] / kl - 1) < TOLERANCE, f"{name}: {after}, expected {kl}")
