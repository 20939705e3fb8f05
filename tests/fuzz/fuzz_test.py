"""Wrong files for every reader of data, tokenizers and checkpoints: hand-made ones, and good ones that were mutated at random.

Each is read or refused with a message that names the file and that a terminal can show; nothing else may happen, and not for long, or with much
memory. Bytes are changed anywhere,
or in place; of JSON values are changed, and checksums mended, so that not all of it ends at the first check.

FOLDER holds the published files of tools/requirements-tokenizers.txt. RHEA_FUZZ_CASES is the number of mutations of each kind of
file (20, or 60 in the long suite); tools/check_sanitized.sh runs more of them under the sanitizers. Files that do harm are kept and named.
"""
import bz2
import collections
import copy
import gzip
import io
import json
import os
import pathlib
import random
import resource
import shutil
import struct
import subprocess
import sys
import tempfile

import pytest
import sentencepiece
import tokenizers
import torch
from PIL import ExifTags, Image
from torch.distributed._serialization import _streaming_save
from tokenizers import decoders, models, normalizers, pre_tokenizers, trainers
from program import BIN

pytestmark = [pytest.mark.named("fuzz"), pytest.mark.scalable]

LONG = os.environ.get("RHEA_LONG") == "1"
CASES = int(os.environ.get("RHEA_FUZZ_CASES", 60 if LONG else 20))
BATCH, SECONDS = 80, 240
MEMORY = 8 << 30  # bytes, whatever a file says of its size; the sanitizers need more for themselves
MOST_FINDINGS = 20
WORDS = "the quick brown fox jumps over a lazy dog while seven wizards box with daft jokes and quiz big vultures".split()
TEXT = "\n".join(" ".join(random.Random(i).choices(WORDS, k=12)).capitalize() for i in range(60)) + "\n你好 👋🏽 é\n"
DEEP = 10_000
ENOUGH = {"template": 12, "published": 6} if CASES >= 60 else {"template": 4, "published": 2}  # of those that take what is given to them

TOOLS = [{"type": "function", "function": {"name": "f", "description": "does f", "parameters": {"type": "object", "properties": {"x": {"type": "array", "description": "numbers"}}, "required": ["x"]}}}]
CHATS = "".join(json.dumps({"messages": [{"role": "user", "content": f"question {i}"}, {"role": "assistant", "content": f"answer {i} é", "tool_calls": [{"id": "call00001", "type": "function", "function": {"name": "f", "arguments": {"x": [1, 2.5, None]}}}]}], "tools": TOOLS}) + "\n" for i in range(12))
SHAREGPT = "".join(json.dumps({"system": "Be brief.", "conversations": [{"from": "human", "value": f"question {i}"}, {"from": "gpt", "value": "answer"}], "tools": "[]"}) + "\n" for i in range(12))


def zstd(data):
    return subprocess.run(["zstd", "-c"], input=data, capture_output=True, check=True).stdout


def shard(ids, magic=20240520, version=1):
    return struct.pack("<256i", magic, version, len(ids), *[0] * 253) + struct.pack(f"<{len(ids)}H", *ids)


def megatron():
    """(.bin, .idx) of 30 documents of one to three sequences."""
    rng, lengths, documents, ids = random.Random(5), [], [0], []
    for _ in range(30):
        for _ in range(rng.randint(1, 3)):
            lengths.append(rng.randint(0, 20))
            ids += [rng.randint(0, 250) for _ in range(lengths[-1])]
        documents.append(len(lengths))
    pointers = [2 * sum(lengths[:i]) for i in range(len(lengths))]
    index = b"MMIDIDX\0\0" + struct.pack("<QBQQ", 1, 8, len(lengths), len(documents)) + struct.pack(f"<{len(lengths)}i", *lengths)
    return struct.pack(f"<{len(ids)}H", *ids), index + struct.pack(f"<{len(pointers)}q", *pointers) + struct.pack(f"<{len(documents)}q", *documents)


