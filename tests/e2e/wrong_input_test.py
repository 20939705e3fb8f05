"""Wrong inputs, end to end: each is refused with exit status 1 or 2 and a message that names the place; none crashes.

tools/check_sanitized.sh runs the same under the address and undefined-behaviour sanitizers.
"""
import dataclasses
import base64
import gzip
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess
import typing

import pytest
from program import BIN, reserve_port, rhea, small, with_fork_server

FAILED, USAGE = 1, 2
CRASHES = re.compile(r"AddressSanitizer|runtime error:|terminate called|Segmentation fault|Assertion|core dumped|c10::Error|std::\w+")
SHORT = 20  # lines: a message is for a person


@dataclasses.dataclass
class Case:
    name: str
    status: int
    message: str  # a regular expression: the place and what is wrong with it
    arguments: list
    env: dict = dataclasses.field(default_factory=dict)
    under: typing.Sequence[str] = ()  # words before the command


def pretrain(name, status, message, folder, env=None, under=(), **overrides):
    """A run of a second that has one thing wrong with it."""
    overrides.setdefault("job__dump_folder", f"{folder}/{re.sub('[^a-z0-9]+', '-', name)}")
    return Case(name, status, message, ["run", "pretrain", *small(folder, **{"training__steps": 2, **overrides})], env or {}, under)


def write(path, content):
    path = pathlib.Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return path


def overrides(folder):
    wrong = [
        ("an unknown section", USAGE, r'command line: there is no section "trianing".*training', "trianing.steps=3"),
        ("an unknown key", USAGE, r'command line: \[training\] has no key "step".*steps', "training.step=3"),
        ("a word for a number", USAGE, r"training\.steps: expected an integer.*three", "training.steps=three"),
        ("a number beyond 64 bits", USAGE, r"training\.steps: expected an integer", "training.steps=99999999999999999999999"),
        ("a section by half its name", USAGE, r'there is no section "data"; did you mean "dataset"', "data.path=x"),
        ("a key by another name", USAGE, r'\[dataset\] has no key "text_field"; did you mean "text_key"', "dataset.text_field=x"),
        ("a negative row length", USAGE, r"training\.seq_len: expected an integer from 1", "training.seq_len=-4"),
        ("a row length beyond memory", USAGE, r"training\.seq_len", "training.seq_len=4611686018427387904"),
        ("a batch beyond memory", USAGE, r"training\.local_batch_size", "training.local_batch_size=4611686018427387904"),
        ("a learning rate of nan", USAGE, r"optimizer\.lr: expected a number", "optimizer.lr=nan"),
        ("an infinite learning rate", USAGE, r"optimizer\.lr: expected a number", "optimizer.lr=inf"),
        ("a negative learning rate", USAGE, r"optimizer\.lr: expected a number of at least 0", "optimizer.lr=-1"),
        ("a beta of one", USAGE, r"optimizer\.beta2: expected .*below 1", "optimizer.beta2=1"),
        ("an unknown optimizer", USAGE, r"optimizer\.name: expected one of AdamW, AdamW8bit, SGD, Muon", "optimizer.name=Adam"),
        ("an unknown precision", USAGE, r"mixed_precision_param: expected one of", "training.mixed_precision_param=float8"),
        ("an unknown family", USAGE, r"model\.name: .*llama33", "model.name=llama33"),
        ("an unknown size", USAGE, r'model\.flavor: llama3 has no size "9B"', "model.flavor=9B"),
        ("a vocabulary smaller than the tokenizer's", USAGE, r"model\.vocab_size", "model.vocab_size=100"),
        ("a vocabulary beyond memory", USAGE, r"model\.vocab_size", "model.vocab_size=4611686018427387904"),
        ("a global batch that does not divide", USAGE, r"global_batch_size = 7 is not a multiple", "training.global_batch_size=7"),
        ("more ranks than there are", USAGE, r"data_parallel_replicate_degree|degrees", "parallelism.data_parallel_replicate_degree=4"),
        ("a negative seed", USAGE, r"debug\.seed: expected", "debug.seed=-1"),
        ("a share of two", USAGE, r"validation\.share: expected", "validation.share=2"),
        ("more warm-up than steps is no decay above one", USAGE, r"decay_ratio: expected", "lr_scheduler.decay_ratio=2"),
        ("no dump folder", USAGE, r"job\.dump_folder is empty", "job.dump_folder="),
        ("a GPU that is not there", USAGE, r'job\.device = "cuda"', "job.device=cuda"),
        ("a load step without checkpoints", USAGE, r"load_step = 3: .*/run/checkpoint holds no checkpoint", "checkpoint.load_step=3"),
        ("a word that is no setting", USAGE, r"command line: .* is not a setting; write section\.key=value", "elephants"),
        ("a key without its section", USAGE, r'did you mean "training\.max_norm=1"', "max_norm=1"),
        ("a key of another trainer", USAGE, r'did you mean "optimizer\.lr=1e-3"', "learning_rate=1e-3"),
        ("a flag without its value", USAGE, r"--training\.steps needs a value", "--training.steps"),
    ]
    for name, status, message, override in wrong:
        yield Case(name, status, message, ["run", "pretrain", *small(folder), override])


