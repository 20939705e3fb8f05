"""Work that is not done twice: the prefixes of served chats, the results of `rhea eval`, and the copy of the last checkpoint."""

import json
import os
import pathlib
import subprocess

import numpy as np
import pytest
from program import BIN, rhea
from safetensors.numpy import load_file, save_file
from server import CHAT, edit_json, serve, user
from tiny_base import CHATML, DIM, finetune, make_base, prepare, read_lines, settings, write_chats


@pytest.fixture(autouse=True)
def workspace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def turn_into_lfm2(folder):
    """Its template opens a response with text that later turns drop, as Qwen3.5's does."""
    shapes = {"operator_norm": [DIM], "ffn_norm": [DIM], **{f"feed_forward.w{i}": [DIM, DIM] for i in (1, 2, 3)}}
    conv = {"conv.conv": [DIM, 1, 3], "conv.in_proj": [3 * DIM, DIM], "conv.out_proj": [DIM, DIM]}
    attention = {f"self_attn.{x}_proj": [DIM, DIM] for x in ("q", "k", "v", "out")}
    attention |= {f"self_attn.{x}_layernorm": [DIM // 2] for x in "qk"}
    named = {f"layers.{i}.{name}": shape for i, own in enumerate([conv, attention]) for name, shape in (shapes | own).items()}
    named |= {"embedding_norm": [DIM], "embed_tokens": load_file(folder / "model.safetensors")["model.embed_tokens.weight"].shape}
    random = np.random.default_rng(0)
    tensors = {f"model.{name}.weight": random.normal(0, 0.4, shape).astype(np.float32) for name, shape in named.items()}
    save_file(tensors, folder / "model.safetensors")
    layers = dict(layer_types=["conv", "full_attention"], conv_L_cache=3, block_auto_adjust_ff_dim=False, num_key_value_heads=2)
    edit_json(folder / "config.json", model_type="lfm2", architectures=["Lfm2ForCausalLM"], **layers)
    edit_json(folder / "tokenizer_config.json", chat_template=CHATML.replace("assistant\n", "assistant\nHm: "))


@pytest.mark.parametrize("is_recurrent", [False, True])
def test_chats_that_take_turns_keep_their_history(is_recurrent):
    base = make_base("base", context=1024)
    if is_recurrent:
        turn_into_lfm2(base)
    openings = [user(f"{i} is the number. " * 40) for i in range(16)]
    follow_up = [{"role": "assistant", "content": "Yes."}, *user("Why?")]

    def ask(server, messages):
        return server.call(CHAT, {"messages": messages, "temperature": 0, "max_tokens": 4, "logprobs": True})

    with serve(base) as server:
        expected = ask(server, openings[0] + follow_up)["choices"][0]["logprobs"]["content"]
    with serve(base) as server:
        known = [ask(server, opening)["usage"]["prompt_tokens"] for opening in openings]
        replies = [ask(server, opening + follow_up) for opening in openings]
    for tokens, reply in zip(known, replies, strict=True):
        assert reply["usage"]["prompt_tokens_details"]["cached_tokens"] >= tokens - 8
    logprobs = [token["logprob"] for token in replies[0]["choices"][0]["logprobs"]["content"]]
    assert logprobs == pytest.approx([token["logprob"] for token in expected], abs=1e-4)


def evaluate(*arguments, cache="cache"):
    """Returns how many models were found in the cache, and the outputs."""
    output = f"out{len(os.listdir())}"
    done = rhea("eval", *arguments, "dataset.path=test.jsonl", f"eval.output={output}", f"dataset.cache_folder={cache}")
    return done.stderr.count("examples are in the cache"), read_lines(f"{output}/examples.jsonl")


def test_results_are_reused_only_for_the_same_work():
    finetune(prepare("."), "optimizer.lr=1e-2")
    write_chats("test.jsonl", 6, "How is {}?")
    hits, first = evaluate("run")
    assert hits == 0 and evaluate("run") == (2, first)
    (folder,) = pathlib.Path("cache").rglob("results-*")
    assert folder.stat().st_mode & 0o077 == 0
    for path in folder.iterdir():
        path.write_text(path.read_text().replace('"logprobs":[-', '"logprobs":[-1'))
    assert evaluate("run") == (0, first)

    assert evaluate("run", "eval.max_new_tokens=2")[0] == 0
    adapter = pathlib.Path("run/adapter/adapter_config.json")
    edit_json(adapter, lora_alpha=3 * json.loads(adapter.read_text())["lora_alpha"])
    assert evaluate("run/adapter") == (1, evaluate("run/adapter", cache="empty")[1])
    write_chats("test.jsonl", 6, "How is {}?", "Yep.")
    assert evaluate("run")[0] == 0


def test_the_last_checkpoint_is_not_copied():
    prepare(".", dim=512, layers=4)
    weight_kib = pathlib.Path("base/model.safetensors").stat().st_size / 1024

    def peak_kib(mode):
        keys = ["adapter.kind=none", "training.steps=1", "validation.enable=false", "eval.enable=false", "adapter.replay=0"]
        command = [BIN / "rhea", "finetune", *settings(".", *keys, f"checkpoint.async_mode={mode}", f"job.dump_folder={mode}")]
        with subprocess.Popen(command) as process:
            _, status, usage = os.wait4(process.pid, 0)
        assert status == 0
        return usage.ru_maxrss

    assert peak_kib("async") - peak_kib("disabled") < weight_kib  # a copy has the weights and two moments
