#!/usr/bin/env python3
"""Exports fine-tuning runs in 4 bits by each method, and scores every file in llama.cpp's server.

TEST is a JSONL file of messages, or of prompt and completion. A greedy response is right if it equals the reference, as JSON if
that is JSON. The server is that of xllamacpp. `tools/install_from_conda.sh llama.cpp 9222` installs llama-quantize and
llama-imatrix. Files and scores are kept in --output, so the benchmark continues where it stopped.
"""

import argparse
import concurrent.futures
import json
import os
import statistics
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import gguf
from measure import RHEA, ROOT

sys.path.insert(0, str(ROOT / "tests" / "export"))
from common import post
from stand_ins import ask_llama_cpp

Chat = list[dict[str, str]]
METHODS = ("plain", "calibrated", "qat", "llama-quantize", "llama-quantize-imatrix")
SLOTS = 8
GREEDY = {"temperature": 0, "top_k": 1, "samplers": ["top_k"]}


def call(*command: object) -> None:
    result = subprocess.run([str(part) for part in command], capture_output=True, text=True, errors="replace")
    if result.returncode != 0:
        raise SystemExit(f"{command[0]} failed:\n{result.stdout}{result.stderr}")


def read_chats(path: Path) -> list[Chat]:
    records = [json.loads(line) for line in path.read_text().splitlines()]
    return [
        record.get("messages")
        or [{"role": "user", "content": record["prompt"]}, {"role": "assistant", "content": record["completion"]}]
        for record in records
    ]


def as_value(text: str) -> object:
    try:
        return json.loads(text)
    except ValueError:
        return text.strip()


class Exports:
    """The files of one run."""

    def __init__(self, run: Path, folder: Path, programs: Path) -> None:
        self.run, self.folder, self.programs = run, folder, programs
        self.config = tomllib.loads((run / "config.toml").read_text())
        self.data = Path(self.config["dataset"]["path"][0])
        self.threads = int(os.environ.get("OMP_NUM_THREADS", os.cpu_count() or 1))
        folder.mkdir(parents=True, exist_ok=True)

    def ask(self, model: Path, route: str, bodies: list[dict[str, Any]]) -> list[Any]:
        """Returns the replies of llama.cpp's server."""

        def ask_all(url: str) -> list[Any]:
            with concurrent.futures.ThreadPoolExecutor(SLOTS) as pool:
                return list(pool.map(lambda body: post(url + route, **body), bodies))

        options = {"threads": self.threads, "parallel": SLOTS, "context": SLOTS * 1024, "exact": False}
        replies: list[Any] = ask_llama_cpp(model, ask_all, timeout=None, **options)
        return replies

    def importance_matrix(self) -> Path:
        """Of the training chats as the template renders them, with as many tokens as Rhea calibrates on."""
        matrix, text = self.folder / "imatrix.gguf", self.folder / "calibration.txt"
        if not matrix.exists():
            model = self.export("F16", "plain")
            rendered = self.ask(model, "/apply-template", [{"messages": chat} for chat in read_chats(self.data)])
            text.write_text("\n".join(each["prompt"] for each in rendered))
            options = ["--parse-special", "--no-ppl", "--chunks", 16, "--threads", self.threads]
            call(self.programs / "llama-imatrix", "-m", model, "-f", text, "-o", matrix, *options)
        return matrix

    def train_for(self, kind: str) -> Path:
        """Continues the run for one epoch."""
        run = self.folder / f"qat-{kind}"
        settings = [f"model.path={self.run}", f"dataset.path={self.data}", f"debug.seed={self.config['debug']['seed']}"]
        settings += [f"model.qat={kind.lower()}", "dataset.epochs=1", "eval.enable=false", "result.answers=0"]
        call(RHEA, "finetune", *settings, f"job.dump_folder={run}")
        return run

    def export(self, kind: str, method: str) -> Path:
        path = self.folder / f"{kind}-{method}.gguf"
        if path.exists():
            return path
        if method.startswith("llama-quantize"):
            options = ["--imatrix", self.importance_matrix()] if method.endswith("imatrix") else []
            call(self.programs / "llama-quantize", *options, self.export("F16", "plain"), path, kind, self.threads)
        else:
            source = self.train_for(kind) if method == "qat" else self.run
            call(
                RHEA,
                "export",
                source,
                path,
                "--type",
                kind,
                "--no-eval",
                *(["--calibration", "none"] if method == "plain" else []),
            )
        return path

    def score(self, kind: str, method: str, chats: list[Chat]) -> tuple[float, float]:
        """Returns the percentage of right responses, and the bits per weight."""
        model = self.export(kind, method)
        record = model.with_suffix(".json")
        if not record.exists():
            bodies = [{"messages": chat[:-1], "max_tokens": 8 + len(chat[-1]["content"]), **GREEDY} for chat in chats]
            replies = self.ask(model, "/v1/chat/completions", bodies)
            record.write_text(json.dumps([reply["choices"][0]["message"]["content"] for reply in replies]))
        responses = zip(json.loads(record.read_text()), chats, strict=True)
        right = statistics.mean(as_value(response) == as_value(chat[-1]["content"]) for response, chat in responses)
        tensors = gguf.GGUFReader(model).tensors
        return 100 * right, 8 * sum(int(each.n_bytes) for each in tensors) / sum(int(each.n_elements) for each in tensors)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("test", type=Path)
    parser.add_argument("runs", type=Path, nargs="+", help="one for each seed")
    parser.add_argument("--llama-cpp", type=Path, default=ROOT / ".venv/llama.cpp/bin", help="the folder of llama-quantize")
    parser.add_argument("--output", type=Path, default=Path("outputs/quantization"))
    parser.add_argument("--types", nargs="+", default=["F16", "Q4_0", "Q4_K_M"])
    parser.add_argument("--methods", nargs="+", default=METHODS, choices=METHODS)
    arguments = parser.parse_args()
    chats = read_chats(arguments.test)
    runs = [Exports(run.resolve(), arguments.output / run.resolve().name, arguments.llama_cpp) for run in arguments.runs]
    cases = [(kind, method) for kind in arguments.types for method in (["plain"] if kind == "F16" else arguments.methods)]
    for kind, method in cases:
        scores, bits = zip(*(run.score(kind, method, chats) for run in runs), strict=True)
        each = ", ".join(f"{score:.1f}" for score in scores)
        print(f"{kind} {method}: {statistics.mean(scores):.1f} % ({each}) at {bits[0]:.2f} bits per weight", flush=True)


if __name__ == "__main__":
    main()