def trained_json(model, trainer, *, normalizer=None, pre_tokenizer=None, decoder=None, special=()):
    tokenizer = tokenizers.Tokenizer(model)
    if normalizer:
        tokenizer.normalizer = normalizer
    if pre_tokenizer:
        tokenizer.pre_tokenizer = pre_tokenizer
    if decoder:
        tokenizer.decoder = decoder
    tokenizer.train_from_iterator(TEXT.splitlines(), trainer)
    tokenizer.add_special_tokens(list(special))
    return tokenizer.to_str(pretty=True).encode()


def tokenizer_files(folder):
    byte_level = dict(pre_tokenizer=pre_tokenizers.ByteLevel(add_prefix_space=False), decoder=decoders.ByteLevel())
    yield "bpe/tokenizer.json", trained_json(models.BPE(), trainers.BpeTrainer(vocab_size=400, initial_alphabet=pre_tokenizers.ByteLevel.alphabet(), show_progress=False), normalizer=normalizers.NFC(), special=["<s>", "</s>"], **byte_level)
    yield "wordpiece/tokenizer.json", trained_json(models.WordPiece(unk_token="[UNK]"), trainers.WordPieceTrainer(vocab_size=200, special_tokens=["[UNK]"], show_progress=False), normalizer=normalizers.BertNormalizer(), pre_tokenizer=pre_tokenizers.BertPreTokenizer(), decoder=decoders.WordPiece())
    yield "unigram/tokenizer.json", trained_json(models.Unigram(), trainers.UnigramTrainer(vocab_size=150, unk_token="<unk>", special_tokens=["<unk>"], show_progress=False), normalizer=normalizers.Sequence([normalizers.NFKC(), normalizers.Replace(" ", "▁")]), pre_tokenizer=pre_tokenizers.Metaspace(), decoder=decoders.Metaspace())
    yield "split/tokenizer.json", trained_json(models.WordLevel(unk_token="<unk>"), trainers.WordLevelTrainer(special_tokens=["<unk>"], show_progress=False), pre_tokenizer=pre_tokenizers.Sequence([pre_tokenizers.Split(tokenizers.Regex(r"\s+(?!\S)|\p{L}+|\p{N}{1,3}"), "isolated"), pre_tokenizers.Punctuation(), pre_tokenizers.Digits(True)]))
    lines = [line for line in TEXT.splitlines() if line]
    for kind in ("unigram", "bpe"):
        prefix = folder / f"sp_{kind}"
        sentencepiece.SentencePieceTrainer.train(sentence_iterator=iter(lines), model_prefix=str(prefix), vocab_size=400, model_type=kind, hard_vocab_limit=False, minloglevel=2, byte_fallback=kind == "bpe", user_defined_symbols=["[INST]"])
        yield f"{kind}.model", prefix.with_suffix(".model").read_bytes()


def cut_tekken(path):
    """A tekken.json small enough to be written often."""
    file = json.loads(path.read_text())
    special = file["config"]["default_num_special_tokens"]
    file["config"]["default_vocab_size"] = special + 300
    file["vocab"] = file["vocab"][:300]
    return json.dumps(file).encode()


def checkpoint(runner, folder):
    """The files of a small checkpoint by name."""
    subprocess.run([runner, "write_checkpoint", "", folder], check=True)
    return {path.name: path.read_bytes() for path in (folder / "step-3").iterdir()}


def state():
    """What a Python program with torchft sends of the model that fuzz_state_runner.cpp has."""
    layer = {"attention_norm": (8,), "ffn_norm": (8,), **{f"attention.{name}": (8, 8) for name in ("wq", "wk", "wv", "wo")},
             "feed_forward.w1": (16, 8), "feed_forward.w2": (8, 16), "feed_forward.w3": (16, 8)}
    shapes = {"tok_embeddings.weight": (10, 8), "norm.weight": (8,), "output.weight": (10, 8), **{f"layers.0.{name}.weight": shape for name, shape in layer.items()}}
    model = torch.nn.ParameterDict({name.replace(".", "/"): torch.nn.Parameter(torch.ones(shape)) for name, shape in sorted(shapes.items())})
    optimizer = torch.optim.AdamW(model.parameters())
    sum(parameter.sum() for parameter in model.parameters()).backward()
    optimizer.step()
    weights = collections.OrderedDict((name.replace("/", "."), value) for name, value in model.state_dict().items())
    weights._metadata = model.state_dict()._metadata
    file = io.BytesIO()
    _streaming_save({"user": {"default": {"model": weights, "optim": optimizer.state_dict()}}, "torchft": {"step": 3, "batches_committed": 7}}, file)
    return file.getvalue()


