"""Makes the pictures in docs/images/, from real runs where they show one. It needs `tools/setup.sh --tests` and a build.

    .venv/bin/python tools/pictures/make.py [PICTURE...]

The runs take about ten minutes. They stay in the folder of --runs, so delete that after Rhea's output has changed.
The flow recipe needs Debian's dataset-fashion-mnist.
"""

import argparse
import io
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import diagrams
import terminal_svg
from PIL import Image
from playwright.sync_api import sync_playwright

TREE = Path(__file__).resolve().parents[2]
RHEA = TREE / "build/bin/rhea"


def record(command: list[str | Path], folder: Path) -> str:
    """Returns what stays on the screen, with its colors."""
    sys.path.append(str(TREE / "tests/e2e"))
    from terminal import on_color_terminal, screen_of  # noqa: PLC0415

    os.environ.pop("NO_COLOR", None)
    os.environ["TERM"] = "xterm-256color"
    return str(screen_of(on_color_terminal(command, folder, columns=terminal_svg.COLUMNS)))


def finetune(runs: Path) -> str:
    """Runs the README's fine-tune as run_train.sh does, but with relative paths. Returns its screen."""
    screen = runs / "screen.txt"
    if not screen.exists():
        (runs / "dictionary.jsonl").write_bytes(subprocess.check_output([TREE / "tools/dictionary_chats.sh", "500"]))
        settings = ["--config", "finetune/first_run", "dataset.path=dictionary.jsonl", "job.dump_folder=outputs/dictionary"]
        screen.write_text(record([RHEA, "run", "finetune", *settings], runs), encoding="utf-8")
    return screen.read_text(encoding="utf-8")


def small_png(image: Image.Image) -> bytes:
    file = io.BytesIO()
    image.quantize(128, Image.Quantize.FASTOCTREE if image.mode == "RGB" else None).save(file, "png", optimize=True)
    return file.getvalue()


def terminal_picture(runs: Path) -> bytes:
    screen = finetune(runs)
    ending = screen[screen.rindex("\n", 0, screen.rindex("Verdict:")) :]
    return terminal_svg.draw(ending, "RECIPE=finetune ./run_train.sh").encode()


def report_picture(runs: Path) -> bytes:
    finetune(runs)
    subprocess.run([RHEA, "report", "outputs/dictionary"], cwd=runs, check=True)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport={"width": 860, "height": 776}, device_scale_factor=1.5)
        page.goto((runs / "report.html").as_uri())
        return small_png(Image.open(io.BytesIO(page.screenshot())).convert("RGB"))


def flow_picture(runs: Path) -> bytes:
    samples = runs / "outputs/flow/samples.png"
    if not samples.exists():
        subprocess.run([RHEA, "run", TREE / "recipes/flow.cpp", "job.dump_folder=outputs/flow"], cwd=runs, check=True)
    return small_png(Image.open(samples))


PICTURES: dict[str, Callable[[Path], bytes]] = {
    "concepts.svg": lambda _: diagrams.concepts().encode(),
    "layouts.svg": lambda _: diagrams.layouts().encode(),
    "terminal.svg": terminal_picture,
    "report.png": report_picture,
    "flow.png": flow_picture,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pictures", nargs="*", metavar="PICTURE", help=f"any of {', '.join(PICTURES)}; by default all")
    parser.add_argument("--runs", type=Path, default=TREE / "build/picture-runs")
    arguments = parser.parse_args()
    if unknown := set(arguments.pictures) - set(PICTURES):
        parser.error(f"there is no picture {min(unknown)}; choose from {', '.join(PICTURES)}")
    arguments.runs.mkdir(parents=True, exist_ok=True)
    for name in arguments.pictures or PICTURES:
        (TREE / "docs/images" / name).write_bytes(PICTURES[name](arguments.runs.resolve()))


if __name__ == "__main__":
    main()
