#!/usr/bin/env python3
"""Scores a table's model with `rhea predict`, and its Q8_0 export in llama.cpp's server without a grammar.

    exported_table.py DATA TASK RUN

RUN was trained on that task of score_for_time.py, in lines. The server is that of xllamacpp.
"""

import argparse
import json
import os
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from measure import RHEA, ROOT, measure
from quality.tasks import TASKS, Row, Task
from score_for_time import score_cells

sys.path.insert(0, str(ROOT / "tests" / "export"))
from common import post
from stand_ins import ask_llama_cpp

SLOTS = 8


def cells_of(response: str, outputs: list[str]) -> Row:
    """Reads lines as a client would, by the export's instructions. A malformed line adds nothing."""
    cells = dict.fromkeys(outputs, "")
    for line in response.split("\n"):
        name, _, value = line.partition(":")
        cells[name] = value.strip()
        if len(cells[name]) > 1 and cells[name][0] == cells[name][-1] == '"':
            cells[name] = json.loads(cells[name])
    return cells


def responses_of_llama_cpp(gguf: Path, task: Task) -> list[str]:
    (column,) = task.inputs

    def ask(url: str, row: Row) -> str:
        messages = [{"role": "user", "content": row[column].strip()}]
        reply = post(url + "/v1/chat/completions", messages=messages, temperature=0, max_tokens=256)
        return str(reply["choices"][0]["message"]["content"])

    def ask_all(url: str) -> list[str]:
        with ThreadPoolExecutor(SLOTS) as pool:
            return list(pool.map(lambda row: ask(url, row), task.test))

    threads = int(os.environ.get("OMP_NUM_THREADS", os.cpu_count() or 1))
    responses: list[str] = ask_llama_cpp(
        gguf, ask_all, timeout=None, threads=threads, parallel=SLOTS, context=SLOTS * 512, exact=False
    )
    return responses


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="the folder with the public datasets")
    parser.add_argument("task", choices=["requests", "snips"])
    parser.add_argument("run", type=Path)
    arguments = parser.parse_args()
    task = TASKS[arguments.task](arguments.data)
    outputs = task.outputs
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        task.write(folder)
        (folder / "run").symlink_to(arguments.run.resolve())
        measure([RHEA, "export", arguments.run, folder / "model.gguf", "--type", "Q8_0"])
        responses = responses_of_llama_cpp(folder / "model.gguf", task)
        in_llama_cpp = task.accuracy([cells_of(response, outputs) for response in responses])
        in_rhea = score_cells(str(RHEA), task, folder)["rows_right"]
    print(f"rows right: {in_rhea:.1%} in rhea predict, {in_llama_cpp:.1%} in llama.cpp")


if __name__ == "__main__":
    main()