def pictures():
    image = Image.radial_gradient("L").resize((20, 12)).convert("RGB")
    exif = Image.Exif()
    exif[ExifTags.Base.Orientation] = 6
    for kind in ("jpeg", "png", "webp", "tiff", "bmp"):
        file = io.BytesIO()
        image.save(file, kind, exif=exif)
        yield "picture", f"a.{kind}", file.getvalue(), {}


def kinds(runner, checkpoint_runner, folder, packages):
    """(kind, file name, good bytes, files beside it)."""
    text, rows = TEXT.encode(), "".join(json.dumps({"text": line, "n": 1}) + "\n" for line in TEXT.splitlines()).encode()
    table = "id,text\n" + "".join(f'{i},"{line}, and ""more"""\n' for i, line in enumerate(TEXT.splitlines()))
    for name, data in (("a.txt", text), ("a.txt.gz", gzip.compress(text)), ("a.txt.zst", zstd(text)), ("a.txt.bz2", bz2.compress(text)), ("a.jsonl", rows), ("a.csv", table.encode())):
        yield "text", name, data, {}
    for name, data in (("b.jsonl", rows), ("b.json", json.dumps([json.loads(row) for row in rows.splitlines()]).encode()), ("b.csv", table.encode()), ("b.tsv", table.replace(",", "\t").encode()), ("b.jsonl.gz", gzip.compress(rows))):
        yield "rows", name, data, {}
    yield "chat", "chat.jsonl", CHATS.encode(), {}
    yield "chat", "sharegpt.jsonl", SHAREGPT.encode(), {}
    yield "instruct", "instruct.jsonl", "".join(json.dumps({"instruction": f"Do {i}", "input": "x", "output": "done"}) + "\n" for i in range(12)).encode(), {}
    yield "preference", "pairs.jsonl", "".join(json.dumps({"prompt": "a", "chosen": f"b {i}", "rejected": [{"role": "assistant", "content": "c"}]}) + "\n" for i in range(12)).encode(), {}
    ids = [random.Random(1).randint(0, 250) for _ in range(900)]
    yield "tokens", "shard.bin", shard(ids), {}
    bin_, index = megatron()
    yield "tokens", "megatron.bin", bin_, {"megatron.idx": index}
    yield "index", "megatron.idx", index, {"megatron.bin": bin_}
    subprocess.run([runner, "write_cache", "", folder / "cache.tokens"], check=True)
    yield "cache", "cache.tokens", (folder / "cache.tokens").read_bytes(), {}
    yield "mended_cache", "cache.tokens", (folder / "cache.tokens").read_bytes(), {}
    for name, data in tokenizer_files(folder):
        yield "tokenizer", name, data, {}
    yield "tokenizer", "tekken.json", cut_tekken(sorted(packages.rglob("tekken*.json"))[0]), {}
    ranks = sorted(path for path in packages.rglob("*") if path.parent.name == "tokenizers" and path.suffix == "" and len(path.name) == 40)
    yield "tokenizer", "ranks.tiktoken", ranks[0].read_bytes(), {}
    templates = sorted(path for path in packages.rglob("*.jinja") if path.parent.name.endswith("templates"))
    for path in random.Random(3).sample(templates, 40):
        yield "template", path.name, path.read_bytes(), {}
    for path in random.Random(4).sample(templates, 40):
        yield "published", "chat.jsonl", CHATS.encode(), {"chat_template.jinja": path.read_bytes()}
    files = checkpoint(checkpoint_runner, folder)
    for name in sorted(name for name in files if name.endswith(".safetensors")):
        yield "safetensors", name, files[name], {}
    index = files.pop("index.json")
    yield "checkpoint", "index.json", index, files
    yield "mended_checkpoint", "index.json", index, files
    yield from pictures()
    yield "state", "full", state(), {}
    yield "config", "run.toml", b'[training]\nsteps = 10\nseq_len = 64\n[dataset]\npath = ["a", "b"]\nweights = [0.5, 1]\n[optimizer]\nlr = 1e-3\n', {}
    yield "config", "run.yaml", b"training:\n  steps: 10\n  seq_len: 64\ndataset:\n  path: [a, b]\noptimizer:\n  lr: 1.0e-3\n", {}


