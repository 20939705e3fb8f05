#!/usr/bin/env python3
"""Uses the `rhea` on PATH on a tiny model. Needs only the wheel's own dependencies, and no network."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

import rhea_llm
from commands import run

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "parity"))
from hub_server import Hub, Repository  # noqa: E402

SHORT = ["training.seq_len=64", "training.local_batch_size=2", "training.mixed_precision_param=float32", "metrics.log_freq=1"]
PRETRAIN = [*SHORT, "training.steps=2", "dataset.path=text.txt", "model.flavor=debugmodel_2l", "model.vocab_size=280"]
TEMPLATE = ("{% for m in messages %}{{ m.role + ':\\n' + m.content + eos_token }}{% endfor %}"
            "{% if add_generation_prompt %}{{ 'assistant:\\n' }}{% endif %}")


def losses(folder):
    records = map(json.loads, pathlib.Path(folder, "metrics.jsonl").read_text().splitlines())
    return [record["loss"] for record in records if "loss" in record]


def pretrain_on_two_ranks():
    pathlib.Path("text.txt").write_text("one two three four five six seven eight nine ten\n" * 400)
    run("rhea", "pretrain", "--nproc", 2, *PRETRAIN, "job.dump_folder=pretrained")
    assert len(losses("pretrained")) == 2


def finetune_a_hub_model_on_parquet():
    run("rhea", "export", "pretrained", "base/")
    files = {path.name: path.read_bytes() for path in pathlib.Path("base").iterdir()}
    hub = Hub({"models/test/base": Repository(files | {"chat_template.jinja": TEMPLATE.encode()})})
    os.environ["HF_ENDPOINT"] = hub.address
    chats = [[{"role": "user", "content": str(i)}, {"role": "assistant", "content": "seven"}] for i in range(200)]
    # pyarrow needs the system's libstdc++, which the oldest test system lacks.
    script = "import json, sys, pyarrow.parquet as p, pyarrow as a; p.write_table(a.table(json.load(sys.stdin)), 'chats.parquet')"
    environment = dict(os.environ, LD_LIBRARY_PATH=f"{rhea_llm.PREFIX}/lib")
    run(sys.executable, "-c", script, input=json.dumps({"messages": chats}), env=environment)
    run("rhea", "finetune", "model.path=test/base", "dataset.path=chats.parquet", "job.dump_folder=tuned", *SHORT,
        "training.steps=25", "optimizer.lr=0.003", "result.answer_tokens=4")
    assert hub.downloads(".safetensors")


def export_and_chat():
    run("rhea", "export", "tuned", "tuned.gguf")
    for model in ("tuned", "tuned.gguf"):
        response = run("rhea", "chat", model, "chat.temperature=0", "chat.max_new_tokens=8", input="12\n")
        assert "seven" in response, response
    assert "true" in run("rhea", "chat", "tuned", "chat.temperature=0", 'chat.schema={"const": true}', input="12\n")


def use_the_python_package():
    assert "seven" in rhea_llm.Run("tuned").chat("12", max_new_tokens=8)


def load_the_decoders_of_pictures():
    run(sys.executable, "-c", f"import ctypes; ctypes.CDLL('{rhea_llm.PREFIX}/lib/librhea_pictures.so').rhea_picture_codec()")


def serve_a_fine_tune():
    with subprocess.Popen(["rhea", "serve", "tuned", "serve.port=0"], stderr=subprocess.PIPE, text=True) as server:
        try:
            url = next(found[0] for line in server.stderr if (found := re.search(r"http://127\.0\.0\.1:\d+", line)))
            body = json.dumps({"messages": [{"role": "user", "content": "12"}], "temperature": 0, "max_tokens": 8}).encode()
            with urllib.request.urlopen(f"{url}/v1/chat/completions", body) as response:
                assert "seven" in json.load(response)["choices"][0]["message"]["content"]
            with urllib.request.urlopen(f"{url}/v1/models") as response:
                assert [model["id"] for model in json.load(response)["data"]] == ["tuned", "test/base"]
        finally:
            server.terminate()
    assert server.returncode == 0


def train_with_a_lighthouse():
    command = ["rhea", "lighthouse", "--min_replicas", "1", "--bind", "127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as lighthouse:
        try:
            line = lighthouse.stdout.readline()
            address = re.search(r"127\.0\.0\.1:\d+", line)
            assert address, line
            output = run("rhea", "run", "pretrain_fault_tolerant", *PRETRAIN, "job.dump_folder=replicas",
                         "fault_tolerance.group_size=1", f"fault_tolerance.lighthouse=http://{address[0]}", timeout=300)
            assert re.search(r"step: +2", output), output
        finally:
            lighthouse.terminate()
    assert lighthouse.returncode == 0


def run_a_copied_recipe():
    assert "llama3/debugmodel" in run("rhea", "ls")
    run("rhea", "cp", "pretrain", "my.cpp")
    command = ["rhea", "run", "my.cpp", "--nproc", "2", *PRETRAIN, "job.dump_folder=copied"]
    if not shutil.which("g++"):
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        assert result.returncode == 1 and "no C++ compiler" in result.stderr, result
        return
    output = run(*command)
    assert "build Rhea again" not in output, output
    assert losses("copied") == losses("pretrained")


def main():
    with tempfile.TemporaryDirectory(prefix="rhea-smoke-") as folder:
        os.chdir(folder)
        os.environ.update(XDG_CACHE_HOME=folder, HF_HOME=folder, HF_TOKEN="", OMP_NUM_THREADS="1", no_proxy="127.0.0.1")
        for step in (pretrain_on_two_ranks, finetune_a_hub_model_on_parquet, export_and_chat, use_the_python_package,
                     load_the_decoders_of_pictures, serve_a_fine_tune, train_with_a_lighthouse, run_a_copied_recipe):
            start = time.monotonic()
            step()
            print(f"{step.__name__}: passed ({time.monotonic() - start:.1f} s)", flush=True)


if __name__ == "__main__":
    main()
