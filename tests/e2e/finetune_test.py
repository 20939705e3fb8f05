"""Fine-tuning as people use it, on a tiny random model of transformers with a ChatML tokenizer: killed and resumed, opened by
PEFT, transformers and llama.cpp, refused where it would go wrong.
"""
import json
import os
import pathlib
import random
import signal
import subprocess
import time

import pytest
import torch
from peft import PeftModel
from tokenizers import ByteLevelBPETokenizer, Tokenizer
from transformers import AutoModelForCausalLM, AutoTokenizer, LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

from program import BIN, logged_step, metrics, repeats, require, rhea, tensors, wait_until_step

pytestmark = pytest.mark.scalable

STEPS = 24
CHATML = ("{% for m in messages %}{{ '<|im_start|>' + m.role + '\\n' + m.content + '<|im_end|>\\n' }}{% endfor %}"
          "{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}")


@pytest.fixture
def kills():
    return repeats(short=4, long=30)


def make_tokenizer():
    """With SmolLM2's special tokens and their ids."""
    bpe = ByteLevelBPETokenizer()
    bpe.train_from_iterator(["user\nWhat comes after 1?\nassistant\nAfter 1 comes 2.\nWord 1 of a book."] * 2, show_progress=False,
                            special_tokens=["<|endoftext|>", "<|im_start|>", "<|im_end|>"])
    return PreTrainedTokenizerFast(tokenizer_object=Tokenizer.from_str(bpe.to_str()), bos_token="<|im_start|>", eos_token="<|im_end|>",
                                   chat_template=CHATML)


def make_model(folder, seed=0, eos_token_id=2):
    tokenizer = make_tokenizer()
    torch.manual_seed(seed)
    config = LlamaConfig(vocab_size=len(tokenizer), hidden_size=64, intermediate_size=128, num_hidden_layers=2, num_attention_heads=4,
                         num_key_value_heads=2, head_dim=32, max_position_embeddings=512, bos_token_id=1, eos_token_id=eos_token_id,
                         tie_word_embeddings=True, initializer_range=0.1)
    LlamaForCausalLM(config).save_pretrained(folder)
    tokenizer.save_pretrained(folder)


def write_chats(path, count=60):
    with open(path, "w", encoding="utf-8") as file:
        for i in range(count):
            messages = [{"role": "user", "content": f"What comes after {i}?"}, {"role": "assistant", "content": f"After {i} comes {i + 1}."}]
            file.write(json.dumps({"messages": messages}) + "\n")
    return path


def settings(folder, **overrides):
    values = {"model.path": f"{folder}/base", "dataset.path": f"{folder}/chats.jsonl", "dataset.cache_folder": f"{folder}/cache",
              "job.dump_folder": f"{folder}/run", "adapter.rank": 4, "training.steps": STEPS, "training.seq_len": 128,
              "training.mixed_precision_param": "float32", "dataset.epochs": 0, "optimizer.lr": 0.01, "checkpoint.interval": 1,
              "validation.share": 0.1, "validation.freq": 1000, "metrics.log_freq": 1, "result.answers": 1, "result.answer_tokens": 8}
    values.update({key.replace("__", "."): value for key, value in overrides.items()})
    return [f"{key}={value}" for key, value in values.items()]


def prepare(folder):
    make_model(f"{folder}/base")
    write_chats(f"{folder}/chats.jsonl")