def evil():
    """Hand-made wrong files, whatever the kind: most are also wrong in another way than meant, which is no loss."""
    yield b""
    yield b"\0" * 1000
    yield b"\xff" * 1000
    yield b"\xef\xbb\xbf"
    yield b"{"
    yield b"[" * DEEP
    yield b'{"a":' * DEEP
    yield b'{"text": ' + b"[" * DEEP + b"]" * DEEP + b"}\n"
    yield b'{"text": NaN, "messages": NaN}\n'
    yield b'{"text": "\xff\xfe", "messages": [{"role": "user", "content": "\xc3"}]}\n'
    yield b'{"text": "a", "messages": [{"role": "user", "content": "' + b"x" * 200_000 + b'"}]}\n'
    yield b'{"messages": ' + b'[{"role": "user", "content": ' * 500 + b"}]" * 500 + b"}\n"
    yield b'{"messages": [{"role": "assistant", "content": 99999999999999999999999999}], "output": 1e999}\n'
    yield b'"' * 1001
    yield b"a,b\n" + b'"' * 999
    yield b"," * 100_000
    yield b"a" * 300_000 + b"\n"
    yield b"\x1f\x8b\x08\0\0\0\0\0\0\x03" + b"\xff" * 50
    yield b"\x28\xb5\x2f\xfd" + b"\xff" * 50
    yield b"BZh9" + b"\xff" * 50
    yield struct.pack("<256i", 20240520, 1, 2**31 - 1, *[0] * 253)
    yield struct.pack("<256i", 20240801, 7, -1, *[0] * 253)
    yield b"MMIDIDX\0\0" + struct.pack("<QBQQ", 1, 8, 2**64 - 1, 2**64 - 1) + b"\0" * 64
    yield b"MMIDIDX\0\0" + struct.pack("<QBQQ", 1, 4, 2**61, 2**61) + b"\0" * 64
    yield b"\0" * 100 + struct.pack("<8sIIQQQQQQQQQQ", b"RHEATOKS", 3, 2, 2**63, 2**61, 1, 0, 2**63, 0, 0, 0, 0, 0)
    yield b"\x0a\xff\xff\xff\xff\xff\xff\xff\xff\x7f" + b"x" * 10
    yield b"\x0a\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80"
    yield b'{"model": {"type": "BPE", "vocab": {"a": 4000000000}, "merges": []}}'
    yield b'{"model": {"type": "BPE", "vocab": {"a": -1}, "merges": [["a"]]}, "added_tokens": [{"id": 2147483647, "content": "x"}]}'
    yield b'{"model": {"type": "Unigram", "vocab": [["a", 1e999]], "unk_id": 7}}'
    yield b'{"pre_tokenizer": {"type": "Split", "pattern": {"Regex": "(a+)+$"}, "behavior": "Isolated"}, "model": {"type": "WordLevel", "vocab": {"a": 0}, "unk_token": "a"}}'
    yield b"{% for i in range(99999) %}{% for j in range(99999) %}x{% endfor %}{% endfor %}"
    yield b"{{ " + b"(" * DEEP + b" }}"
    yield b"{{ " + b"not " * DEEP + b"1 }}"
    yield b"{% if true %}" * DEEP
    yield b"{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}"
    yield b"{{ 'a' * 999999999999 }}{{ 'a' * -1 }}"
    yield b"{% set x = ['a'] %}{% for i in range(99) %}{% set x = x + x %}{% endfor %}"
    yield b"[" + b"a" * 70_000 + b"]\n"
    yield b"a: &a [*a, *a]\nb: *a\n"
    yield b"&x {? " * 2000
    yield b"a = " + b"[" * DEEP
    yield struct.pack("<Q", 2**64 - 1) + b"{}"
    yield struct.pack("<Q", 2**40) + b"{" * 100
    yield safetensors({"a": {"dtype": "F32", "shape": [2**32, 2**32], "data_offsets": [0, 0]}})
    yield safetensors({"a": {"dtype": "F32", "shape": [2**62, 4], "data_offsets": [0, 16]}}) + b"\0" * 16
    yield safetensors({"a": {"dtype": "U8", "shape": [0, 2**63 - 1], "data_offsets": [0, 0]}})
    yield safetensors({"a": {"dtype": "U8", "shape": [1] * 5000, "data_offsets": [0, 1]}}) + b"\0"
    yield safetensors({"a": {"dtype": "U8", "shape": [8], "data_offsets": [2**64 - 8, 2**64]}}) + b"\0" * 8
    yield b'{"format": "rhea-checkpoint", "version": 1, "step": 3, "files": {"../../etc/passwd": {"bytes": 1, "xxh64": "0"}}}'
    yield b"[training]\nsteps = 9223372036854775808\nseq_len = -1\n"


