"""report.py -- what was measured: a table of medians and ratios, the same as CSV, and a chart."""
import csv
import html
import math
import statistics
from typing import Iterable, Mapping, NamedTuple

COLUMNS = ("redis a", "redis b", "redis c", "other", "bare", "one node", "quorum")
HEADS = ("redis (a)", "redis (b)", "redis (c)", "other", "bare", "one node", "quorum")
NOTE = """\
(a) redis-server without persistence; (b) appendonly yes, appendfsync always; (c) like (b), with two
such replicas, for which it does not wait. Quorum: three nodes, except in the column "one node";
two disks have every write when it is answered, every read is confirmed by ReadIndex unless local.
Values are medians over the rounds. A ratio is the median of the rounds' ratios, each of two runs
that followed each other, so that a machine that is busier in one round than in the next does not
count; "low" and "high" are the least and the greatest. For bytes and seconds less is better.
"bare" is three processes that only pass the same bytes on and flush them (bare_majority.c), and
"of bare" their ratio: what a majority costs on this machine, whoever makes it.
"""


def verdict(value: float | None, target: float | None, aim: float | None, is_cost: bool = False) -> str:
    """Returns "aim", "yes" or "NO", or an empty text if the value or the target is missing."""
    if value is None or target is None:
        return ""

    def holds(bar: float) -> bool:
        return value <= bar if is_cost else value >= bar
    return "aim" if aim is not None and holds(aim) else "yes" if holds(target) else "NO"


class Row:
    """One line of the main table: values of each column, one a round, and the bars. Against None
    the bars are for Quorum's values themselves."""

    def __init__(self, name, unit, against, at_least=None, aim=None, is_cost=False):
        self.name, self.unit, self.against = name, unit, against
        self.at_least, self.aim, self.is_cost = at_least, aim, is_cost
        self.values = {column: [] for column in COLUMNS}

    def add(self, column, value):
        self.values[column].append(value)

    def median(self, column):
        values = self.values[column]
        return statistics.median(values) if values else None

    def ratios(self, column="quorum", against=None):
        if self.against is None:
            return self.values[column]
        pairs = zip(self.values[column], self.values[against or self.against])
        return [ours / theirs for ours, theirs in pairs]

    def ratio(self, column="quorum", against=None):
        ratios = self.ratios(column, against)
        return statistics.median(ratios) if ratios else None

    def verdict(self):
        return verdict(self.ratio(), self.at_least, self.aim, self.is_cost)


class Results(NamedTuple):
    """What a phase adds to the report: rows of the main table, and a table of its own."""
    rows: list[Row]
    text: str

    def __str__(self) -> str:
        return "\n".join([*table(self.rows), "", self.text])


def number(value, unit):
    if value is None:
        return "-"
    return f"{value:,.0f}" if unit == "/s" or value >= 1000 else f"{value:,.2f}"


def factor(value, row):
    return "-" if value is None else f"{value:.2f}" if row.against is None else f"{value:.2f} x"


# ---- Text ----


def layout(cells):
    """Returns the lines of an aligned Markdown table. The first row has the headings."""
    widths = [max(3, *map(len, column)) for column in zip(*cells)]
    rule = ["-" * widths[0], *("-" * (width - 1) + ":" for width in widths[1:])]
    return ["| " + " | ".join(text.ljust(width) if i == 0 else text.rjust(width)
                              for i, (text, width) in enumerate(zip(row, widths))) + " |"
            for row in (cells[0], rule, *cells[1:])]


def table(rows):
    cells = [("work", "unit", *HEADS, "ratio", "low", "high", "of bare", "bar", "aim", "met")]
    for row in rows:
        ratios = row.ratios()
        if ratios:
            cells.append((row.name, row.unit, *(number(row.median(c), row.unit) for c in COLUMNS),
                          *(factor(value, row) for value in (
                              row.ratio(), min(ratios), max(ratios), row.ratio("bare"),
                              row.at_least, row.aim)), row.verdict()))
    return layout(cells)


def write_text(path, facts, rows, figures, texts):
    with open(path, "w") as out:
        lines = [*facts, "", *table(rows), "", NOTE]
        if figures:
            lines += layout([("measurement", "value", "unit"),
                             *((name, number(value, unit), unit) for name, value, unit in figures)])
        for text in texts:
            lines += ["", text]
        out.write("\n".join(lines) + "\n")


def write_csv(path, rows, figures):
    with open(path, "w", newline="") as out:
        writer = csv.writer(out)
        writer.writerow(["work", "unit", *COLUMNS, "against", "ratio", "ratio_low", "ratio_high",
                         "at_least", "aim", "met", "rounds"])
        for row in rows:
            ratios = row.ratios()
            if ratios:
                writer.writerow([row.name, row.unit, *(row.median(c) for c in COLUMNS), row.against,
                                 row.ratio(), min(ratios), max(ratios), row.at_least, row.aim,
                                 row.verdict(), len(ratios)])
        for name, value, unit in figures:
            writer.writerow([name, unit, *[""] * (len(COLUMNS) - 1), value])


# ---- Chart ----

LABEL_WIDTH, CHART_WIDTH, LINE_HEIGHT, TOP = 450, 560, 26, 60
COLOURS = {"aim": "#2a7f3f", "yes": "#7fb77e", "NO": "#c8553d", "": "#7a8ca5"}


