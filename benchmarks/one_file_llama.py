"""Times recipes/llama.cpp beside the built-in Llama, in turns. Arguments are further settings."""

import json
import pathlib
import statistics
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]


def tokens_per_second(recipe: str, folder: pathlib.Path) -> float:
    settings = [
        "--config",
        "llama3/small",
        f"dataset.path={ROOT}/docs/*.md",
        "training.steps=20",
        "metrics.final_sample_tokens=0",
    ]
    command = [str(ROOT / "build/bin/rhea"), "run", recipe, *settings, "checkpoint.enable=false", *sys.argv[1:]]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    lines = (folder / "outputs/metrics.jsonl").read_text().splitlines()
    return float(statistics.median(json.loads(line)["tps"] for line in lines[2:]))


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        ratios = [
            tokens_per_second(f"{ROOT}/recipes/llama.cpp", folder) / tokens_per_second("pretrain", folder) for _ in range(5)
        ]
    print(f"one file / built-in: median {statistics.median(ratios):.2f}, from {min(ratios):.2f} to {max(ratios):.2f}")


if __name__ == "__main__":
    main()