def safetensors(header):
    text = json.dumps(header).encode()
    return struct.pack("<Q", len(text)) + text


STRANGE = [None, True, 0, -1, 1, 255, 2**31, 2**32, 2**63 - 1, 2**63, 2**64, -(2**63), 0.5, -1e308, "", "a", " ", "\0", "\ud800", "\uffff", "▁", "<0x41>", "é" * 300, "x" * 70_000, "(a+)+$", "[", "\\p{", [], {}, [[]], [None], {"": 0}, {"type": "Sequence"}]


def changed_scalar(rng, value):
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return rng.choice([value + 1, value - 1, -value, value * 2, value + 2**32, str(value)])
    text = str(value)
    return rng.choice([text + "\0", text + "é", text[:-1], text[1:], text * 2, text.upper(), [text]])


def mutated_json(rng, value):
    """A value with some parts of it changed, left out, moved or there twice, on any level."""
    holder = [copy.deepcopy(value)]

    def place():
        node, key = holder, 0
        while isinstance(node[key], (dict, list)) and node[key] and rng.random() < 0.8:
            node = node[key]
            key = rng.choice(list(node)) if isinstance(node, dict) else rng.randrange(len(node))
        return node, key

    for _ in range(rng.randint(1, 3)):
        (node, key), kind = place(), rng.randrange(6)
        if kind == 0:
            node[key] = rng.choice(STRANGE)
        elif kind == 1 and node is not holder:
            del node[key]
        elif kind == 2 and isinstance(node, dict):
            name = str(changed_scalar(rng, key)) if rng.random() < 0.5 else rng.choice(list(node))
            node[name] = node.pop(key)
        elif kind == 2 and node is not holder:
            node.insert(key, copy.deepcopy(node[key]))
        elif kind == 3:
            other, other_key = place()
            node[key] = copy.deepcopy(other[other_key])
        elif kind == 4:
            for _ in range(rng.choice([1, 2, 300])):
                node[key] = [node[key]] if rng.random() < 0.5 else {"a": node[key]}
        elif not isinstance(node[key], (dict, list)):
            node[key] = changed_scalar(rng, node[key])
    return holder[0]


def mutated_structure(rng, kind, name, data):
    """The file with its JSON changed, and what depends on that mended; None if it is of another kind."""
    if kind == "mended_checkpoint":
        changed = mutated_json(rng, {key: value for key, value in json.loads(data).items() if key != "checksum"})
        return b'{"checksum": "0123456789abcdef",\n' + json.dumps(changed).encode()[1:]
    if name.endswith(".safetensors"):
        length = struct.unpack_from("<Q", data)[0]
        return safetensors(mutated_json(rng, json.loads(data[8 : 8 + length]))) + data[8 + length :]
    if name.endswith(".jsonl"):
        rows = [json.loads(row) for row in data.splitlines()]
        return "".join(json.dumps(mutated_json(rng, row) if rng.random() < 0.2 else row) + "\n" for row in rows).encode()
    return json.dumps(mutated_json(rng, json.loads(data))).encode() if name.endswith(".json") and kind != "checkpoint" else None