def config_files(folder):
    wrong = [
        ("a cut TOML file", "a.toml", "[training]\nsteps = ", r"a\.toml:2"),
        ("a TOML key given twice", "b.toml", "[training]\nsteps = 1\nsteps = 2\n", r"b\.toml:3"),
        ("a TOML table in a value's place", "c.toml", "[training.steps]\na = 1\n", r"c\.toml:1.*training\.steps: expected an integer"),
        ("a TOML key outside any section", "d.toml", "steps = 3\n", r"d\.toml:1"),
        ("a TOML file that is not text", "e.toml", b"[training]\nsteps = \xff\xfe\n", r"e\.toml:2.*UTF-8"),
        ("a TOML file nested 10,000 deep", "f.toml", "[training]\nsteps = " + "[" * 10000, r"f\.toml:2"),
        ("a cut YAML file", "a.yaml", "training: {steps: 3", r"a\.yaml:\d"),
        ("a YAML list", "b.yaml", "- training\n", r"b\.yaml:1: expected sections"),
        ("a YAML map in a value's place", "c.yaml", "training:\n  steps: {a: 1}\n", r"c\.yaml:2.*training\.steps: expected an integer"),
        ("two YAML documents", "d.yaml", "training: {}\n---\ntraining: {}\n", r"d\.yaml:2: a second YAML document"),
        ("a YAML file nested 10,000 deep", "e.yaml", "training:\n  steps: " + "[" * 10000, r"e\.yaml"),
        ("a wrong type in a file", "g.toml", '[optimizer]\nlr = "fast"\n', r'g\.toml:2.*optimizer\.lr: expected a number.*fast'),
        ("a configuration of another kind", "a.json", "{}", r"a\.json: a configuration must be a \.toml or \.yaml file"),
    ]
    for name, file, content, message in wrong:
        path = write(f"{folder}/configs/{file}", content)
        yield Case(name, USAGE, message, ["run", "pretrain", "--config", path, *small(folder)])
    yield Case("a configuration that is not there", USAGE, rf"nowhere\.toml: there is no such file \(looked for {os.getcwd()}/nowhere\.toml\)", ["run", "pretrain", "--config", "nowhere.toml"])
    yield Case("a folder as configuration", USAGE, r"configs: this is a folder", ["run", "pretrain", "--config", f"{folder}/configs"])
    yield Case("a run as configuration", USAGE, r"expected a \.toml or \.yaml file such as .*good/config\.toml", ["run", "pretrain", "--config", f"{folder}/good"])


