"""Hugging Face's tokenizers library as the oracle: it loads the tokenizer.json that a run trained, and encodes the run's
documents to the very ids in the run's token cache.
"""
import json
import pathlib
import random
import struct

from program import require, rhea, scratch, small
from tokenizers import Tokenizer
from transformers import AutoTokenizer

PIECES = ["the quick brown fox", " jumps", "don't I'll we've", "  two  spaces ", "\n\n\tindented", "123 4567 89", "x=[1,2];", "naïve café",
          "Größe", "русский текст", "日本語の文章", "العربية", "हिन्दी", "emoji 👩‍👩‍👧 🇩🇪", "e\u0301", "\u00a0nbsp", "\u3000", "a" * 200, "!?…—", "\r\n"]


def write_documents(path):
    generator = random.Random(5)
    documents = []
    for _ in range(1500):
        documents.append("".join(generator.choice(PIECES) + generator.choice(["", " ", "\n"]) for _ in range(generator.randint(1, 30))))
    documents += [chr(c) + "a" for c in range(1, 0x3000, 3) if not 0xD800 <= c < 0xE000]
    path.write_text("".join(json.dumps({"text": text}) + "\n" for text in documents), encoding="utf-8")
    return documents


def cached_documents(path):
    """The token cache's format, as rhea/data/token_files/token_file.h describes it."""
    data = path.read_bytes()
    magic, version, width, tokens, count, _, _, targets = struct.unpack_from("<8sIIQQQQQ", data, len(data) - 96)
    require((magic, version) == (b"RHEATOKS", 3), f"{path}: no token cache of version 3")
    require(targets == tokens, f"{path}: {targets} of {tokens} tokens of plain text are targets, expected all")
    ids = struct.unpack_from(f"<{tokens}{'H' if width == 2 else 'I'}", data, 0)
    bounds = struct.unpack_from(f"<{count + 1}Q", data, (tokens * width + 7) // 8 * 8)
    return [list(ids[a:b]) for a, b in zip(bounds, bounds[1:])]


def trained_with_special_tokens(folder, documents):
    """The folder is one that transformers loads; special tokens are tokens of their own."""
    marks = ["<|im_start|>", "<|im_end|>", "[tool]"]
    rhea("tokenize", "--train", 600, "--output", folder / "trained", *(word for mark in marks for word in ("--special", mark)), folder / "texts.jsonl")
    oracle = AutoTokenizer.from_pretrained(str(folder / "trained"))
    require((oracle.bos_token, oracle.eos_token, len(oracle)) == ("<|begin_of_text|>", "<|end_of_text|>", 600), f"it loads as {oracle}")
    require(oracle.convert_tokens_to_ids(marks) == [2, 3, 4], f"marks have the ids {oracle.convert_tokens_to_ids(marks)}")
    for text in (f"{marks[0]}user\nwhat?{marks[1]}\n{marks[2]} x", documents[0]):
        ids = list(map(int, rhea("tokenize", folder / "trained", text).stdout.splitlines()[-2].split()))
        require(ids == oracle.encode(text, add_special_tokens=False), f"{text!r}: ours {ids}, oracle {oracle.encode(text)}")


def test_a_trained_tokenizer_loads_in_tokenizers():
    with scratch() as folder:
        folder = pathlib.Path(folder)
        documents = write_documents(folder / "texts.jsonl")
        rhea("run", "pretrain", *small(folder, model__vocab_size=1000, training__steps=1))
        oracle = Tokenizer.from_file(str(folder / "run/tokenizer/tokenizer.json"))
        (cache,) = (folder / "cache").glob("*.tokens")
        ours = cached_documents(cache)
        require(len(ours) == len(documents), f"{len(ours)} documents in the cache instead of {len(documents)}")
        for text, ids in zip(documents, ours):
            expected = oracle.encode(text, add_special_tokens=False).ids
            require(ids == expected, f"{text!r}:\n  ours   {ids}\n  oracle {expected}")
            require(oracle.decode(ids) == text, f"{text!r} is decoded to {oracle.decode(ids)!r}")
        trained_with_special_tokens(folder, documents)
        print(f"{sum(map(len, ours))} ids of {len(documents)} documents are the same")