def is_text(data):
    try:
        data.decode()
    except UnicodeDecodeError:
        return False
    return True


def mutated(rng, data, others):
    """Bytes changed anywhere, half of the time all of them in place. What was UTF-8 mostly stays it."""
    stays_text = is_text(data) and rng.random() < 0.8
    kinds = [0, 1, 5] if rng.random() < 0.5 else range(9)
    length, in_place = len(data), kinds == [0, 1, 5]
    data = bytearray(data)
    for _ in range(rng.randint(1, 5)):
        if not data:
            break
        at, size, kind = rng.randrange(len(data)), rng.randint(1, 30), rng.choice(kinds)
        if kind == 0:
            data[at] ^= 1 << rng.randrange(8)
        elif kind == 1:
            data[at : at + 4] = rng.choice([b"\0\0\0\0", b"\xff\xff\xff\xff", b"\xff\xff\xff\x7f", b"\0\0\0\x80"])
        elif kind == 2:
            del data[at : at + size]
        elif kind == 3:
            data[at:at] = data[rng.randrange(len(data)) :][:size]
        elif kind == 4:
            del data[at:]
        elif kind == 5:
            data[at : at + 1] = bytes([rng.choice(b'"\\{}[],:\n\r\t\0%#|. -')])
        elif kind == 6:
            data[at:at] = rng.choice([b"9" * 25, b"1e999", b"-1", b"null", b"true", b"{}", b"[]", b'""', b"\xff", b"\xed\xa0\x80", b"NaN"])
        elif kind == 7:
            other = rng.choice(others)
            data[at:at] = other[rng.randrange(len(other) + 1) :][: size * 4]
        else:
            data[at : at + size] = data[at : at + size] * rng.randint(2, 40)
    if in_place:
        del data[length:]
    return data.decode(errors="ignore").encode() if stays_text else bytes(data)


def wrong_files(rng, kind, name, data, others, is_first):
    if is_first or kind != "template":  # once is enough: evil templates take a second each until they are stopped
        yield from evil()
    for i in range(CASES if len(data) < 200_000 else CASES // 10):
        structure = mutated_structure(rng, kind, name, data) if kind == "mended_checkpoint" or i % 2 == 0 else None
        yield structure if structure is not None else mutated(rng, data, others)


class Findings:
    """Files that do harm, kept."""

    def __init__(self):
        self.lines = []

    def add(self, kind, file, what):
        kept = pathlib.Path(tempfile.mkdtemp(prefix="rhea-fuzz-")) / file.parent.name
        shutil.copytree(file.parent, kept)
        self.lines.append(f"{kind}: {kept / file.name}: {what}")
        print(self.lines[-1], flush=True)
        if len(self.lines) == MOST_FINDINGS:
            sys.exit(f"{MOST_FINDINGS} findings are enough")


def run(runner, kind, tokenizer, files, findings):
    """What the runner says of each file, "" where it dies or takes too long."""
    limit = None if "ASAN_OPTIONS" in os.environ else lambda: resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))
    answers = []
    while len(answers) < len(files):
        left = files[len(answers) :]
        try:
            result = subprocess.run([runner, kind, tokenizer, *left], preexec_fn=limit, capture_output=True, timeout=SECONDS)
            said, ending = result.stdout, f"died ({result.returncode}): " + result.stderr.decode(errors="replace")[-6000:]
        except subprocess.TimeoutExpired as expired:
            said, ending = expired.stdout or b"", f"took more than {SECONDS} s"
        answers += said.decode(errors="surrogateescape").split("\n")[:-1]
        if len(answers) < len(files):
            findings.add(kind, files[len(answers)], f"the runner {ending}")
            answers.append("")
        elif not ending.startswith("died (0)"):
            findings.add(kind, files[-1], f"at its end the runner {ending}")
    return answers