def killed_runs_end_with_the_same_bits(folder, kills):
    prepare(folder)
    steps = 20 + 5 * kills
    result = rhea("finetune", *settings(folder, training__steps=steps))
    require("What comes after" in result.stdout and "now" in result.stdout, f"no answers at the end:\n{result.stdout}")
    random.seed(int(os.environ.get("SEED", "1")))
    arguments = settings(folder, training__steps=steps, job__dump_folder=f"{folder}/killed")
    for number in range(kills + 1):
        is_last = number == kills  # aims at the writing of the result, which may finish first
        process = subprocess.Popen([BIN / "rhea", "finetune", *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until_step(process, f"{folder}/killed", steps if is_last else logged_step(f"{folder}/killed") + 3)
        time.sleep(random.uniform(0, 0.05 if is_last else 0.005))
        process.send_signal(signal.SIGKILL)
        require(process.wait() == -signal.SIGKILL or is_last, f"the run exited with {process.returncode} before kill {number + 1}")
        for name in ("adapter", "adapter.gguf"):
            path = pathlib.Path(folder) / "killed" / name
            require(not path.exists() or rhea("generate", path.parent, "One", "generate.max_new_tokens=2"), "half a result was left")
    rhea("finetune", *arguments)
    whole, killed = (pathlib.Path(folder) / name for name in ("run", "killed"))
    for part in (f"checkpoint/step-{steps}", "adapter"):
        ours, theirs = tensors(killed / part), tensors(whole / part)
        require(len(ours) >= 28 and ours == theirs, f"{part}: other bits after {kills} kills")
    size = sum(len(data) for data in tensors(whole / "adapter").values())
    saved = sum(len(data) for data in tensors(whole / f"checkpoint/step-{steps}").values())
    require(saved <= 4 * size, f"a checkpoint holds {saved} bytes of tensors, the adapter {size}")


def other_programs_say_the_same(folder):
    prepare(folder)
    rhea("finetune", *settings(folder, result__merged_model="true"))
    question = "What comes after 7?"
    answer = rhea("chat", f"{folder}/run/adapter", "chat.temperature=0", "chat.max_new_tokens=12", input=question + "\n").stdout.strip()
    tokenizer = AutoTokenizer.from_pretrained(f"{folder}/base")
    prompt = tokenizer.apply_chat_template([{"role": "user", "content": question}], add_generation_prompt=True, return_tensors="pt",
                                           return_dict=True)
    base = AutoModelForCausalLM.from_pretrained(f"{folder}/base", dtype=torch.float32)
    tuned = PeftModel.from_pretrained(base, f"{folder}/run/adapter")

    def says(model):
        tokens = model.generate(**prompt, max_new_tokens=12, do_sample=False)[0, prompt["input_ids"].shape[1]:]
        return tokenizer.decode(tokens, skip_special_tokens=True).strip()

    require(says(tuned) == answer, f"PEFT says {says(tuned)!r}, rhea chat {answer!r}")
    merged = tuned.merge_and_unload().state_dict()
    ours = AutoModelForCausalLM.from_pretrained(f"{folder}/run/model", dtype=torch.float32).state_dict()
    worst = max(float((ours[name] - merged[name]).abs().max() / merged[name].abs().max()) for name in merged)
    require(worst < 2**-7, f"the merged model is {worst} off, more than bfloat16 rounds")


def all_weights_can_be_trained(folder):
    prepare(folder)
    rhea("finetune", *settings(folder, adapter__kind="none", training__steps=12, optimizer__weight_decay=0))
    require(not (pathlib.Path(folder) / "run/adapter").exists(), "a full fine-tune wrote an adapter")
    base, tuned = (AutoModelForCausalLM.from_pretrained(f"{folder}/{name}", dtype=torch.float32) for name in ("base", "run/model"))
    # Compared in bfloat16, so that rounding the saved model does not count as a change.
    frozen = [name for name, weight in base.named_parameters() if torch.equal(weight.bfloat16(), tuned.get_parameter(name).bfloat16())]
    require(not frozen, f"these weights did not change: {frozen}")
    tokenizer = AutoTokenizer.from_pretrained(f"{folder}/base")
    prompt = tokenizer.apply_chat_template([{"role": "user", "content": "What comes after 17?"}], add_generation_prompt=True, return_dict=False)
    response = tokenizer.encode("After 17 comes 18.<|im_end|>")
    tokens, labels = torch.tensor([prompt + response]), torch.tensor([[-100] * len(prompt) + response])
    before, after = (model(tokens, labels=labels).loss.item() for model in (base, tuned))
    require(after < 0.75 * before, f"the loss of a response went from {before} to {after}")


def ranks_are_one(folder):
    """Adapters and all weights learn the same on one rank, on two copies and on two shards."""
    prepare(folder)
    for kind in ("lora", "none"):
        wanted = None
        for ranks, shards in ((1, 1), (2, 1), (2, 2)):
            run = f"{folder}/{kind}-{ranks}-{shards}"
            rhea("run", "finetune", "--nproc", ranks, *settings(folder, adapter__kind=kind, training__steps=6, optimizer__lr=0.001, training__local_batch_size=1,
                                                                training__global_batch_size=4, parallelism__data_parallel_shard_degree=shards,
                                                                parallelism__data_parallel_replicate_degree=-1, job__dump_folder=run), env={"OMP_NUM_THREADS": "1"})
            found = [line["loss"] for line in metrics(run) if "loss" in line]
            wanted = wanted or found
            require(len(found) == 6 and all(abs(a - b) <= 1e-5 * b for a, b in zip(found, wanted)), f"{kind}, {ranks} ranks, {shards} shards: {found} instead of {wanted}")
            require(os.path.exists(f"{run}/{'adapter' if kind == 'lora' else 'model'}"), f"{run} left no result")


def a_result_is_that_of_the_newest_step(folder):
    """A run that was stopped right before it wrote its result writes it when it is started again."""
    prepare(folder)
    run = pathlib.Path(folder) / "run"
    rhea("finetune", *settings(folder, training__steps=2))
    early = tensors(run / "adapter")
    rhea("finetune", *settings(folder, training__steps=4))
    late = tensors(run / "adapter")
    require(early != late and json.loads((run / "result.json").read_text())["step"] == 4, "the longer run has no result of its own")
    (run / "result.json").write_text(json.dumps(json.loads((run / "result.json").read_text()) | {"step": 2}))
    (run / "adapter.gguf").unlink()
    rhea("finetune", *settings(folder, training__steps=4))
    require((run / "adapter.gguf").exists() and tensors(run / "adapter") == late, "the missing result was not written")
    require("nothing to do" in rhea("finetune", *settings(folder, training__steps=4)).stderr, "a run that has its result trains again")


def a_new_run_leaves_the_old_result_alone(folder):
    prepare(folder)
    run = pathlib.Path(folder) / "run"
    once = dict(checkpoint__enable="false", training__steps=2)
    rhea("finetune", *settings(folder, **once))
    first = tensors(run / "adapter")
    rhea("finetune", *settings(folder, **once, optimizer__lr=0.02))
    require(tensors(run / "earlier-1/adapter") == first != tensors(run / "adapter"), "the first run's adapter is gone")


def a_base_model_learns_to_stop(folder):
    """A model without a chat template, whose end token never ends a chat: what ends the answers now belongs to the result."""
    make_model(f"{folder}/base", eos_token_id=0)
    base = pathlib.Path(folder) / "base"
    (base / "chat_template.jinja").unlink(missing_ok=True)
    config = json.loads((base / "tokenizer_config.json").read_text())
    config.pop("chat_template", None)
    (base / "tokenizer_config.json").write_text(json.dumps(config | {"eos_token": "<|endoftext|>"}))
    write_chats(f"{folder}/chats.jsonl")
    said = rhea("finetune", *settings(folder, training__steps=2, dataset__chat_template="chatml", result__merged_model="true")).stderr
    require("when to stop" not in said, said)
    for result in ("adapter", "model"):
        written = json.loads((pathlib.Path(folder) / "run" / result / "generation_config.json").read_text())
        require(written["eos_token_id"] == [0, 2], f"{result}: {written}")
    rhea("chat", f"{folder}/run/adapter", "chat.max_new_tokens=2", input="Hello\n")  # the template came along


def long_texts_are_trained_on_whole(folder):
    prepare(folder)
    with open(f"{folder}/book.txt", "w", encoding="utf-8") as file:
        file.write(" ".join(f"Word {i} of a book." for i in range(1000)))
    rhea("finetune", *settings(folder, dataset__path=f"{folder}/book.txt", dataset__format="text", dataset__epochs=1, validation__enable="false",
                               training__steps=1000))
    tokens = metrics(f"{folder}/run")[-1]["tokens"]
    require(tokens > 5000, f"only {tokens} tokens of a book were trained on")


def what_would_go_wrong_is_refused(folder):
    prepare(folder)
    make_model(f"{folder}/other", seed=1)
    rhea("finetune", *settings(folder, training__steps=2))

    def refused(words, **overrides):
        result = rhea("finetune", *settings(folder, **overrides), check=False)
        require(result.returncode != 0 and words in result.stderr, f"expected {words!r} for {overrides}, got {result.returncode}:\n{result.stderr[-2000:]}")

    refused("belongs to another model", model__path=f"{folder}/other", training__steps=4)
    refused("adapter.rank", adapter__rank=8, training__steps=4)
    refused("model.path is not set", model__path="")
    refused("no layer is named", adapter__targets="wx", job__dump_folder=f"{folder}/new")
    refused("at most 512 tokens", training__seq_len=1024, job__dump_folder=f"{folder}/new")
    refused("cannot be used with adapter.dropout", adapter__kind="none", adapter__dropout=0.1, job__dump_folder=f"{folder}/new")
