#!/usr/bin/env python3
"""Asks `rhea serve` for JSON of seeded random schemas, 8 requests at a time, and then for as many tokens of free text.

Each schema is new, so the time includes its compilation.
"""

import argparse
import concurrent.futures
import json
import pathlib
import random
import sys
import time
from typing import Any

import jsonschema

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "e2e"))
from server import CHAT, Server, serve, user
from structured_output_test import random_schema, schema_format

Json = dict[str, Any]


def ask_all(server: Server, question: str, options: list[Json]) -> tuple[list[Json], float]:
    """Returns the completions, and the seconds that they took."""

    def ask(seed: int) -> Json:
        completion: Json = server.call(CHAT, {"messages": user(f"{question} {seed}"), "seed": seed, **options[seed]})
        return completion

    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        completions = list(pool.map(ask, range(len(options))))
    return completions, time.monotonic() - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", nargs="?", default="HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--schemas", type=int, default=100)
    arguments = parser.parse_args()
    rng = random.Random(1)
    schemas = [random_schema(rng) for _ in range(arguments.schemas)]
    with serve(arguments.model) as server:
        ask_all(server, "Hello", [{"response_format": {"type": "json_object"}, "max_tokens": 2}])  # loads the vocabulary
        formats = [{"response_format": schema_format(schema), "max_tokens": 512} for schema in schemas]
        completions, constrained = ask_all(server, "Write JSON for example", formats)
        lengths = [completion["usage"]["completion_tokens"] for completion in completions]
        _, free = ask_all(server, "Write prose for example", [{"max_tokens": length, "ignore_eos": True} for length in lengths])
    finished = valid = 0
    for schema, completion in zip(schemas, completions, strict=True):
        if (choice := completion["choices"][0])["finish_reason"] == "stop":
            finished += 1
            valid += jsonschema.Draft202012Validator(schema).is_valid(json.loads(choice["message"]["content"]))
    print(f"{finished} of {len(schemas)} responses finish, and {valid} of them validate")
    print(f"{sum(lengths) / constrained:.0f} tokens/s with schemas, {sum(lengths) / free:.0f} without: {free / constrained:.0%}")


if __name__ == "__main__":
    main()
