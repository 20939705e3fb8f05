"""Tokenizers in GGUF files, against llama.cpp and the libraries that they come from.

MODEL is SmolLM2's file: English, code, other scripts, emoji and runs of white space must give the ids of llama.cpp. FOLDER
holds the packages of tools/requirements-tokenizers.txt: their vocabularies, written as GGUF files, must give the ids of tiktoken and
sentencepiece.
"""
import functools
import json
import subprocess
import urllib.request

import gguf
import numpy as np
import pytest
import sentencepiece
import xllamacpp
from program import BIN, LONG, require
from public_tokenizers_test import Ranks, documents, of_rank_file, of_tekken

pytestmark = pytest.mark.scalable

Type = gguf.TokenType


class LlamaCpp:
    """llama.cpp's server on loopback."""

    def __init__(self, model):
        params = xllamacpp.CommonParams()
        params.model.path, params.n_ctx, params.warmup, params.verbosity = str(model), 256, False, -1
        params.cache_type_k = params.cache_type_v = xllamacpp.ggml_type.GGML_TYPE_F32
        params.cpuparams.n_threads = params.cpuparams_batch.n_threads = 1  # its threads spin while other tests hold the cores
        self.server = xllamacpp.Server(params)

    def post(self, path, **body):
        request = urllib.request.Request(self.server.listening_address + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as answer:
            return json.load(answer)

    def encode(self, text):
        return self.post("/tokenize", content=text, add_special=False, parse_special=True)["tokens"]


def write_model(path, tokens, types, pre=None, merges=None, scores=None, **flags):
    """A vocabulary, and the smallest model that llama.cpp loads with it."""
    writer = gguf.GGUFWriter(path, "llama")
    for add, value in ((writer.add_block_count, 1), (writer.add_context_length, 128), (writer.add_embedding_length, 32), (writer.add_head_count, 1),
                       (writer.add_feed_forward_length, 32), (writer.add_layer_norm_rms_eps, 1e-5)):
        add(value)
    writer.add_tokenizer_model("llama" if merges is None else "gpt2")
    writer.add_token_list(tokens)
    writer.add_token_types(types)
    if merges is None:
        writer.add_token_scores(scores)
    else:
        writer.add_tokenizer_pre(pre)
        writer.add_token_merges(merges)
    for name, value in flags.items():
        getattr(writer, f"add_{name}")(value)
    shapes = {"token_embd": (len(tokens), 32), "output_norm": (32,)}
    shapes |= {f"blk.0.{name}": (32,) if "norm" in name else (32, 32)
               for name in ("attn_norm", "attn_q", "attn_k", "attn_v", "attn_output", "ffn_norm", "ffn_gate", "ffn_up", "ffn_down")}
    for name, shape in shapes.items():
        writer.add_tensor(f"{name}.weight", np.ones(shape, dtype=np.float16 if len(shape) > 1 else np.float32))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


@functools.cache
def byte_table():
    plain = [*range(33, 127), *range(161, 173), *range(174, 256)]
    others = iter(range(256, 512))
    return [chr(byte) if byte in plain else chr(next(others)) for byte in range(256)]


def spelled(data):
    """Bytes as byte-level vocabularies write them."""
    return "".join(byte_table()[byte] for byte in data)


def merge_of(token, ranks):
    """The two tokens that became this one."""
    parts = [token[i : i + 1] for i in range(len(token))]
    while len(parts) > 2:
        at = min(range(len(parts) - 1), key=lambda i: ranks.get(parts[i] + parts[i + 1], len(ranks)))
        parts[at : at + 2] = [parts[at] + parts[at + 1]]
    return " ".join(map(spelled, parts))


def check(name, runner, model, oracle, texts):
    lines = "".join(json.dumps(text) + "\n" for text in texts)
    answers = subprocess.run([runner, model], input=lines, capture_output=True, text=True, check=True).stdout.splitlines()
    count = 0
    for text, answer in zip(texts, answers, strict=True):
        ids, expected = json.loads(answer)["ids"], oracle.encode(text)
        count += len(expected)
        if ids != expected:
            at = next((i for i, (a, b) in enumerate(zip(ids, expected)) if a != b), min(len(ids), len(expected)))
            require(False, f"{name}: {text[:60]!r}: at {at} of {len(expected)}: ours {ids[at - 3 : at + 6]}, oracle {expected[at - 3 : at + 6]}")
    print(f"{name}: {count} ids of {sum(len(text.encode()) for text in texts) / 1e6:.1f} MB are the same", flush=True)


def rank_files(folder):
    """Vocabularies of published models, cut to a size that is written in a second, with the names of their splitters."""
    for path in sorted(folder.rglob("*")):
        known = of_tekken(path) if path.name == "tekken_240911.json" else None
        if path.suffix == ".tiktoken" or (path.parent.name == "tokenizers" and path.suffix == "" and len(path.name) == 40):
            known = of_rank_file(path)
        if known is not None:
            pattern, ranks = known.encoding._pat_str, known.encoding._mergeable_ranks
            pre = {50280: None, 100256: "dbrx", 199998: "gpt-4o", 151643: "qwen2"}.get(len(ranks), "tekken")
            if pre is not None:
                yield path, pre, Ranks(pattern, {token: rank for token, rank in ranks.items() if rank < 5000}, {"<|end|>": 5000}, form=known.form)


def splitters(runner, folder, scratch_folder, texts):
    seen = set()
    for _, pre, oracle in rank_files(folder):
        ranks = oracle.encoding._mergeable_ranks
        tokens = sorted(ranks, key=ranks.get)
        merges = [merge_of(token, ranks) for token in tokens if len(token) > 1]
        path = scratch_folder / f"{pre}.gguf"
        write_model(path, [*map(spelled, tokens), "<|end|>"], [Type.NORMAL] * len(tokens) + [Type.CONTROL], pre, merges)
        check(pre, runner, path, oracle, texts)
        seen.add(pre)
    require(seen == {"dbrx", "gpt-4o", "qwen2", "tekken"}, f"{folder}: found only {seen}")


def sentencepieces(runner, folder, scratch_folder, texts):
    """llama.cpp is the oracle: it puts a space before each text, and merges by score."""
    (source,) = folder.rglob("tokenizer.model.v1")
    processor = sentencepiece.SentencePieceProcessor(model_file=str(source))
    pieces = range(processor.vocab_size())
    kind = {processor.is_unknown: Type.UNKNOWN, processor.is_control: Type.CONTROL, processor.is_byte: Type.BYTE}
    types = [next((type for is_kind, type in kind.items() if is_kind(i)), Type.NORMAL) for i in pieces]
    path = scratch_folder / "mistral.gguf"
    write_model(path, [processor.id_to_piece(i) for i in pieces], types, scores=[processor.get_score(i) for i in pieces])
    check("SentencePiece", runner, path, LlamaCpp(path), texts)


@pytest.fixture
def runner():
    return BIN / "tokenizer_runner"


@pytest.fixture(scope="module")
def texts():
    parts = list(documents(1.0 if LONG else 0.15))
    texts = ["\n".join(parts[i : i + 20]) for i in range(0, len(parts), 20)]  # few requests: each costs a tenth of a second
    texts += ["<|im_start|>user\nHi<|im_end|>\n", "a <|endoftext|>b", " <|im_end|> ", "<|im_start|", "</s> x<s>", " ", "\n\n"]
    return texts


def test_smollm2(runner, smollm2_gguf, texts):
    check("SmolLM2", runner, smollm2_gguf, LlamaCpp(smollm2_gguf), texts)


@pytest.mark.parametrize("kind", [splitters, sentencepieces])
def test_published(runner, packages, tmp_path, texts, kind):
    kind(runner, packages, tmp_path, texts)
