#!/usr/bin/env python3
"""Writes ead3562/values.tar.xz for tests/e2e/reader_version_test.py: runs on data that later releases read differently.

RHEA_BIN=RELEASE/build/bin make_value_fixtures.py
"""

import json
import pathlib
import shutil
import sys
import tarfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "e2e"))
import datasets
import pyarrow as pa
import pyarrow.parquet as pq
from faithful_values_test import ENTITIES, FUNCTION, HERMES, TOOLS, XLAM, text_cell, write_workbook
from make_fixtures import CHATML, COMMON, FINETUNE, PRETRAIN, anonymous, prune, write_base, write_records
from program import scratch, write_texts
from reader_version_test import TEST_FILES, references
from record_files import assistant, user
from versions_test import MOUNT_POINT, VERSIONS, Workspace


def write_chat_files(folder):
    labels = datasets.Dataset.from_dict({"prompt": list("abcdef"), "response": [0, 1, -1] * 2})
    labels.cast_column("response", datasets.ClassLabel(names=["bad", "good"])).to_parquet(folder / "labels.parquet")
    members = [pa.array(['{"a":1}'], pa.json_()), pa.array([ENTITIES])]
    response = pa.StructArray.from_arrays(members, ["json", "entities"])
    pq.write_table(pa.table({"prompt": ["g"], "response": response}), folder / "objects.parquet")
    write_records(folder / "lists.jsonl", [{"messages": [user("h"), assistant(ENTITIES)]}, {"prompt": "i", "response": []}])
    tools = [
        {"prompt": "j", "response": XLAM["answers"], "tools": XLAM["tools"]},
        {"conversations": HERMES, "tools": TOOLS},
        {"prompt": "k", "response": "l", "functions": [FUNCTION]},
    ]
    write_records(folder / "tools.jsonl", tools)
    write_records(folder / "long.jsonl", [{"prompt": prompt, "response": "~" * 1100} for prompt in "mno"])
    pairs = [{"prompt": prompt, "chosen": [assistant(ENTITIES)], "rejected": [assistant("no")]} for prompt in "abcd"]
    write_records(folder / "pairs.jsonl", pairs)


def write_corpus(folder):
    folder.mkdir()
    rows = [text_cell("prompt") + text_cell("response"), text_cell("p") + '<c s="1"><v>2138</v></c>', text_cell("q")]
    write_workbook(folder / "merged.xlsx", rows, merged="B2:B3")
    write_records(folder / "a.jsonl-00000-of-00001", [{"response": "the quick brown fox"}] * 2)
    (folder / "get.sh").write_text("echo the lazy dog")


def train(workspace):
    """Returns the command of the run on chats."""
    small = ["adapter.rank=2", "result.answers=0", "eval.enable=false"]
    chats = ["finetune", *COMMON, *small, "model.path=base", f"{TEST_FILES},tools.jsonl,long.jsonl", "dataset.epochs=0"]
    chats += ["validation.enable=true", "validation.share=0.3", "validation.local_batch_size=1"]
    corpus = ["dataset.path=corpus", "dataset.format=text", "dataset.text_key=response"]
    workspace.rhea(*chats, "job.dump_folder=chats")
    workspace.rhea("dpo", *FINETUNE, *small, "dataset.path=pairs.jsonl", "job.dump_folder=pairs")
    workspace.rhea("finetune", *FINETUNE, *small, *corpus, "job.dump_folder=texts")
    stream = ["pretrain", *PRETRAIN, *corpus, "model.flavor=debugmodel_tiny", "tokenizer.path=base", "dataset.streaming=true"]
    workspace.rhea(*stream, "checkpoint.last_save_model_only=true", "job.dump_folder=initial")
    prune(workspace.folder / "initial/checkpoint/step-4")
    workspace.rhea(*stream, f"checkpoint.initial_load_path={MOUNT_POINT}/initial/checkpoint/step-4", "job.dump_folder=stream")
    return chats


def main():
    with scratch() as name:
        workspace, saved = Workspace(pathlib.Path(name, "work")), pathlib.Path(name, "saved")
        workspace.folder.mkdir()
        base = workspace.folder / "base"
        write_base(base, write_texts(name, documents=40))
        messages = CHATML.replace("m.content", "(m.tool_calls | tojson if m.tool_calls else m.content)")
        (base / "chat_template.jinja").write_text("{% if tools %}{{ tools | tojson }}{% endif %}" + messages)
        config = base / "config.json"
        config.write_text(json.dumps(json.loads(config.read_text()) | {"max_position_embeddings": 2048}))
        write_chat_files(workspace.folder)
        write_corpus(workspace.folder / "corpus")
        expected = {"command": train(workspace)}
        shutil.copytree(workspace.folder, saved, ignore=shutil.ignore_patterns("cache", "*.lock", "*.html"))
        expected["references"] = {"held_out": references(workspace, "chats"), "files": references(workspace, "chats", TEST_FILES)}
        expected |= {run: workspace.resume(run) for run in ("chats", "pairs", "texts", "stream")}
        (saved / "expected.json").write_text(json.dumps(expected))
        with tarfile.open(VERSIONS / "ead3562/values.tar.xz", "w:xz") as files:
            files.add(saved, ".", filter=anonymous)


if __name__ == "__main__":
    main()
