"""Draws a terminal's screen as SVG."""

import io
import re

from rich.console import Console
from rich.text import Text

COLUMNS = 80


def draw(screen: str, title: str) -> str:
    """Drops the web fonts that Rich would load."""
    console = Console(record=True, width=COLUMNS, file=io.StringIO())
    console.print(Text.from_ansi(screen.strip()))
    picture = console.export_svg(title=title, unique_id="terminal")
    return re.sub(r"@font-face \{.*?\}\s*| +$", "", picture, flags=re.DOTALL | re.MULTILINE)
