"""Records a command on a pseudo-terminal, and draws its output as SVG."""

import contextlib
import io
import os
import pty
import re
import subprocess
import sys
import termios
from collections.abc import Sequence
from pathlib import Path

from rich.console import Console
from rich.text import Text

COLUMNS = 80


def record(command: Sequence[str | Path], folder: Path) -> str:
    """Returns what stays on the screen once the progress bars are gone, with its colors."""
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (40, COLUMNS))
    environment = {name: value for name, value in os.environ.items() if name != "NO_COLOR"} | {"TERM": "xterm-256color"}
    process = subprocess.Popen(command, stdout=theirs, stderr=theirs, cwd=folder, env=environment)
    os.close(theirs)
    written = b""
    with contextlib.suppress(OSError):  # the other side has closed
        while chunk := os.read(ours, 1 << 16):
            written += chunk
    os.close(ours)
    if process.wait() != 0:
        sys.exit(written.decode())
    return "\n".join(line.rsplit("\r", 1)[-1] for line in written.decode().split("\r\n"))


def draw(screen: str, title: str) -> str:
    """Drops the web fonts that Rich would load."""
    console = Console(record=True, width=COLUMNS, file=io.StringIO())
    console.print(Text.from_ansi(screen.strip()))
    picture = console.export_svg(title=title, unique_id="terminal")
    return re.sub(r"@font-face \{.*?\}\s*| +$", "", picture, flags=re.DOTALL | re.MULTILINE)