def commands(folder):
    yield Case("an unknown command", USAGE, r'there is no command "resum"; did you mean "resume"', ["resum"])
    yield Case("a command of another trainer", USAGE, r'there is no command "train"; did you mean "finetune" or "pretrain"', ["train"])
    yield Case("no command", USAGE, r'expected a command before "--config"', ["--config", "llama3/small"])
    yield Case("a configuration as command", USAGE, r'not a command; write --config llama3/small', ["llama3/small"])
    yield Case("a configuration as recipe", USAGE, r'not a recipe; write --config llama3/small', ["run", "llama3/small"])
    yield Case("to resume nothing", USAGE, r"nothing: there is no such run; usage: rhea resume RUN", ["resume", f"{folder}/nothing"])
    yield Case("to resume what is no run", USAGE, r"no config\.toml in it; usage: rhea resume RUN", ["resume", folder])
    write(f"{folder}/unsaved_ranks/config.toml", "# rhea run pretrain --nproc 2\n")
    yield Case("to resume ranks that saved nothing", USAGE, r"rhea pretrain --nproc 2 --config", ["resume", f"{folder}/unsaved_ranks"])
    write(f"{folder}/unsaved/config.toml", "[training]\nsteps = 5\n")
    yield Case("to resume a run that saved nothing", USAGE, r"no checkpoint to resume from; start it again: rhea pretrain --config .*unsaved/config\.toml",
               ["resume", f"{folder}/unsaved"])
    yield Case("a prompt in the run's place", USAGE, r"a kind of: there is no such model .*; usage: rhea generate MODEL", ["generate", "a kind of"])
    offline = {"HF_HUB_OFFLINE": "1", "HF_HOME": f"{folder}/hub"}
    for name in "org/name", "hf://org/name", "org/name/a.gguf", "org/name:Q8_0":
        yield Case(f"{name} without a network", FAILED, rf"{name}: it is not in the cache .*HF_HUB_OFFLINE is set", ["chat", name], offline)
    yield Case("a prompt without quotes", USAGE, r'write the prompt in quotes: rhea generate .*good "a kind \.\.\."', ["generate", f"{folder}/good", "a", "kind", "of"])
    yield Case("an argument too much", USAGE, r"expected 1 argument, got 2; usage: rhea cat CONFIG", ["cat", "llama3/small", "llama3/8B"])
    yield Case("an unknown option of plot", USAGE, r'there is no option --png; did you mean "--svg"', ["plot", f"{folder}/good", "--png=x"])
    yield Case("an unknown recipe", USAGE, r'there is no recipe "pretrian".*pretrain', ["run", "pretrian"])
    yield Case("a recipe file that is not there", USAGE, rf"mine\.cpp: there is no such file \(looked for {os.getcwd()}/mine\.cpp\)", ["run", "./mine.cpp"])
    os.makedirs(f"{folder}/configs")
    yield Case("a folder as recipe", USAGE, r"configs: expected a \.cpp file or a program, not a folder", ["run", f"{folder}/configs"])
    notes, script = write(f"{folder}/notes.txt", "buy milk\n"), write(f"{folder}/train", "#!/bin/sh\n")
    notes.chmod(0o755)
    yield Case("a text as recipe", USAGE, r"notes\.txt: expected a \.cpp file or a program, but this is neither", ["run", notes])
    yield Case("a program without its right", USAGE, r"train: this program is not executable; run chmod \+x .*train", ["run", script])
    broken = write(f"{folder}/broken.cpp", "int main() { return }\n")
    yield Case("a recipe that does not compile", FAILED, r"broken\.cpp does not compile", ["run", broken])
    yield Case("no ranks", USAGE, r"--nproc: expected an integer from 1", ["run", "pretrain", "--nproc", "0"])
    yield Case("to plot what is no run", USAGE, r"nothing/metrics\.jsonl|nothing: no such", ["plot", f"{folder}/nothing"])
    write(f"{folder}/badrun/metrics.jsonl", "not json\n")
    yield Case("to plot a broken metrics file", (FAILED, USAGE), r"badrun/metrics\.jsonl", ["plot", f"{folder}/badrun"])
    yield Case("to validate an unknown size", USAGE, r"model\.flavor", ["validate", "llama3/debugmodel", "model.flavor=9B"])
    yield Case("to validate data that are not there", USAGE, r"nowhere", ["validate", "llama3/debugmodel", f"dataset.path={folder}/nowhere"])
    text = write(f"{folder}/validated/a.txt", "some text\n" * 100)
    trained = f"{folder}/validated_tokenizer"
    rhea("tokenize", "--train", 258, "--output", trained, text)
    yield Case("to validate a tokenizer that is too large", USAGE, r"the tokenizer has vocabulary size 258, but the model only 200",
               ["validate", "llama3/debugmodel", f"dataset.path={text}", f"tokenizer.path={trained}", "model.vocab_size=200"])
    write(f"{folder}/taken.cpp", "x")
    yield Case("to copy over a file", USAGE, r"taken\.cpp already exists", ["cp", "pretrain", f"{folder}/taken.cpp"])


def shard(tokens, magic=20240520, version=1, count=None):
    header = [magic, version, len(tokens) if count is None else count] + [0] * 253
    return struct.pack("<256i", *header) + struct.pack(f"<{len(tokens)}H", *tokens)


