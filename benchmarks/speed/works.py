"""The works of headline.py and other_build.py. Each runs one build of Rhea in an empty folder."""

import contextlib
import csv
import json
import os
import random
import re
import subprocess
import time
import urllib.request
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from banking_task import MODEL
from measure import ROOT, Measurement, measure, seconds_of_steps

LARGE_MODEL = "HuggingFaceTB/SmolLM2-1.7B-Instruct"
MIXTURE = "ibm-granite/granite-3.1-1b-a400m-instruct"
LONG = 4096
WORDS = ["the", "of", "and", "to", "in", "is", "that", "for", "with", "as", "on", "are", "by", "it", "from", "or", "this", "be"]
ONLY_STEPS = ["validation.enable=false", "eval.enable=false", "checkpoint.enable=false", "result.answers=0"]


@dataclass
class Inputs:
    rhea: Path
    folder: Path
    run: Path  # on a table whose input column is "request"
    table: Path
    precision: str = "auto"


def words(count: int, seed: int) -> str:
    """Returns a text of as many tokens."""
    return " ".join(random.Random(seed).choices(WORDS, k=count))


def requests_of(table: Path) -> list[str]:
    with table.open(newline="", encoding="utf-8-sig") as file:
        return [row["request"] for row in csv.DictReader(file)]


def train(inputs: Inputs, recipe: str, model: str | Path, records: list[dict[str, str]], *settings: str) -> Measurement:
    """Times the steps alone."""
    folder = inputs.folder
    (folder / "data.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    files = [f"dataset.path={folder}/data.jsonl", f"dataset.cache_folder={folder}/cache", f"job.dump_folder={folder}/run"]
    run = measure([inputs.rhea, recipe, f"model.path={model}", *files, *ONLY_STEPS, *settings])
    seconds = seconds_of_steps(folder / "run")
    return replace(run, seconds=seconds, cpu_seconds=run.cpu_seconds * seconds / run.seconds)


def lora_step(inputs: Inputs, model: str = MODEL, tokens: int = LONG) -> Measurement:
    """The second step on one full sequence, with rank 8. The first also packs the weights."""
    records = [{"text": words(tokens - 3, seed)} for seed in range(2)]
    settings = [f"training.seq_len={tokens}", "training.steps=2", "training.global_batch_size=1", "adapter.rank=8"]
    settings += ["metrics.log_freq=1", f"training.mixed_precision_param={inputs.precision}"]
    both = train(inputs, "finetune", model, records, *settings)
    lines = map(json.loads, (inputs.folder / "run/metrics.jsonl").read_text().splitlines())
    share = 1 - min(line["time"] for line in lines if "grad_norm" in line) / both.seconds
    return replace(both, seconds=share * both.seconds, cpu_seconds=share * both.cpu_seconds)


def chats_of(table: Path) -> list[dict[str, str]]:
    with table.open(newline="", encoding="utf-8-sig") as file:
        return [{"prompt": row.pop("request"), "completion": json.dumps(row)} for row in csv.DictReader(file)]


def lora_on_chats(inputs: Inputs, model: str = MODEL, epochs: int = 3) -> Measurement:
    settings = [f"dataset.epochs={epochs}", "adapter.replay=0", f"training.mixed_precision_param={inputs.precision}"]
    return train(inputs, "finetune", model, chats_of(inputs.table), *settings)


def dictionary_chats(count: int) -> list[dict[str, str]]:
    text = subprocess.check_output([ROOT / "tools/dictionary_chats.sh", str(count)], text=True)
    return [json.loads(line) for line in text.splitlines()]


def first_run(inputs: Inputs) -> Measurement:
    """Eight steps of the README's first run, each build with its own config."""
    return train(inputs, "finetune", MODEL, dictionary_chats(500), "--config", "finetune/first_run", "training.steps=8")


def calibrated_export(inputs: Inputs) -> Measurement:
    data = inputs.folder / "data.jsonl"
    data.write_text("".join(json.dumps(chat) + "\n" for chat in dictionary_chats(500)))
    return measure([inputs.rhea, "export", MODEL, inputs.folder / "model.gguf", "--type", "Q4_K_M", "--calibration", data])


def small_steps(inputs: Inputs, model: str = MODEL, settings: Sequence[str] = ()) -> Measurement:
    """12 steps of four short chats each, which compute about 200 tokens."""
    records = [{"prompt": words(20, seed), "completion": words(16, -seed)} for seed in range(1, 49)]
    common = ["training.seq_len=288", "training.steps=12", f"training.mixed_precision_param={inputs.precision}"]
    return train(inputs, "finetune", model, records, *common, *settings)


def grpo_step(inputs: Inputs, model: Path, checkpointing: str) -> Measurement:
    """32 completions of 256 tokens. The model must not end them earlier."""
    records = [{"prompt": words(64, seed), "completion": "1"} for seed in range(8)]
    settings = ["grpo.rewards=regex", "grpo.regex=[a-m]$", "training.global_batch_size=4", "training.steps=1"]
    return train(inputs, "grpo", model, records, *settings, f"activation_checkpoint.mode={checkpointing}")


def predict(inputs: Inputs) -> Measurement:
    settings = [f"dataset.path={inputs.table}", f"predict.dtype={inputs.precision}"]
    return measure([inputs.rhea, "predict", inputs.run, *settings, "--output", inputs.folder / "rows.csv"])


@dataclass
class Server:
    pid: int
    url: str

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def ask_in_turn(self, route: str, bodies: list[dict[str, object]]) -> Measurement:
        start = time.perf_counter()
        cpu_start = self.cpu_seconds()
        for body in bodies:
            request = urllib.request.Request(self.url + route, json.dumps(body).encode(), {"Content-Type": "application/json"})
            with urllib.request.urlopen(request) as response:
                response.read()
        peak_kib = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.pid}/status").read_text())[0]
        return Measurement(time.perf_counter() - start, int(peak_kib) / 2**20, "", self.cpu_seconds() - cpu_start)


