#!/usr/bin/env python3
"""Asks `rhea serve` for JSON of seeded random schemas, 8 requests at a time, and for as many tokens of free text.

A round sends 16 new schemas, whose time includes their compilation, then the free requests, then the same schemas again.
"""

import argparse
import concurrent.futures
import json
import pathlib
import random
import statistics
import sys
import time
from typing import Any

import jsonschema

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "e2e"))
from server import CHAT, Server, serve, user
from structured_output_test import random_schema, schema_format

Json = dict[str, Any]
ROUND_SIZE = 16


def ask_all(server: Server, question: str, options: list[Json]) -> tuple[list[Json], float]:
    """Returns the completions, and their tokens per second."""

    def ask(seed: int) -> Json:
        completion: Json = server.call(CHAT, {"messages": user(f"{question} {seed}"), "seed": seed, **options[seed]})
        return completion

    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        completions = list(pool.map(ask, range(len(options))))
    tokens = sum(completion["usage"]["completion_tokens"] for completion in completions)
    return completions, tokens / (time.monotonic() - start)


def run_round(server: Server, schemas: list[Json], number: int) -> tuple[list[Json], dict[str, float]]:
    """Returns the completions for the new schemas, and tokens per second. No prompt repeats, as the server would cache it."""
    formats = [{"response_format": schema_format(schema), "max_tokens": 512} for schema in schemas]
    completions, new = ask_all(server, f"{number}a. Write JSON for example", formats)
    lengths = [{"max_tokens": completion["usage"]["completion_tokens"], "ignore_eos": True} for completion in completions]
    _, free = ask_all(server, f"{number}b. Write prose for example", lengths)
    _, known = ask_all(server, f"{number}c. Write JSON for example", formats)
    return completions, {"free": free, "new": new, "known": known}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", nargs="?", default="HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--rounds", type=int, default=10)
    arguments = parser.parse_args()
    rng = random.Random(1)
    schemas = [random_schema(rng) for _ in range(arguments.rounds * ROUND_SIZE)]
    with serve(arguments.model) as server:
        ask_all(server, "Hello", [{"response_format": {"type": "json_object"}, "max_tokens": 2}])  # loads the vocabulary
        rounds = [run_round(server, schemas[i * ROUND_SIZE : (i + 1) * ROUND_SIZE], i) for i in range(arguments.rounds)]
    completions = [completion for of_round, _ in rounds for completion in of_round]
    finished = valid = 0
    for schema, completion in zip(schemas, completions, strict=True):
        if (choice := completion["choices"][0])["finish_reason"] == "stop":
            finished += 1
            valid += jsonschema.Draft202012Validator(schema).is_valid(json.loads(choice["message"]["content"]))
    print(f"{finished} of {len(schemas)} responses finish, and {valid} of them validate")
    print(f"free text: {statistics.median(rates['free'] for _, rates in rounds):.0f} tokens/s")
    for kind in ("new", "known"):
        ratios = sorted(rates[kind] / rates["free"] for _, rates in rounds)
        print(f"{kind} schemas: {statistics.median(ratios):.0%} of that ({ratios[0]:.0%} to {ratios[-1]:.0%})")


if __name__ == "__main__":
    main()
