#!/usr/bin/env python3
"""Writes the archive that tests/e2e/versions*_test.py read, using the programs of a release.

    RHEA_BIN=RELEASE/build/bin make_fixtures.py COMMIT

It goes to tests/data/versions/COMMIT/runs.tar.xz. FIXTURES says which runs each release contributes.
3d9d9048 also needs the program own_state_runner, built in the release's checkout.

The archive holds the data, tiny base models, and runs that stopped after step 4. Its expected.json has what the release
generated from each run, and the losses it reached when it resumed them to step 8. Those in FINISHERS end in their own way.

The runs record absolute paths, some of them in checksummed files. So they are written, and later tested, in a scratch folder
mounted at the same place in a private mount namespace.
"""
import csv
import datetime
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile

import numpy as np
import openpyxl
import xxhash
from safetensors.numpy import load_file, save_file

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "e2e"))
import tiny_base
import versions_3d9d9048_test
import versions_test
from program import BIN, ROOT, WORDS, logged_step, require, rhea, scratch, write_texts
from server import wait_for
from versions_3d9d9048_test import FILL_WORKBOOK, TABLE, TRAIN_TABLE, install_own_recipe, predict_table
from versions_test import MOUNT_POINT, PREDICT, VERSIONS, Workspace, lighthouse

DIM, VOCAB, EXPERTS = 16, 300, 8
BYTE_TOKENS = slice(4, 260)  # get small logits, so that greedy text is readable
COMMON = ["training.steps=4", "lr_scheduler.total_steps=8", "lr_scheduler.warmup_steps=2", "optimizer.lr=0.01",
          "training.local_batch_size=2", "training.mixed_precision_param=float32", "metrics.log_freq=1",
          "dataset.cache_folder=cache", "validation.enable=false", "checkpoint.enable=true"]
FINETUNE = [*COMMON, "model.path=base", "dataset.path=chats.jsonl", "dataset.epochs=0", "training.seq_len=64"]
PRETRAIN = [*COMMON, "model.flavor=debugmodel_2l", f"model.vocab_size={VOCAB}", "dataset.path=texts.jsonl", "training.seq_len=32"]
CHATML = ("{% for m in messages %}{{ '<|im_start|>' + m.role + '\\n' + m.content + '<|im_end|>\\n' }}{% endfor %}"
          "{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}")


def write_chats(path):
    chats = [[{"role": "user", "content": word}, {"role": "assistant", "content": " ".join(WORDS[i : i + 4])}]
             for i, word in enumerate(WORDS)]
    path.write_text("".join(json.dumps({"messages": chat}) + "\n" for chat in chats))


def write_records(path, records):
    path.write_text("".join(json.dumps(record) + "\n" for record in records))


def write_base(base, texts, dim=DIM, seed=0):
    """Writes a random one-layer Llama in Hugging Face format."""
    rhea("tokenize", "--train", VOCAB, "--special", "<|im_start|>", "--special", "<|im_end|>", "--output", base, texts)
    (base / "chat_template.jinja").write_text(CHATML)
    config = dict(model_type="llama", hidden_size=dim, intermediate_size=dim, num_hidden_layers=1, num_attention_heads=2,
                  vocab_size=VOCAB, max_position_embeddings=128, tie_word_embeddings=True, bos_token_id=0, eos_token_id=3)
    (base / "config.json").write_text(json.dumps(config))
    random = np.random.default_rng(seed)
    matrices = [*(f"self_attn.{name}" for name in "qkvo"), "mlp.gate", "mlp.up", "mlp.down"]
    weights = {f"layers.0.{name}_proj": random.normal(0, 0.3, (dim, dim)) for name in matrices}
    weights |= {name: np.ones(dim) for name in ("norm", "layers.0.input_layernorm", "layers.0.post_attention_layernorm")}
    weights["embed_tokens"] = random.normal(0, 0.2, (VOCAB, dim))
    weights["embed_tokens"][BYTE_TOKENS] *= 0.3
    save_file({f"model.{name}.weight": value.astype(np.float32) for name, value in weights.items()}, base / "model.safetensors")


def make_probe_exact(base):
    """DPO names its cache by the bits of the log-probs of tokens 0, 257, 514 ... modulo the vocabulary's size. With 514 tokens
    and zero embeddings for those two, all logits of that probe are 0, so every CPU computes the same name."""
    weights = load_file(base / "model.safetensors")
    embedding = np.pad(weights["model.embed_tokens.weight"], ((0, 514 - VOCAB), (0, 0)))
    embedding[[0, 257]] = 0
    save_file(weights | {"model.embed_tokens.weight": embedding}, base / "model.safetensors")
    (base / "config.json").write_text(json.dumps(json.loads((base / "config.json").read_text()) | {"vocab_size": 514}))


