"""Megatron-LM's indexed data sets: random ones, written with numpy as megatron/core/datasets/indexed_dataset.py lays them out,
have the ids and borders of documents that were written.
"""
import json
import pathlib
import random
import struct
import subprocess
import tempfile

import numpy
from tokenizers import Tokenizer, models

from program import BIN, require

BOS, EOS = 0, 1
VOCAB = 70_000  # ids beyond 16 bits


def write_tokenizer(path):
    words = {"<s>": BOS, "</s>": EOS, **{f"w{i}": i for i in range(2, VOCAB)}}
    tokenizer = Tokenizer(models.WordLevel(words, unk_token="<s>"))
    tokenizer.add_special_tokens(["<s>", "</s>"])
    tokenizer.save(str(path / "tokenizer.json"))
    (path / "tokenizer_config.json").write_text(json.dumps({"bos_token": "<s>", "eos_token": "</s>"}))


def write(stem, documents, dtype, modes):
    """documents: lists of sequences of ids, written one behind the other as Megatron's builder does."""
    sequences = [sequence for document in documents for sequence in document]
    lengths = numpy.array([len(sequence) for sequence in sequences], dtype=numpy.int32)
    ends = numpy.cumsum(lengths, dtype=numpy.int64) * numpy.dtype(dtype).itemsize
    indices = numpy.cumsum([0] + [len(document) for document in documents], dtype=numpy.int64)
    stem.with_suffix(".bin").write_bytes(b"".join(numpy.array(sequence, dtype=dtype).tobytes() for sequence in sequences))
    with open(stem.with_suffix(".idx"), "wb") as index:
        index.write(b"MMIDIDX\x00\x00" + struct.pack("<QB", 1, {numpy.uint16: 8, numpy.int32: 4}[dtype]))
        index.write(struct.pack("<QQ", len(sequences), len(indices)))
        index.write(lengths.tobytes() + numpy.concatenate([[0], ends[:-1]]).astype(numpy.int64).tobytes() + indices.tobytes())
        if modes:  # of multimodal sets
            index.write(numpy.zeros(len(sequences), dtype=numpy.int8).tobytes())


def random_documents(rng, largest):
    """With separators around, as preprocess_data.py --append-eod leaves them, and inside, where they stay."""
    for _ in range(rng.randint(1, 30)):
        ids = [rng.choice([BOS, EOS, rng.randint(2, 9), rng.randint(2, largest)]) for _ in range(rng.choice([0, 1, 2, 7, 300]))]
        ids = rng.choice([[], [BOS]]) + ids + rng.choice([[], [EOS]])
        cuts = sorted(rng.randint(0, len(ids)) for _ in range(rng.randint(0, 3)))
        yield [ids[begin:end] for begin, end in zip([0, *cuts], [*cuts, len(ids)])]


def framed_off(document):
    """What is between one separator at each end."""
    ids = [id for sequence in document for id in sequence]
    if ids and ids[0] in (BOS, EOS):
        ids = ids[1:]
    if ids and ids[-1] in (BOS, EOS):
        ids = ids[:-1]
    return ids


def test_indexed_datasets_are_read_as_written():
    count = 0
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        write_tokenizer(folder)
        for seed in range(40):
            rng = random.Random(seed)
            dtype = rng.choice([numpy.uint16, numpy.int32])
            documents = list(random_documents(rng, 65_000 if dtype is numpy.uint16 else VOCAB - 1))
            stem = folder / str(seed) / "text_document"
            stem.parent.mkdir()
            write(stem, documents, dtype, modes=rng.random() < 0.3)
            path = rng.choice([stem.parent, stem.with_suffix(".bin")])
            result = subprocess.run([BIN / "token_runner", path, folder, folder / "cache"], capture_output=True, text=True)
            require(result.returncode == 0, f"{path}: {result.stderr}")
            found = [json.loads(line) for line in result.stdout.splitlines()]
            expected = [ids for ids in map(framed_off, documents) if ids]
            require(found == expected, f"seed {seed}: {found}\nexpected\n{expected}")
            count += len(found)
    print(f"{count} documents of 40 indexed data sets are as they were written")
