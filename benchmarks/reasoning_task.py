#!/usr/bin/env python3
"""Writes train.jsonl and test.jsonl of a task of reasoning-gym, which must be installed: reasoning_task.py NAME FOLDER."""

import importlib
import sys
from pathlib import Path

from responses import write_records

SETTINGS = {
    "chain_sum": {"min_terms": 2, "max_terms": 2, "min_digits": 1, "max_digits": 2},
    "gcd": {"min_value": 2, "max_value": 40},
    "decimal_chain_sum": {"max_terms": 2, "max_digits": 1, "min_decimal_places": 1, "max_decimal_places": 1},
}
TEST_EXAMPLES = 80


def main() -> None:
    name, folder = sys.argv[1], Path(sys.argv[2])
    examples = importlib.import_module("reasoning_gym").create_dataset(name, size=600, seed=1, **SETTINGS[name])
    answers = {example["question"]: example["answer"] for example in examples}
    records = [{"prompt": question, "answer": answer} for question, answer in answers.items()]
    folder.mkdir(parents=True, exist_ok=True)
    write_records(folder / "test.jsonl", records[:TEST_EXAMPLES])
    write_records(folder / "train.jsonl", records[TEST_EXAMPLES:])


if __name__ == "__main__":
    main()