def prune(checkpoint):
    """Zeroes all but four channels. The others get no gradient, so a 22 MB checkpoint trained from here compresses well."""
    (path,) = checkpoint.glob("model-*.safetensors")
    weights = load_file(path)
    weights["output.weight"][BYTE_TOKENS] = 0
    for matrix in (weight for weight in weights.values() if weight.ndim == 2):
        matrix[:, 4:] = 0
        if len(matrix) not in (VOCAB, EXPERTS):
            matrix[4:] = 0
    for experts in (weight for weight in weights.values() if weight.ndim == 3):
        experts[:, 4:] = experts[:, :, 4:] = 0
    save_file(weights, path)
    index = json.loads((checkpoint / "index.json").read_text())
    del index["checksum"]
    index["files"][path.name] = {"bytes": path.stat().st_size, "xxh64": xxhash.xxh64_hexdigest(path.read_bytes())}
    body = json.dumps(index)[1:]
    (checkpoint / "index.json").write_text(f'{{"checksum": "{xxhash.xxh64_hexdigest(body.encode())}",\n{body}')


def train_b81f442(workspace):
    workspace.rhea("finetune", *FINETUNE, "adapter.rank=2", "job.dump_folder=lora")
    workspace.rhea("finetune", *FINETUNE, "adapter.kind=none", "job.dump_folder=full")
    workspace.rhea("pretrain", *PRETRAIN, "checkpoint.last_save_model_only=true", "job.dump_folder=initial")
    prune(workspace.folder / "initial/checkpoint/step-4")
    pretrain = [*PRETRAIN, f"checkpoint.initial_load_path={MOUNT_POINT}/initial/checkpoint/step-4"]
    workspace.rhea("pretrain", "--nproc=2", *pretrain, "parallelism.data_parallel_shard_degree=2", "job.dump_folder=sharded")
    with lighthouse() as address:
        workspace.together([["run", "pretrain_fault_tolerant", *pretrain, address, "fault_tolerance.group_size=2",
                             f"fault_tolerance.replica_id={i}", "job.dump_folder=replicas"] for i in range(2)])
    return ["lora", "full", "sharded", "replicas"]


def write_inputs_of_35987b3(folder):
    write_base(folder / "teacher", folder / "texts.jsonl", seed=1)
    write_base(folder / "wide_base", folder / "texts.jsonl", dim=32)  # one block of q8_0
    shutil.copytree(folder / "base", folder / "dpo_base")
    make_probe_exact(folder / "dpo_base")
    write_records(folder / "pairs.jsonl", [{"prompt": word, "chosen": "the fox", "rejected": f"a {word}"} for word in WORDS[1:]])
    write_records(folder / "prompts.jsonl", [{"prompt": word} for word in WORDS[1:]])
    write_records(folder / "held_out_prompts.jsonl", [{"prompt": f"{word} {word}"} for word in WORDS[:6]])
    # Training on chats.jsonl makes these answers less likely, so an early step stays the best.
    write_records(folder / "held_out.jsonl", [{"prompt": word, "completion": word.upper()[0] * 30} for word in WORDS[:6]])