def chart_line(row, y):
    """A bar as long as the ratio in parts of the aim; a thin mark at the least that is asked."""
    scale = row.aim or 1
    length = min(row.ratio() / scale, 2) * CHART_WIDTH / 2
    parts = [f'<text x="{LABEL_WIDTH - 8}" y="{y + 16}" text-anchor="end">'
             f'{html.escape(row.name)}</text>',
             f'<rect x="{LABEL_WIDTH}" y="{y + 4}" width="{length:.1f}" height="16" '
             f'fill="{COLOURS[row.verdict()]}"/>',
             f'<text x="{LABEL_WIDTH + length + 6:.1f}" y="{y + 16}">{row.ratio():.2f}</text>']
    if row.at_least:
        x = LABEL_WIDTH + min(row.at_least / scale, 2) * CHART_WIDTH / 2
        parts.append(f'<line x1="{x:.1f}" x2="{x:.1f}" y1="{y + 1}" y2="{y + 23}" '
                     'stroke="#333" stroke-width="2"/>')
    return "".join(parts)


def write_svg(path, rows):
    shown = [row for row in rows if row.ratios()]
    width, height = LABEL_WIDTH + CHART_WIDTH + 70, TOP + LINE_HEIGHT * len(shown) + 20
    aim_x = LABEL_WIDTH + CHART_WIDTH / 2
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
             'font-family="sans-serif" font-size="13">',
             f'<rect width="{width}" height="{height}" fill="white"/>',
             f'<text x="{LABEL_WIDTH}" y="22" font-size="16">Quorum, as a ratio; dotted line: the aim,'
             ' mark: the least asked</text>',
             f'<text x="{LABEL_WIDTH}" y="42" fill="#555">for bytes and seconds shorter is better'
             '</text>',
             f'<line x1="{aim_x}" x2="{aim_x}" y1="{TOP - 8}" y2="{height - 12}" stroke="#333" '
             'stroke-dasharray="3 3"/>']
    lines += [chart_line(row, TOP + LINE_HEIGHT * i) for i, row in enumerate(shown)]
    with open(path, "w") as out:
        out.write("\n".join([*lines, "</svg>"]) + "\n")


SERIES_COLOURS = ("#1f6fb2", "#e08a1e", "#7a8ca5")


def legend(title: str, series: Iterable[str]) -> list[str]:
    parts, x = [f'<text x="12" y="24" font-size="16">{html.escape(title)}</text>'], 12
    for name, colour in zip(series, SERIES_COLOURS):
        parts.append(f'<rect x="{x}" y="37" width="12" height="12" fill="{colour}"/>'
                     f'<text x="{x + 17}" y="48">{html.escape(name)}</text>')
        x += 40 + 7 * len(name)
    return parts


def write_parts(path: str, width: int, height: int, parts: list[str]) -> None:
    with open(path, "w", encoding="utf-8") as out:
        out.write("\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
                             'font-family="sans-serif" font-size="13">',
                             '<rect width="100%" height="100%" fill="white"/>', *parts, "</svg>"]) + "\n")


def write_bars(path: str, title: str, groups: Mapping[str, Mapping[str, float]], floor: float = 0) -> None:
    """A bar for each series of each group. The scale is linear from 0, or logarithmic from a floor."""
    left, width, bar, gap = 250, 420, 15, 12
    series = list(next(iter(groups.values())))
    largest = max(value for group in groups.values() for value in group.values())
    parts, y = legend(title, series), 64
    for label, group in groups.items():
        parts.append(f'<text x="{left - 8}" y="{y + len(series) * bar // 2 + 4}" text-anchor="end">'
                     f'{html.escape(label)}</text>')
        for name, colour in zip(series, SERIES_COLOURS):
            length = width * (math.log(max(group[name] / floor, 1), largest / floor) if floor else group[name] / largest)
            parts.append(f'<rect x="{left}" y="{y}" width="{length:.1f}" height="{bar - 2}" fill="{colour}"/>'
                         f'<text x="{left + length + 5:.1f}" y="{y + 11}" font-size="11">{group[name]:.1f}</text>')
            y += bar
        y += gap
    write_parts(path, left + width + 50, y, parts)


def write_lines(path: str, title: str, x_label: str, series: Mapping[str, list[tuple[float, float]]]) -> None:
    """A line through the points of each series. The x axis is logarithmic, and the y axis is linear from 0."""
    left, width, bottom, height = 60, 620, 300, 230
    xs, ys = zip(*(point for points in series.values() for point in points))
    step = 10 * (int(max(ys) / 50) + 1)
    places = {x: round(left + width * math.log(x / min(xs), max(xs) / min(xs))) for x in xs}
    parts = legend(title, series)
    for i in range(6):
        level = bottom - height * i // 5
        parts.append(f'<path d="M{left} {level}h{width}" stroke="#ddd"/>'
                     f'<text x="{left - 10}" y="{level + 4}" text-anchor="end">{i * step:,}</text>')
    parts += [f'<text x="{at}" y="{bottom + 20}" text-anchor="middle">{x:,.0f}</text>' for x, at in places.items()]
    parts.append(f'<text x="{left + width // 2}" y="{bottom + 42}" text-anchor="middle">{html.escape(x_label)}</text>')
    for points, colour in zip(series.values(), SERIES_COLOURS):
        dots = [(places[x], round(bottom - height * y / (5 * step))) for x, y in points]
        line = " ".join(f"{x},{y}" for x, y in dots)
        parts.append(f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"/>')
        parts += [f'<circle cx="{x}" cy="{y}" r="4" fill="{colour}"/>' for x, y in dots]
    write_parts(path, left + width + 40, bottom + 54, parts)
