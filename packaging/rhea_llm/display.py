"""Shows a native program's output: as it comes in a script, and as a progress bar with curves in a notebook."""
import base64
import collections
import html
import importlib
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from rhea_llm import launcher
from rhea_llm.outcome import Outcome

# The progress bar is a line between these two, and an empty one takes it away.
PIECE = re.compile(r"\r([^\r\n]*)\x1b\[K|(.*)\n")
ERROR_HEAD = re.compile(r"\[rhea\] \S+ \S+ ERROR ")


class View:
    """Writes to stderr. It holds back errors, which the caller raises."""

    def __init__(self, quiet: bool, has_bar: bool) -> None:
        self.quiet = quiet
        self.variables = {"RHEA_PROGRESS_BAR": "1"} if has_bar else {}
        self.lines: collections.deque[str] = collections.deque(maxlen=2000)
        self.unfinished = ""
        self.shown_warnings: set[str] = set()
        self.held_errors: list[str] = []
        self.is_in_error = False

    def feed(self, text: str, outcome: Outcome) -> None:
        """`outcome` must have been read after the text: a program records an error before it prints it."""
        self.unfinished += text
        position = 0
        while piece := PIECE.match(self.unfinished, position):
            position = piece.end()
            if piece[2] is None:
                self.show_bar(piece[1])
            else:
                self.lines.append(piece[2].rpartition("\x1b[K")[2])
                self.take_line(self.lines[-1], outcome)
        self.unfinished = self.unfinished[position:]

    def take_line(self, line: str, outcome: Outcome) -> None:
        continues_error = self.is_in_error and any(line in error.split("\n") for error in outcome.errors)
        self.is_in_error = continues_error or bool(outcome.errors and ERROR_HEAD.match(line))
        if self.is_in_error:
            self.held_errors.append(line)
        else:
            self.show_line(line)

    def show_held_errors(self) -> None:
        """Is called if no exception will tell of them."""
        for line in self.held_errors:
            print(line, file=sys.stderr, flush=True)

    def text(self) -> str:
        return "\n".join([*self.lines, self.unfinished])

    def show_bar(self, bar: str) -> None:
        print(f"\r{bar}\x1b[K", end="", file=sys.stderr, flush=True)

    def show_line(self, line: str) -> None:
        if not self.quiet:
            print(line, file=sys.stderr, flush=True)

    def show_warnings(self, outcome: Outcome) -> None:
        """Shows the new ones, unless the output that has them is shown."""
        for warning in outcome.warnings:
            if self.quiet and warning["text"] not in self.shown_warnings:
                self.shown_warnings.add(warning["text"])
                print(f"[rhea] WARN  {warning['text']}", file=sys.stderr, flush=True)

    def refresh(self, is_running: bool) -> None:
        """Is called several times a second, and at the end."""


def output_file(suffix: str, *arguments: str) -> str:
    """Returns the file that a command writes, whose name is its last argument; empty if the command fails."""
    program, environment = launcher.locate()
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, f"output{suffix}")
        subprocess.run([program, *arguments, path], env=environment, capture_output=True, check=False)
        return path.read_text(encoding="utf-8") if path.exists() else ""


def report_frame(run: Path) -> str | None:
    page = output_file(".html", "report", str(run), "--output")
    page = page.replace("<head>", '<head><base href="about:srcdoc">', 1)  # or its links would lead to the notebook's address
    return f'<iframe srcdoc="{html.escape(page)}" style="width:100%;height:720px;border:0"></iframe>' if page else None


class NotebookView(View):
    def __init__(self, run: Path | None) -> None:
        super().__init__(quiet=True, has_bar=True)
        self.run = run
        self.bar = self.curves = self.shown = ""
        self.log: collections.deque[str] = collections.deque(maxlen=200)
        self.next_refresh = self.next_plot = 0.0
        self.handle: Any = importlib.import_module("IPython.display").display({"text/plain": "rhea"}, raw=True, display_id=True)

    def show_bar(self, bar: str) -> None:
        self.bar = bar or self.bar

    def show_line(self, line: str) -> None:
        self.log.append(line)

    def plot(self) -> None:
        start = time.monotonic()
        if self.bar and (svg := output_file(".svg", "plot", str(self.run), "--svg")):
            source = f"data:image/svg+xml;base64,{base64.b64encode(svg.encode()).decode()}"
            self.curves = f'<img alt="loss curves" style="max-width:100%;width:720px;background:white" src="{source}">'
        self.next_plot = start + max(2, 50 * (time.monotonic() - start))  # plotting takes the training's cores

    def draw(self, is_running: bool) -> None:
        parts = []
        if found := re.match(r" *(\d+)%[ ▏▎▍▌▋▊▉█]*(.*)", self.bar):
            status = found[2] if is_running else "  ".join(found[2].split("  ")[:2])  # the step and the loss
            parts.append(f'<div><progress max="100" value="{found[1]}"></progress> <code>{html.escape(status)}</code></div>')
        summary = self.log[-1] if is_running and self.log else "log"
        log = html.escape("\n".join(self.log))
        parts += [self.curves, f"<details><summary>{html.escape(summary[:160])}</summary><pre>{log}</pre></details>"]
        if (page := "".join(parts)) != self.shown:
            self.handle.update({"text/html": page, "text/plain": self.bar}, raw=True)
            self.shown = page

    def refresh(self, is_running: bool) -> None:
        if self.run and (time.monotonic() > self.next_plot or not is_running):
            self.plot()
        if time.monotonic() > self.next_refresh or not is_running:
            self.draw(is_running)
            self.next_refresh = time.monotonic() + 0.5


def choose_view(run: Path | None, quiet: bool) -> View:
    shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
    if hasattr(shell, "kernel") and not quiet:
        return NotebookView(run)
    return View(quiet, has_bar=not quiet and sys.stderr.isatty())