def train_35987b3(workspace):
    write_inputs_of_35987b3(workspace.folder)
    lora = [*FINETUNE, "adapter.rank=2", "result.answers=0"]
    full = [*FINETUNE, "adapter.kind=none", "result.answers=0"]
    select = ["validation.enable=true", "eval.freq=2", "eval.keep_best=true"]
    runs = {
        "lora": ["finetune", *lora, *select, "validation.path=held_out.jsonl", "eval.metric=loss", "optimizer.lr=0.05"],
        "dora": ["finetune", *lora, "adapter.kind=dora"],
        "qlora": ["finetune", *lora, "model.path=wide_base", "model.quantize=q8_0"],
        "dpo": ["dpo", *lora, *select, "model.path=dpo_base", "dataset.path=pairs.jsonl", "validation.share=0.25",
                "dataset.cache_folder=dpo_cache", "training.global_batch_size=8"],
        "distill": ["distill", *lora, *select, "distill.teacher=teacher", "validation.share=0.25"],
        "grpo": ["grpo", *lora, *select, "dataset.path=prompts.jsonl", "validation.path=held_out_prompts.jsonl",
                 "grpo.rewards=regex", "grpo.regex=^[^o]*$", "grpo.group_size=4", "grpo.max_new_tokens=4", "grpo.beta=0.1"],
        "muon": ["finetune", *full, "optimizer.name=Muon"],
        "tensor_parallel": ["finetune", "--nproc=2", *full, "parallelism.tensor_parallel_degree=2"],
    }
    for run, arguments in runs.items():
        workspace.rhea(*arguments, f"job.dump_folder={run}")
    moe = [*PRETRAIN, "model.name=qwen3_moe", "model.flavor=debugmodel_tiny"]
    workspace.rhea("pretrain", *moe, "checkpoint.last_save_model_only=true", "job.dump_folder=initial")
    prune(workspace.folder / "initial/checkpoint/step-4")
    initial = f"checkpoint.initial_load_path={MOUNT_POINT}/initial/checkpoint/step-4"
    workspace.rhea("pretrain", *moe, initial, "job.dump_folder=moe")
    workspace.rhea("eval", "lora", "dataset.path=held_out.jsonl", "eval.output=evaluation")
    return [*runs, "moe"]


def write_inputs_of_ead3562(folder):
    write_base(folder / "wide_base", folder / "texts.jsonl", dim=32)  # one block of q4_0
    weighted = [{"prompt": word, "completion": " ".join(WORDS[i : i + 3]), "w": 2 ** (i % 4)} for i, word in enumerate(WORDS)]
    write_records(folder / "weighted.jsonl", weighted)
    random = np.random.default_rng(0)
    noise = [{"prompt": f"Q{i}", "completion": " ".join(random.choice(WORDS[:4], 3))} for i in range(200)]
    write_records(folder / "noise.jsonl", noise)
    write_records(folder / "questions.jsonl", [{"id": i, "prompt": word} for i, word in enumerate(WORDS * 8)])
    (folder / "stream").mkdir()
    for number in range(24):  # so short that the resumed run crosses into another window
        write_records(folder / f"stream/{number:02}.jsonl", [{"text": " ".join(random.choice(WORDS, 14))}])


def interrupt(workspace, arguments, is_due):
    with subprocess.Popen(workspace.mounted(BIN / "rhea", *arguments)) as process:
        wait_for(is_due, f"the moment to stop rhea {arguments[0]}")
        process.terminate()


def start_length_search(workspace):
    settings = ["model.path=base", "dataset.path=noise.jsonl", "dataset.cache_folder=cache", "job.dump_folder=search",
                "adapter.rank=2", "optimizer.lr=0.01", "training.seq_len=64", "training.global_batch_size=2",
                "training.mixed_precision_param=float32", "metrics.log_freq=1", "result.answers=0", "eval.max_new_tokens=4"]
    run = workspace.folder / "search"
    interrupt(workspace, ["finetune", *settings], lambda: list(run.glob("best/step-*")))
    checks = [step for step in versions_test.history(run) if step > 0]
    require(len(checks) == 1, f"the search stopped too late, at step {logged_step(run)}; try again")


def start_predictions(workspace):
    for name in ("base/model.safetensors", "questions.jsonl"):
        os.utime(workspace.folder / name, (0, 0))  # as in the archive: predict compares modification times
    progress = workspace.folder / "answers.jsonl.unfinished/.progress.json"
    interrupt(workspace, PREDICT, progress.exists)
    require(progress.exists(), "predict finished before it was stopped; try again")


def start_python_run(workspace):
    records = [{"prompt": word, "response": " ".join(WORDS[i : i + 3])} for i, word in enumerate(WORDS)]
    settings = [*COMMON, "dataset.epochs=0", "training.seq_len=64", "adapter.rank=2", "result.answers=0",
                "validation.enable=true", "eval.max_new_tokens=4", "metrics.enable_wandb=true"]
    keys = dict(setting.split("=") for setting in settings)
    workspace.python(f"rhea_llm.finetune('base', {records[4:]}, 'python', validation_data={records[:4]}, **{keys})")
    for path in list(workspace.folder.glob("python/wandb/**/*")):
        if path.name != "rhea_next_step" and (path.is_symlink() or path.is_file()):
            path.unlink()  # the client's own files name the host