@contextlib.contextmanager
def serve(inputs: Inputs, model: str | Path) -> Iterator[Server]:
    log = inputs.folder / "log"
    settings = ["serve.port=0", f"serve.dtype={inputs.precision}"]
    with log.open("w") as file, subprocess.Popen([inputs.rhea, "serve", model, *settings], stderr=file) as process:
        try:
            while not (address := re.search(r"(http://127\.0\.0\.1:\d+)/", log.read_text())):
                if process.poll() is not None:
                    raise RuntimeError(log.read_text())
                time.sleep(0.1)
            yield Server(process.pid, address[1])
        finally:
            process.terminate()


def served_row(inputs: Inputs) -> Measurement:
    """The mean of 12 rows, each alone, after one that loads the weights."""
    count = 12
    texts = random.Random(0).sample(requests_of(inputs.table), count + 1)
    chats: list[dict[str, object]] = [{"messages": [{"role": "user", "content": text}], "temperature": 0} for text in texts]
    with serve(inputs, inputs.run) as server:
        server.ask_in_turn("/v1/chat/completions", chats[:1])
        rows = server.ask_in_turn("/v1/chat/completions", chats[1:])
    return replace(rows, seconds=rows.seconds / count, cpu_seconds=rows.cpu_seconds / count)


def long_decoding(inputs: Inputs) -> Measurement:
    """64 tokens of the base model after a cached prompt. They are sampled, so drafts do not help."""
    body: dict[str, object] = {"prompt": words(LONG, 0), "temperature": 1, "seed": 0, "ignore_eos": True}
    with serve(inputs, MODEL) as server:
        server.ask_in_turn("/v1/completions", [body | {"max_tokens": 1}])
        return server.ask_in_turn("/v1/completions", [body | {"max_tokens": 64}])
