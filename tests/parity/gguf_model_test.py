"""Models in GGUF files, both ways.

For each family transformers makes a random model; Rhea writes it as GGUF, reads that again with equal logits, and llama.cpp goes on
from a prompt with the tokens that transformers finds the most likely. MODEL, SmolLM2's quantised file, is written in F32: llama.cpp's answer to a chat is then
what Rhea finds the most likely, token by token.
"""
import json
import subprocess

import gguf
import llama_cpp
import numpy as np
import pretrained_test
import pytest
import torch
from gguf_test import LlamaCpp, spelled
from program import BIN, forked, require
from safetensors.torch import load_file, save_file

END, NEW_TOKENS = 255, 32
SQUARE = dict(head_dim=16)  # llama.cpp wants heads to be as large as the model, for these
CASES = {
    "llama": dict(),
    "llama_tied": dict(),
    "mistral": dict(sliding_window=None),  # llama.cpp ignores its window, and Rhea warns of that
    "qwen2": SQUARE | dict(use_sliding_window=False, sliding_window=None, rope_parameters=None),
    "qwen3": dict(),
    "gemma3_text": dict(query_pre_attn_scalar=24),  # llama.cpp knows no other than the head's size
    "olmo2": SQUARE,
    "olmo3": SQUARE,
    "phi3": SQUARE | dict(sliding_window=None),  # llama.cpp ignores phi3's window
    "phi4_long": SQUARE | dict(rope_parameters=dict(pretrained_test.LONG, short_factor=[1.0 + i / 20 for i in range(6)],
                                                    long_factor=[1.0 + i for i in range(6)])),
    "smollm3": dict(),
    "gpt2": dict(),
}


def write_tokenizer(folder):
    """A token for each byte but the last, which no text has."""
    vocab = {spelled(bytes([byte])): byte for byte in range(END)} | {"<|endoftext|>": END}
    byte_level = {"type": "ByteLevel", "add_prefix_space": False, "trim_offsets": True, "use_regex": True}
    file = {"version": "1.0", "truncation": None, "padding": None, "normalizer": None, "pre_tokenizer": byte_level, "post_processor": None,
            "decoder": byte_level, "model": {"type": "BPE", "vocab": vocab, "merges": []},
            "added_tokens": [{"id": END, "content": "<|endoftext|>", "single_word": False, "lstrip": False, "rstrip": False, "normalized": False,
                              "special": True}]}
    (folder / "tokenizer.json").write_text(json.dumps(file))


def logits(runner, model, tokens, folder):
    save_file({"tokens": tokens}, folder / "tokens.safetensors")
    subprocess.run(**forked(runner, "logits", model, folder / "tokens.safetensors", folder / "logits.safetensors"), check=True)
    return load_file(folder / "logits.safetensors")["logits"]


def continued(model, tokens, count=NEW_TOKENS):
    answer = LlamaCpp(model).post("/completion", prompt=tokens, n_predict=count, temperature=0, return_tokens=True, ignore_eos=True, cache_prompt=False)
    return answer["tokens"]


def family(runner, case, folder):
    pretrained_test.CASES[case] = {key: value for key, value in (pretrained_test.CASES[case] | CASES[case]).items() if value is not None}
    model = pretrained_test.make_model(case)
    model.save_pretrained(folder)
    write_tokenizer(folder)
    subprocess.run(**forked(runner, "save", folder, folder / "model.gguf", "F32"), check=True)

    tokens = torch.randint(END, (1, 60))
    expected = pretrained_test.logits_of(model, tokens)
    ours = logits(runner, folder / "model.gguf", tokens, folder)
    apart = ((ours - expected).abs().max() / expected.abs().max()).item()
    prompt = tokens[0, :40].tolist()
    answer = continued(folder / "model.gguf", prompt)
    choices = pretrained_test.logits_of(model, torch.tensor([prompt + answer]))[0, len(prompt) - 1 : -1, :END]
    # llama.cpp rounds some sums to 16 bits, and the random model has many tokens that are as likely.
    worse = (choices.max(-1).values - choices.gather(1, torch.tensor(answer)[:, None])[:, 0]).max().item()
    print(f"{case}: logits {apart:.1e} apart; llama.cpp's {len(answer)} tokens are the most likely ones to {worse:.1e}", flush=True)
    return apart <= 1e-5 and worse <= 0.01 and len(answer) > NEW_TOKENS // 2


def converted(runner, folder):
    """OLMo 3 with the metadata that llama.cpp's converter writes."""
    kind = gguf.GGUFValueType
    more = {"olmo2.attention.sliding_window_pattern": ([True, True, True, False], kind.ARRAY), "olmo2.rope.freq_base_swa": (500000.0, kind.FLOAT32),
            "olmo2.rope.scaling.yarn_attn_factor": (1.2, kind.FLOAT32)}
    llama_cpp.write_f32_copy(folder / "model.gguf", folder / "converted.gguf", more)
    tokens = torch.randint(END, (1, 60))
    found = [logits(runner, folder / name, tokens, folder) for name in ("model.gguf", "converted.gguf")]
    require(torch.equal(*found), "OLMo 3: another model with the metadata of llama.cpp's converter")


def types(runner, folder):
    """The numbers that are written are those of the gguf package."""
    exact = {tensor.name: tensor.data for tensor in gguf.GGUFReader(folder / "model.gguf").tensors}
    for name in ("F16", "BF16", "Q8_0", "Q4_0"):
        subprocess.run(**forked(runner, "save", folder, folder / "other.gguf", name), check=True)
        tensors = gguf.GGUFReader(folder / "other.gguf").tensors
        require(any(tensor.tensor_type.name == name for tensor in tensors), f"{name}: no tensor has this type")
        for tensor in tensors:
            expected = gguf.quantize(exact[tensor.name], tensor.tensor_type)
            if tensor.tensor_type.name in ("F16", "BF16"):  # rounded stochastically, so the nearest number or its neighbor
                steps = expected.view(np.int16).astype(int) - tensor.data.view(np.int16)
                require(np.abs(steps).max() <= 1, f"{name}: {tensor.name} differs")
                continue
            require(np.array_equal(expected.view(np.uint8), tensor.data.view(np.uint8)), f"{name}: {tensor.name} differs")


def smollm2(runner, model, folder):
    chat = "<|im_start|>user\nWhat is the capital of France?<|im_end|>\n<|im_start|>assistant\n"
    subprocess.run(**forked(runner, "save", model, folder / "smollm2.gguf", "F32"), check=True)
    server = LlamaCpp(folder / "smollm2.gguf")
    prompt = server.encode(chat)
    answer = server.post("/completion", prompt=prompt, n_predict=48, temperature=0, return_tokens=True)["tokens"]
    likely = logits(runner, model, torch.tensor([prompt + answer]), folder)[0, len(prompt) - 1 : -1].argmax(-1).tolist()
    require(answer == likely, f"llama.cpp says {answer}, Rhea {likely}")
    print(f"SmolLM2: {len(answer)} tokens of an answer are the same")


@pytest.fixture
def runner():
    return BIN / "gguf_runner"


@pytest.mark.parametrize("case", CASES)
def test_family(runner, tmp_path, case):
    assert family(runner, case, tmp_path)
    if case == "olmo3":
        converted(runner, tmp_path)
    if case == "llama":
        types(runner, tmp_path)


def test_smollm2(runner, smollm2_gguf, tmp_path):
    smollm2(runner, smollm2_gguf, tmp_path)