def train_ead3562(workspace):
    write_inputs_of_ead3562(workspace.folder)
    lora = [*FINETUNE, "adapter.rank=2", "result.answers=0"]
    runs = {
        "qat": ["finetune", *lora, "model.path=wide_base", "model.qat=q4_0"],
        "compact": ["finetune", *FINETUNE, "model.path=wide_base", "adapter.kind=none", "result.answers=0",
                    "training.dtype=bfloat16", "optimizer.name=AdamW8bit"],
        "weighted": ["finetune", *lora, "dataset.path=weighted.jsonl", "dataset.weight_column=w"],
    }
    for run, arguments in runs.items():
        workspace.rhea(*arguments, f"job.dump_folder={run}")
    stream = [*PRETRAIN, "model.flavor=debugmodel_tiny", "tokenizer.path=base", "dataset.path=stream", "dataset.streaming=true"]
    workspace.rhea("pretrain", *stream, "checkpoint.last_save_model_only=true", "job.dump_folder=initial")
    prune(workspace.folder / "initial/checkpoint/step-4")
    initial = f"checkpoint.initial_load_path={MOUNT_POINT}/initial/checkpoint/step-4"
    workspace.rhea("pretrain", *stream, initial, "job.dump_folder=streaming")
    with lighthouse() as address:
        workspace.together([["run", "finetune_fault_tolerant", *lora, address, "fault_tolerance.group_size=2",
                             f"fault_tolerance.replica_id={i}", f"job.dump_folder=replicas/replica-{i}"] for i in range(2)])
    start_length_search(workspace)
    start_predictions(workspace)
    start_python_run(workspace)
    return [*runs, "streaming", "replicas", "search", "predict", "python"]


def requests(count, seed, intents=("book", "rain", "play")):
    """Yields a header and rows. The verb mostly decides the label, and the other two outputs are quoted from the request."""
    random = np.random.default_rng(seed)
    yield ["id", "request", "intent", "place", "time"]
    for number in range(count):
        verb = random.integers(3)
        place = str(random.choice(["", "", "Oslo", "Rome", "Lima", "Bern", "Kyiv", "Doha", "New York", "Apia"]))
        time = str(random.choice(["", "", "today", "at 9", "soon", "by noon"]))
        details = [part for part in random.permutation([place and f"in {place}", time]) if part]
        request = " ".join([["get", "wet", "jam"][verb], random.choice(WORDS), *details])
        yield [number, request, intents[verb if random.random() < 0.85 else random.integers(3)], place, time]


def write_csv(path, rows):
    with path.open("w", newline="") as file:
        csv.writer(file).writerows(rows)


def write_table_base(workspace, rows, *columns):
    """Trains a base on a similar table. LoRA then has little to learn, so rounding errors stay small."""
    cache = workspace.folder / "cache"
    base = tiny_base.make_base(cache / "random")
    config = json.loads((base / "config.json").read_text()) | {"max_position_embeddings": 2048}
    (base / "config.json").write_text(json.dumps(config))
    write_csv(cache / "rows.csv", rows)
    workspace.rhea("finetune", *TABLE, "model.path=cache/random", "dataset.path=cache/rows.csv", "job.dump_folder=cache/trained",
                   "adapter.kind=none", "optimizer.lr=0.01", "training.steps=700", "validation.enable=false", *columns)
    shutil.copy(cache / "trained/model/model.safetensors", base)
    base.rename(workspace.folder / "table_base")