def check(kind, file, answer, findings):
    if answer in ("ok", ""):
        return
    # A checkpoint's index speaks of the files beside it.
    names = [file, file.with_suffix(".idx")] + ([file.parent] if "checkpoint" in kind else [])
    if not answer.startswith("error: ") or not any(str(name) in answer for name in names):
        findings.add(kind, file, f"does not name the file: {answer!r}")
    elif any(c != "\x1e" and (ord(c) < 32 or 127 <= ord(c) < 160 or 0xDC80 <= ord(c) <= 0xDCFF) for c in answer):
        findings.add(kind, file, f"cannot be shown: {answer!r}")


def write(folder, kind, file_name, content, beside):
    """The file to give to the reader."""
    path = folder / ("step-3" if "checkpoint" in kind else "") / file_name
    path.parent.mkdir(parents=True)
    path.write_bytes(content)
    for name, bytes_ in beside.items():
        (path.parent / name).write_bytes(bytes_)
    return path if kind != "index" else path.with_suffix(".bin")


def test_mutated_files_do_no_harm(packages, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    runner, checkpoint_runner, state_runner = (str(BIN / f"{name}_runner") for name in ("fuzz", "fuzz_checkpoint", "fuzz_state"))
    runners = dict.fromkeys(["safetensors", "checkpoint", "mended_checkpoint"], checkpoint_runner) | {"state": state_runner}
    readers = {"index": "tokens", "published": "chat"}
    findings = Findings()
    sys.setrecursionlimit(20_000)  # for what is nested on purpose
    with tempfile.TemporaryDirectory(dir="/dev/shm" if os.path.isdir("/dev/shm") else None) as name:  # thousands of small files
        folder = pathlib.Path(name)
        good = folder / "good"
        good.mkdir()
        good_files = list(kinds(runner, checkpoint_runner, folder, packages))
        others = [data for _, _, data, _ in good_files]
        (good / "tokenizer.json").write_bytes(next(data for kind, name, data, _ in good_files if name == "bpe/tokenizer.json"))
        simple = "{{ tools | tojson if tools }}{% for m in messages %}[{{ m.role }}]{{ m.content }}{{ m.tool_calls | tojson if m.tool_calls }}.{% endfor %}{% if add_generation_prompt %}[assistant]{% endif %}"
        total, refused, taken = 0, 0, collections.Counter()
        for number, (kind, file_name, data, beside) in enumerate(good_files):
            if taken[kind] == ENOUGH.get(kind):
                continue
            (good / "chat_template.jinja").write_bytes(beside.get("chat_template.jinja", simple.encode()))

            def ask(first, contents):
                files = [write(folder / f"{number}/{first + i}", kind, file_name, content, beside) for i, content in enumerate(contents)]
                return files, run(runners.get(kind, runner), readers.get(kind, kind), good, files, findings)

            _, (of_good,) = ask(0, [data])
            if of_good != "ok":
                if kind in ENOUGH:  # a template that wants other messages
                    continue
                sys.exit(f"{kind}: refuses the good file {file_name}: {of_good}")
            taken[kind] += 1
            wrong = list(wrong_files(random.Random(number), kind, file_name, data, others, taken[kind] == 1))
            for first in range(0, len(wrong), BATCH):
                files, answers = ask(first + 1, wrong[first : first + BATCH])
                for file, answer in zip(files, answers):
                    check(kind, file, answer, findings)
                refused += sum(answer != "ok" for answer in answers)
                total += len(answers)
                shutil.rmtree(folder / str(number))
    few = [kind for kind, count in ENOUGH.items() if taken[kind] < count]
    if few:
        sys.exit(f"too few good files of {', '.join(few)}: {taken}")
    if findings.lines:
        sys.exit(f"{len(findings.lines)} of {total} files do harm")
    print(f"{total} files of {sum(taken.values())} kinds: {refused} refused by name, the others read; no other end")