def texts(folder, tokenizer):
    text = (json.dumps({"text": "the quick brown fox " * 20}) + "\n") * 50
    packed = gzip.compress(text.encode())
    zstandard = subprocess.run(["zstd", "-c"], input=text.encode(), capture_output=True, check=True).stdout
    flipped = bytearray(packed)
    flipped[len(packed) // 2] ^= 0x55
    os.mkfifo(f"{folder}/pipe.txt")
    os.makedirs(f"{folder}/empty_folder")
    wrong = [
        ("an empty text", "empty.txt", b"", r"empty\.txt: .*(empty|no token)"),
        ("an empty list of documents", "empty.jsonl", b"\n\n", r"empty\.jsonl: .*(empty|no token)"),
        ("a line that is no JSON", "a.jsonl", text + "{oops\n", r"a\.jsonl:51: not valid JSON"),
        ("chats without their format", "t.jsonl", '{"messages": [{"role": "user", "content": "x"}]}\n', r't\.jsonl:1: .*look like chats, which a run reads with dataset\.format=auto'),
        ("cut gzip", "i.jsonl.gz", packed[:-20], r"i\.jsonl\.gz: .*gzip"),
        ("broken gzip", "j.jsonl.gz", bytes(flipped), r"j\.jsonl\.gz: .*gzip|j\.jsonl\.gz:\d"),
        ("cut Zstandard", "l.jsonl.zst", zstandard[:-7], r"l\.jsonl\.zst: .*Zstandard"),
        ("a picture", "n.png", b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR", r"n\.png: not text. .* in a table"),
        ("UTF-16 without a byte order mark", "n.txt", "the quick brown fox".encode("utf-16-le"), r"n\.txt: not text: byte \d is zero.*UTF-16"),
        ("a row of CSV with too few fields", "q.csv", "id,text\n1,the quick\n2\n", r"q\.csv:3: the row has 1 fields, but the header has 2"),
        ("a table", "n.parquet", b"PAR1", r"n\.parquet: not a valid Parquet file|n\.parquet: this build of Rhea cannot read"),
        ("text too short for one target", "o.txt", "", r"o\.txt"),
    ]
    for name, file, content, message in wrong:
        path = write(f"{folder}/texts/{file}", content)
        yield pretrain(name, (FAILED, USAGE), message, folder, dataset__path=path)
    chats = write(f"{folder}/texts/chats.jsonl", '{"messages": [{"role": "user", "content": "x"}, {"role": "clerk", "content": "y"}]}\n' * 3)
    template = write(f"{folder}/texts/chat.jinja", "{% for m in messages %}{{ m.role }} {{ m.content }}.{% endfor %}{% if add_generation_prompt %}assistant {% endif %}")
    chat = dict(dataset__path=chats, dataset__format="chat", tokenizer__path=tokenizer)
    yield pretrain("chats in which no assistant speaks", USAGE, r'chats.jsonl:1: a message has the role "clerk"', folder, dataset__chat_template=template, **chat)
    yield pretrain("no chat template", USAGE, r"no chat template in this folder.*dataset\.chat_template=FILE\.jinja", folder, **chat)
    yield pretrain("a column that no chat has", USAGE, r'column_map: .*no field "verdict"', folder, dataset__chat_template=template, dataset__column_map="verdict=a", **chat)
    yield Case("chats to encode", FAILED, r"chats\.jsonl:1: .*look like chats, which a run reads", ["tokenize", tokenizer, "--count", chats])
    yield Case("text of another name to encode", FAILED, r"Name the field that holds the text with --text-key",
               ["tokenize", tokenizer, "--count", write(f"{folder}/texts/w.jsonl", '{"body": "x"}\n')])
    yield Case("an option that is nearly one", USAGE, r"there is no option --row; did you mean \"--rows\"", ["data", "inspect", "llama3/small", "--row", "1"])
    yield pretrain("a path that is not there", USAGE, r"nowhere/: no such file or folder", folder, dataset__path="nowhere/")
    yield pretrain("an empty folder", USAGE, r"empty_folder: the folder has no file", folder, dataset__path=f"{folder}/empty_folder")
    yield pretrain("a pipe", (FAILED, USAGE), r"pipe\.txt", folder, dataset__path=f"{folder}/pipe.txt")
    yield pretrain("no path", USAGE, r"dataset\.path is not set", folder, dataset__path="")
    yield pretrain("a broken document pattern", USAGE, r"dataset\.document_start", folder, dataset__document_start="(",
                   dataset__path=write(f"{folder}/texts/p.txt", "one two three\n" * 99))
    tokens = list(range(10, 110)) * 20
    wrong = [
        ("an empty shard", "a.bin", b"", r"a\.bin: the file has 0 bytes"),
        ("a cut shard", "b.bin", shard(tokens)[:-100], r"b\.bin: the header says 2000 tokens"),
        ("a shard of another kind", "c.bin", shard(tokens, magic=7), r"c\.bin: not one of llm\.c's token shards"),
        ("a shard of another version", "d.bin", shard(tokens, version=9), r"d\.bin: the shard has format version 9"),
        ("a shard of two thousand million tokens", "e.bin", shard(tokens, count=2**31 - 1), r"e\.bin: the header says 2147483647"),
        ("a shard of less than no tokens", "f.bin", shard(tokens, count=-5), r"f\.bin: the header says"),
        ("a shard of another tokenizer", "g.bin", shard([60000] * 2000), r"g\.bin: .*token 60000, but the tokenizer's vocabulary ends"),
    ]
    for name, file, content, message in wrong:
        path = write(f"{folder}/shards/{file}", content)
        yield pretrain(name, (FAILED, USAGE), message, folder, dataset__path=path, tokenizer__path=tokenizer)


def tokenizers(folder, tokenizer):
    good = tokenizer.read_text()
    broken = json.loads(good)

    def changed(**values):
        return json.dumps({**broken, **values})

    def with_model(**values):
        return changed(model={**broken["model"], **values})

    wrong = [
        ("an empty tokenizer", "", r"tokenizer\.json"),
        ("a cut tokenizer", good[: len(good) // 2], r"tokenizer\.json"),
        ("a tokenizer that is a list", "[]", r"tokenizer\.json.*expected an object"),
        ("a tokenizer without a model", changed(model=None), r"tokenizer\.json.*model"),
        ("a tokenizer of an unknown model", with_model(type="Magic"), r"tokenizer\.json.*Magic"),
        ("a vocabulary of the wrong type", with_model(vocab=3), r"tokenizer\.json.*vocab"),
        ("an id that is a text", with_model(vocab={"a": "b"}), r"tokenizer\.json.*vocab"),
        ("an id of a thousand million million", with_model(vocab={**broken["model"]["vocab"], "zzz": 10**15}), r"tokenizer\.json.*vocab"),
        ("two entries of one id", with_model(vocab={**broken["model"]["vocab"], "zzz": 5}), r"tokenizer\.json"),
        ("a merge of unknown parts", with_model(merges=[["qqqq", "zzzz"]]), r"tokenizer\.json.*merges"),
        ("an unknown pre-tokenizer", changed(pre_tokenizer={"type": "Magic"}), r"tokenizer\.json.*pre_tokenizer.*Magic"),
        ("a tokenizer nested 10,000 deep", '{"model": ' + "[" * 10000, r"tokenizer\.json"),
    ]
    for number, (name, content, message) in enumerate(wrong):
        path = write(f"{folder}/tokenizers/{number}/tokenizer.json", content)
        yield pretrain(name, (FAILED, USAGE), message, folder, tokenizer__path=path.parent)
    ranks = "".join(f"{base64.b64encode(bytes([i])).decode()} {i}\n" for i in range(256))
    wrong = [
        ("an empty SentencePiece model", "a.model", b"", r"a\.model: cannot be read as a SentencePiece model: it has no pieces"),
        ("a SentencePiece model that is a picture", "b.model", b"\x89PNG\r\n\x1a\n" * 9, r"b\.model: cannot be read as a SentencePiece model"),
        ("a SentencePiece model cut off", "c.model", b"\n\x0e\n\x05<unk>\x15\0\0", r"c\.model: cannot be read as a SentencePiece model: the file was cut short"),
        ("a SentencePiece piece of 2^60 bytes", "d.model", b"\n" + b"\xff" * 8 + b"\x0f", r"d\.model: cannot be read as a SentencePiece model: the file was cut short"),
        ("ranks of no known encoding", "e.tiktoken", ranks, r"e\.tiktoken: .* none of the known encodings has 256 tokens"),
        ("a rank that is missing", "f.tiktoken", ranks.replace(" 9\n", " 9999\n"), r"f\.tiktoken: line 10: expected a base64 token"),
        ("a tekken without a pattern", "g.json", '{"config": {"default_num_special_tokens": 1, "default_vocab_size": 257}, "vocab": []}', r"g\.json: "),
        ("a tekken of too few tokens", "h.json", '{"config": {"default_num_special_tokens": 1, "default_vocab_size": 257, "pattern": "."}, "vocab": []}',
         r"h\.json: vocab: no token has the rank 0"),
    ]
    for name, file, content, message in wrong:
        yield pretrain(name, (FAILED, USAGE), message, folder, tokenizer__path=write(f"{folder}/other_tokenizers/{file}", content))
    os.makedirs(f"{folder}/empty_folder")
    yield pretrain("a folder without a tokenizer", (FAILED, USAGE), r"empty_folder: no tokenizer in this folder", folder, tokenizer__path=f"{folder}/empty_folder")
    yield pretrain("a tokenizer that is not there", (FAILED, USAGE), r"nowhere: no such file or folder; .*Rhea does not download tokenizers", folder, tokenizer__path=f"{folder}/nowhere")
    yield pretrain("rows as a tokenizer", (FAILED, USAGE), r"texts\.jsonl: not valid JSON.*expected a tokenizer\.json", folder, tokenizer__path=f"{folder}/texts.jsonl")


def flip(path, at):
    data = bytearray(path.read_bytes())
    data[at if at >= 0 else len(data) + at] ^= 0x55
    path.write_bytes(data)


def cut(path, size):
    os.truncate(path, size)


def checkpoints(folder, run):
    weights, moments = "model-00001-of-00001.safetensors", "optimizer-00001-of-00001.safetensors"

    def edit_index(old, new):
        def edit(step):
            path = step / "index.json"
            content = path.read_text()
            assert old in content, old
            path.write_text(content.replace(old, new, 1))

        return edit

    damages = [
        ("an empty index", lambda step: cut(step / "index.json", 0), r"index\.json"),
        ("a cut index", lambda step: cut(step / "index.json", 900), r"index\.json"),
        ("an edited index", edit_index('"step": 2', '"step": 3'), r"index\.json: expected checksum"),
        ("an index that is a picture", lambda step: write(step / "index.json", b"\x89PNG" * 100), r"index\.json"),
        ("a missing index", lambda step: (step / "index.json").unlink(), r"no complete checkpoint"),
        ("missing weights", lambda step: (step / weights).unlink(), weights),
        ("empty weights", lambda step: cut(step / weights, 0), weights + r": expected \d+ bytes, found 0"),
        ("cut weights", lambda step: cut(step / weights, 5000), weights + r": expected \d+ bytes, found 5000"),
        ("longer weights", lambda step: os.truncate(step / weights, (step / weights).stat().st_size + 8), weights + ": expected"),
        ("a flipped bit in the weights", lambda step: flip(step / weights, -1000), weights + ": expected checksum"),
        ("a flipped bit in the weights' header", lambda step: flip(step / weights, 3), weights),
        ("cut moments", lambda step: cut(step / moments, 5000), moments),
        ("a flipped bit in the moments", lambda step: flip(step / moments, -1000), moments + ": expected checksum"),
        ("a cut configuration", lambda step: cut(step / "config.toml", 100), r"config\.toml"),
    ]
    for number, (name, damage, message) in enumerate(damages):
        damaged = pathlib.Path(folder) / f"damaged{number}"
        shutil.copytree(run, damaged)
        damage(damaged / "checkpoint/step-2")
        # One that is named must be whole: a run would otherwise go on from older weights than its user believes.
        yield pretrain(name, (FAILED, USAGE), message, folder, checkpoint__enable="true", checkpoint__initial_load_path=damaged / "checkpoint/step-2",
                       checkpoint__initial_load_model_only="false")
        yield Case(f"to generate from {name}", (FAILED, USAGE), r"checkpoint/step-2|" + message,
                   ["run", "generate", f"generate.model={damaged}/checkpoint/step-2"]) if "moments" not in name else None
    yield pretrain("a checkpoint of another size", USAGE, r"of another shape \(model\.vocab_size = 400 \(was 300\)\)", folder, checkpoint__enable="true",
                   checkpoint__initial_load_path=run / "checkpoint/step-2", model__vocab_size=400)
    yield pretrain("a step that was not saved", USAGE, r"load_step = 77: .* has no complete checkpoint of that step; there are: 2", folder, checkpoint__enable="true",
                   checkpoint__load_step=77, job__dump_folder=run)
    yield pretrain("a resumed run with other data", FAILED, r"the data or their settings have changed since this run was saved", folder, checkpoint__enable="true",
                   job__dump_folder=run, dataset__shuffle="false", training__steps=4)
    yield Case("to generate from nothing", USAGE, r"nowhere", ["run", "generate", f"generate.model={folder}/nowhere"])


def models(folder, run):
    """Published models that are damaged, incomplete or other than they say, and what cannot be done with a good one."""
    good, file = f"{folder}/published", f"{folder}/published.gguf"
    rhea("export", run, good, "--type", "F32")
    rhea("export", run, file, "--type", "F32")
    tune = ["finetune", f"model.path={good}", f"dataset.path={folder}/texts.jsonl", "dataset.format=text", "training.seq_len=16", "training.steps=1",
            "training.mixed_precision_param=float32", "validation.enable=false", f"dataset.cache_folder={folder}/cache"]
    rhea(*tune, f"job.dump_folder={folder}/tuned")
    made = iter(range(1000))

    def copy(change, source=good):
        path = pathlib.Path(f"{folder}/model-{next(made)}")
        shutil.copytree(source, path)
        change(path)
        return path

    def settings(**values):
        def change(path):
            config = json.loads((path / "config.json").read_text())
            (path / "config.json").write_text(json.dumps({key: value for key, value in (config | values).items() if value != "gone"}))
        return change

    def adapter(**values):
        def change(path):
            config = json.loads((path / "adapter_config.json").read_text())
            (path / "adapter_config.json").write_text(json.dumps(config | values))
        return copy(change, f"{folder}/tuned/adapter")

    def patched(at, data):
        path = pathlib.Path(f"{folder}/model-{next(made)}.gguf")
        contents = pathlib.Path(file).read_bytes()
        path.write_bytes(contents[:at] + data + contents[at + len(data):])
        return path

    def write_in(name, text):
        return lambda path: (path / name).write_text(text)

    half = pathlib.Path(f"{folder}/half.gguf")
    half.write_bytes(pathlib.Path(file).read_bytes()[:100000])
    other = copy(settings())
    rhea("run", "pretrain", *small(folder, model__flavor="debugmodel_gqa", training__steps=1, job__dump_folder=f"{folder}/other"))
    rhea("export", f"{folder}/other", f"{folder}/other-model", "--type", "F32")
    for name, status, message, model in [
        ("weights cut short", FAILED, r"model\.safetensors: .*cut short", copy(lambda path: cut(path / "model.safetensors", 5000))),
        ("weights with a damaged header", FAILED, r"model\.safetensors: ", copy(lambda path: flip(path / "model.safetensors", 20))),
        ("no weights", FAILED, r"no model\.safetensors: weights in other formats", copy(lambda path: (path / "model.safetensors").unlink())),
        ("weights of another shape", FAILED, r"do not fit the model's configuration: .* of another shape", copy(settings(hidden_size=128))),
        ("too few layers in the weights", FAILED, r"[0-9]+ missing: model\.layers", copy(settings(num_hidden_layers=3))),
        ("an unknown kind of rope", FAILED, r"positions of type \"spiral\" are not supported", copy(settings(rope_scaling={"rope_type": "spiral"}))),
        ("an unknown family", FAILED, r"models of type \"mamba\" are not supported: they need", copy(settings(model_type="mamba"))),
        ("no family", FAILED, r"\"model_type\" is missing", copy(settings(model_type="gone"))),
        ("a setting that Rhea does not support", FAILED, r"is_causal: false is not supported", copy(settings(is_causal=False))),
        ("a size that is absurd", FAILED, r"num_hidden_layers: expected an integer from 1 to", copy(settings(num_hidden_layers=10**12))),
        ("a config.json that is cut", FAILED, r"config\.json: ", copy(write_in("config.json", '{"model_type": "lla'))),
        ("a model without a tokenizer", FAILED, r"no tokenizer in this folder", copy(lambda path: (path / "tokenizer.json").unlink())),
        ("an empty folder", USAGE, r"no model there\. Expected config\.json", copy(lambda path: [each.unlink() for each in path.iterdir()])),
        ("a GGUF file cut short", FAILED, r"half\.gguf: ", half),
        ("a GGUF file of another version", FAILED, r"version 99", patched(4, struct.pack("<I", 99))),
        ("a GGUF file with 2^60 tensors", FAILED, r"\.gguf: ", patched(8, struct.pack("<Q", 2**60))),
        ("a GGUF file with 2^60 settings", FAILED, r"\.gguf: ", patched(16, struct.pack("<Q", 2**60))),
        ("an adapter without a base", FAILED, r"does not say what its base is", adapter(base_model_name_or_path=None)),
        ("an adapter whose base is gone", USAGE, r"/nowhere: no such file", adapter(base_model_name_or_path="/nowhere")),
        ("an adapter of another base", FAILED, r"belongs to another model: it was fine-tuned from", adapter(base_model_name_or_path=f"{folder}/other-model")),
        ("an adapter of a kind that Rhea does not know", FAILED, r"use_qalora: Rhea does not support true", adapter(use_qalora=True)),
    ]:
        yield Case(name, status, message, ["generate", model, "one", "generate.max_new_tokens=2"])
    yield Case("a chat with a model that cannot chat", USAGE, r"chat\.template=alpaca fits", ["chat", good])
    yield Case("an export onto something", USAGE, r"exists already; name a new file or folder", ["export", good, other])
    yield Case("an export in a type that is none", USAGE, r"type Q3: expected F32, F16, BF16, Q8_0, Q6_K", ["export", good, f"{folder}/new.gguf", "--type", "Q3"])
    for name, message, *more in [
        ("rows longer than the model reads", r"reads at most 32 tokens at a time, not 64: lower training\.seq_len", "training.seq_len=64"),
        ("an adapter for a layer that is none", r"no layer is named \"wx\"", "adapter.targets=wx"),
        ("chats that are texts", r"texts\.jsonl", "dataset.format=chat", "dataset.chat_template=chatml"),
        ("chats for a model without a template", r"chat_template=alpaca fits", "dataset.format=chat"),
        ("a model that is not there", r"no such file or folder", "model.path=nowhere"),
    ]:
        yield Case(name, (USAGE, FAILED), message, [*tune, f"job.dump_folder={folder}/never", *more])


def places(folder):
    write(f"{folder}/file", "in the way")
    yield pretrain("a file in the dump folder's place", (FAILED, USAGE), r"folder|/file", folder, job__dump_folder=f"{folder}/file")
    # /proc takes no new folder, from root neither.
    yield pretrain("an unwritable dump folder", (FAILED, USAGE), r"/proc/rhea", folder, job__dump_folder="/proc/rhea")
    yield pretrain("an unwritable cache", (FAILED, USAGE), r"/proc/rhea", folder, dataset__cache_folder="/proc/rhea", tokenizer__vocab_size=280)
    yield pretrain("a limit on the size of files", FAILED, r"File too large|ulimit", folder, checkpoint__enable="true",
                   under=["bash", "-c", 'trap "" XFSZ; ulimit -f 1000; exec "$@"', "limited"])
    full = pathlib.Path(folder) / "full"
    full.mkdir()
    for name, size, message in [("a disk full at the first checkpoint", "3m", r"a checkpoint takes 0\.02 GiB, but only 0\.00 GiB are free.*checkpoint\.enable=false"),
                                ("a disk full at the first byte", "4k", r"0\.00 GiB are free|disk is full")]:
        yield pretrain(name, USAGE, message, folder, checkpoint__enable="true", job__dump_folder=f"{full}/run",
                       under=["unshare", "-rm", "bash", "-c", f'mount -t tmpfs -o size={size} none {full}; exec "$@"', "full"])


def environments(folder):
    port = reserve_port()
    two = {"WORLD_SIZE": "2", "RANK": "0", "LOCAL_RANK": "0", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(port)}
    for name, message, env in [
        ("a world of no number", r"WORLD_SIZE=many", {"WORLD_SIZE": "many"}),
        ("a world of nobody", r"WORLD_SIZE must be at least 1", {"WORLD_SIZE": "0"}),
        ("a rank outside the world", r"RANK=2 must be less than WORLD_SIZE=2", {**two, "RANK": "2"}),
        ("a world without a rank", r"WORLD_SIZE=2 needs RANK", {key: two[key] for key in two if key != "RANK"}),
        ("a world without an address", r"needs MASTER_ADDR", {key: two[key] for key in two if key != "MASTER_ADDR"}),
        ("a port that is none", r"MASTER_PORT=70000: expected a port", {**two, "MASTER_PORT": "70000"}),
    ]:
        yield pretrain(name, USAGE, message, folder, env=env)
    yield pretrain("a rank that nobody joins", FAILED, rf"not all ranks connected to 127\.0\.0\.1:{port} within 2 s", folder, env=two,
                   comm__init_timeout_seconds=2)


def problem(case):
    """What is wrong with the answer to a case; None if nothing is."""
    environment = dict(os.environ, OMP_NUM_THREADS="2", **case.env)
    if not case.under:
        environment = with_fork_server(environment)
    try:
        result = subprocess.run([*case.under, BIN / "rhea", *map(str, case.arguments)], capture_output=True, timeout=120, env=environment)
    except subprocess.TimeoutExpired:
        return "it went on for two minutes"
    stderr = result.stderr.decode(errors="replace")
    said = stderr[-3000:]
    expected = case.status if isinstance(case.status, tuple) else (case.status,)
    if result.returncode not in expected:
        return f"exit status {result.returncode}, expected {expected}:\n{said}"
    if crash := CRASHES.search(stderr):
        return f"it speaks of {crash.group()}:\n{said}"
    errors = [line for line in stderr.splitlines() if "INFO" not in line]
    if not re.search(case.message, "\n".join(errors), re.DOTALL):
        return f"no line matches {case.message}:\n{said}"
    if len(errors) > SHORT and "compile" not in case.name:
        return f"{len(errors)} lines of message:\n{said}"
    return None


def require_rejected(group):
    cases = [case for case in group if case]
    problems = [f"{case.name}: {found}" for case in cases if (found := problem(case))]
    assert cases
    assert not problems, "\n\n".join(problems)


@pytest.fixture
def good_run(folder):
    run = pathlib.Path(folder) / "good"
    rhea("run", "pretrain", *small(folder, training__steps=2, checkpoint__enable="true", job__dump_folder=run))
    return run


@pytest.mark.parametrize("group", [overrides, config_files, commands, places, environments])
def test_wrong_settings(folder, good_run, group):
    require_rejected(group(folder))


@pytest.mark.parametrize("group", [texts, tokenizers])
def test_wrong_data(folder, good_run, group):
    require_rejected(group(folder, good_run / "tokenizer/tokenizer.json"))


@pytest.mark.parametrize("group", [checkpoints, models])
def test_wrong_runs(folder, good_run, group):
    require_rejected(group(folder, good_run))