def start_tables(workspace):
    write_table_base(workspace, requests(2000, seed=0, intents=("rain", "book", "play")))
    write_csv(workspace.folder / "requests.csv", requests(160, seed=1))
    write_csv(workspace.folder / "new.csv", (row[:2] for row in requests(12, seed=2)))
    workspace.rhea(*TRAIN_TABLE, "job.dump_folder=table")
    predict_table(workspace, "table", "filled.csv")
    run = workspace.folder / "stopped_table"
    last = logged_step(workspace.folder / "table")
    interrupt(workspace, [*TRAIN_TABLE, "job.dump_folder=stopped_table"], lambda: logged_step(run) >= last // 2)
    index = json.loads((run / f"checkpoint/step-{logged_step(run)}/index.json").read_text())
    require(not index["values"]["progress"].get("found_last_step"), "the search stopped too late; try again")


def start_workbook(workspace):
    book = openpyxl.Workbook()
    book.active.append(["id", "request", "received"])
    for number, request, *_ in list(requests(40, seed=3))[1:]:
        book.active.append([number, request, datetime.date(2024, 1, 1) + datetime.timedelta(number)])
    book.save(workspace.folder / "new.xlsx")
    for path in [workspace.folder / "new.xlsx", *workspace.folder.glob("table/**/*.safetensors")]:
        os.utime(path, (0, 0))  # as in the archive: predict compares modification times
    progress = workspace.folder / "filled.xlsx.unfinished/.progress.json"
    interrupt(workspace, FILL_WORKBOOK, progress.exists)
    require(progress.exists(), "predict finished before it was stopped; try again")


def start_sliced_stream(workspace):
    """Each file is larger than a window. An unread column fills them, so that a window lasts only a few steps."""
    random = np.random.default_rng(0)
    (workspace.folder / "stream").mkdir()
    for number in range(2):
        records = [{"text": " ".join(random.choice(WORDS, 5)), "padding": "-" * 100_000} for _ in range(30)]
        write_records(workspace.folder / f"stream/{number}.jsonl", records)
    stream = ["pretrain", *PRETRAIN, "model.flavor=debugmodel_tiny", "tokenizer.path=base", "dataset.path=stream",
              "dataset.streaming=true", "dataset.streaming_window_mb=1"]
    workspace.rhea(*stream, "checkpoint.last_save_model_only=true", "job.dump_folder=initial")
    prune(workspace.folder / "initial/checkpoint/step-4")
    workspace.rhea(*stream, f"checkpoint.initial_load_path={MOUNT_POINT}/initial/checkpoint/step-4", "job.dump_folder=sliced")


def train_3d9d9048(workspace):
    install_own_recipe(workspace)
    workspace.rhea("run", "./own_state", *FINETUNE, "adapter.rank=2", "optimizer.lr=0.05", "result.answers=0",
                   "job.dump_folder=state")
    workspace.rhea("finetune", "--nproc=2", *FINETUNE, "adapter.kind=none", "result.answers=0",
                   "parallelism.data_parallel_shard_degree=2", "job.dump_folder=sharded")
    start_sliced_stream(workspace)
    start_tables(workspace)
    start_workbook(workspace)
    return ["state", "sharded", "sliced", "workbook", "table"]


FIXTURES = {"b81f442": train_b81f442, "35987b3": train_35987b3, "ead3562": train_ead3562, "3d9d9048": train_3d9d9048}
FINISHERS = {
    "search": versions_test.finish_length_search,
    "predict": versions_test.finish_predictions,
    "python": versions_test.finish_python_run,
    "state": versions_3d9d9048_test.finish_own_state,
    "workbook": versions_3d9d9048_test.finish_workbook,
    "table": versions_3d9d9048_test.evaluate_table,
}


def finish(workspace, run):
    """Returns the run's entry of expected.json."""
    if run in FINISHERS:
        return FINISHERS[run](workspace)
    model = run if (workspace.folder / run / "checkpoint").exists() else f"{run}/replica-0"
    return {"model": model, "text": workspace.generate(model), "losses": workspace.resume(run)}


def anonymous(entry):
    entry.uid = entry.gid = entry.mtime = 0
    entry.uname = entry.gname = ""
    return entry


def require_no_paths(folder, paths):
    for file in filter(pathlib.Path.is_file, folder.rglob("*")):
        require(not any(os.fsencode(path) in file.read_bytes() for path in paths), f"{file} names a path of this machine")


def main(release, train, finish, file_name="runs.tar.xz"):
    archive = VERSIONS / release / file_name
    with scratch() as name:
        workspace, saved = Workspace(pathlib.Path(name) / "work"), pathlib.Path(name) / "saved"
        workspace.folder.mkdir()
        write_base(workspace.folder / "base", write_texts(workspace.folder, documents=40))
        write_chats(workspace.folder / "chats.jsonl")
        runs = train(workspace)
        left_out = shutil.ignore_patterns("cache", "own_state", "*.lock")  # locks name the host
        shutil.copytree(workspace.folder, saved, ignore=left_out)
        require_no_paths(saved, [ROOT, BIN.parents[1], name])
        expected = {run: finish(workspace, run) for run in runs}
        for run in {"lora", "weighted", "state"} & set(runs):
            require(workspace.generate("base") != expected[run]["text"], "the text would not show that the adapter is applied")
        (saved / "expected.json").write_text(json.dumps(expected))
        archive.parent.mkdir(exist_ok=True)
        with tarfile.open(archive, "w:xz") as files:
            files.add(saved, ".", filter=anonymous)


if __name__ == "__main__":
    main(sys.argv[1], FIXTURES[sys.argv[1]], finish)
