"""An SVG plot with a logarithmic x axis, which needs no plotting package."""

import math

COLORS = ["#777777", "#0072b2", "#d55e00", "#009e73"]
LEFT, RIGHT, TOP, BOTTOM = 60, 540, 20, 280


def label(x: float, y: float, text: str, anchor: str = "middle", color: str = "#333333") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{color}">{text}</text>'


def polyline(points: list[tuple[float, float]], color: str) -> str:
    places = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
    return f'<polyline points="{places}" fill="none" stroke="{color}"/>'


def scatter_plot(series: dict[str, list[tuple[float, float]]], x_title: str, y_title: str) -> str:
    points = [point for line in series.values() for point in line]
    decades = range(math.floor(math.log10(min(points)[0])), math.ceil(math.log10(max(points)[0])) + 1)
    tenths = range(math.floor(10 * min(y for _, y in points)), math.ceil(10 * max(y for _, y in points)) + 1)

    def place(x: float, y: float) -> tuple[float, float]:
        across = (math.log10(x) - decades[0]) / (decades[-1] - decades[0])
        up = (10 * y - tenths[0]) / (tenths[-1] - tenths[0])
        return LEFT + across * (RIGHT - LEFT), BOTTOM - up * (BOTTOM - TOP)

    parts = ['<svg xmlns="http://www.w3.org/2000/svg" width="570" height="330" font-family="sans-serif" font-size="13">']
    parts.append('<rect width="100%" height="100%" fill="white"/>')
    for decade in decades:
        x, _ = place(10**decade, 0)
        parts += [polyline([(x, TOP), (x, BOTTOM)], "#dddddd"), label(x, BOTTOM + 18, f"{10**decade:,}")]
    for tenth in tenths:
        _, y = place(1, tenth / 10)
        parts += [polyline([(LEFT, y), (RIGHT, y)], "#dddddd"), label(LEFT - 6, y + 4, f"{tenth / 10:.1f}", "end")]
    for index, (name, line) in enumerate(series.items()):
        color = COLORS[index % len(COLORS)]
        places = [place(x, y) for x, y in sorted(line)]
        parts += [polyline(places, color), label(RIGHT - 8, TOP + 18 * (index + 1), name, "end", color)]
        parts += [f'<circle cx="{x:.0f}" cy="{y:.0f}" r="4" fill="{color}"/>' for x, y in places]
    parts.append(label((LEFT + RIGHT) / 2, BOTTOM + 40, x_title))
    parts.append(f'<g transform="rotate(-90)">{label(-(TOP + BOTTOM) / 2, 18, y_title)}</g>')
    return "\n".join([*parts, "</svg>"])
