"""Draws the manual's two diagrams as SVG. They are narrow enough for a phone, and opaque for dark themes."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

BLUE, ORANGE, GRAY, PALE, INK = "#2f6fdd", "#e08a1e", "#8a93a3", "#e4e7ec", "#1d2330"
ARROW = '<marker id="tip" refX="7" refY="4" markerWidth="8" markerHeight="8" orient="auto"><path d="M0 0 8 4 0 8z"/></marker>'


def svg(width: int, height: int, shapes: list[str]) -> str:
    root = f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
    style = f' font-family="Helvetica, Arial, sans-serif" font-size="13" text-anchor="middle" fill="{INK}">'
    return "\n".join([root + style, rect(0, 0, width, height, "white"), *shapes, "</svg>\n"])


def rect(x: float, y: float, width: float, height: float, fill: str, more: str = "") -> str:
    return f'<rect x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}" fill="{fill}"{more}/>'


def text(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x:g}" y="{y:g}"{more}>{words}</text>'


def title(x: float, y: float, words: str) -> str:
    return text(x, y, words, ' font-weight="bold" font-size="16"')


# Tells whether a rank has the cell in a row and a column.
Share = Callable[[int, int, int], bool]


class Layout(NamedTuple):
    name: str
    summary: str
    batch: Share  # two sequences of four chunks
    model: Share  # four layers of two rows and four columns


def everything(rank: int, row: int, column: int) -> bool:
    return True


def every_other_row(rank: int, row: int, column: int) -> bool:
    return row % 2 == rank


def half_of_the_columns(rank: int, row: int, column: int) -> bool:
    return column // 2 == rank


def half_of_the_layers(rank: int, row: int, column: int) -> bool:
    return row // 4 == rank


def early_and_late_chunk(rank: int, row: int, column: int) -> bool:
    return min(column, 3 - column) == rank


LAYOUTS = [
    Layout("Data (DDP)", "Each rank has the full model.", every_other_row, everything),
    Layout("FSDP", "Shards are all-gathered for use.", every_other_row, every_other_row),
    Layout("Tensor", "The ranks split each matmul.", everything, half_of_the_columns),
    Layout("Pipeline", "The ranks split the layers.", everything, half_of_the_layers),
    Layout("Context", "The ranks split each sequence.", early_and_late_chunk, every_other_row),
    Layout("Expert", "The ranks split the experts.", every_other_row, half_of_the_columns),
]


def rank_cells(x: int, y: int, rank: int, layout: Layout) -> Iterator[str]:
    yield text(x + 40, y, f"rank {rank}")
    for column in range(4):
        for row in range(2):
            yield rect(x + 20 * column, y + 8 + 11 * row, 20, 9, ORANGE if layout.batch(rank, row, column) else PALE)
        for row in range(8):
            width = 16 if layout.name == "Expert" else 20
            left, top = x + 20 * column + (20 - width) // 2, y + 38 + 7 * row + 4 * (row // 2)
            yield rect(left, top, width, 7, BLUE if layout.model(rank, row, column) else PALE)


def layouts() -> str:
    shapes = [rect(34, 14, 14, 14, ORANGE), text(54, 26, "the batch's two sequences", ' text-anchor="start"')]
    shapes += [rect(268, 14, 14, 14, BLUE), text(288, 26, "the model's four layers", ' text-anchor="start"')]
    for index, layout in enumerate(LAYOUTS):
        x, y = 10 + 240 * (index % 2), 44 + 188 * (index // 2)
        shapes += [rect(x, y, 230, 178, "none", f' stroke="{PALE}" rx="6"'), title(x + 115, y + 22, layout.name)]
        shapes += [text(x + 115, y + 41, layout.summary), '<g shape-rendering="crispEdges">']
        shapes += [*rank_cells(x + 24, y + 62, 0, layout), *rank_cells(x + 126, y + 62, 1, layout), "</g>"]
    return svg(490, 608, shapes)


def box(x: int, y: int, width: int, name: str, detail: str, color: str = GRAY) -> str:
    """`x` is the center and `y` the top."""
    frame = rect(x - width / 2, y, width, 52, color, f' fill-opacity="0.15" stroke="{color}" rx="6"')
    return "\n".join([frame, title(x, y + 22, name), text(x, y + 41, detail)])


def arrow(path: str) -> str:
    return f'<path d="{path}" fill="none" stroke="{INK}" stroke-width="1.3" marker-end="url(#tip)"/>'


def concepts() -> str:
    shapes = [ARROW]
    shapes += [box(105, 12, 140, "base", "a trained model"), box(255, 12, 140, "config", "keys and values")]
    shapes += [box(405, 12, 140, "your data", "examples"), arrow("M105 64V110"), arrow("M255 64V110")]
    shapes += [box(190, 110, 310, "recipe", "trains, on one or more ranks", BLUE)]
    shapes += [arrow("M375 64V136H345"), arrow("M425 64V206"), arrow("M190 162V206")]
    shapes += [box(190, 206, 310, "run", "a folder with the adapter and checkpoints", BLUE)]
    shapes += [box(420, 206, 124, "held-out", "never trained on"), arrow("M190 258V302"), arrow("M425 258V302")]
    shapes += [box(258, 302, 446, "verdict", "compares the run with its base and the baselines", ORANGE)]
    shapes += [arrow("M35 232H14V38H35"), text(20, 189, "the next round", ' text-anchor="start" font-style="italic"')]
    return svg(490, 366, shapes)
