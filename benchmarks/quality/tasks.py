"""The tasks of score_for_time.py, as tables.

The folders of DATA come from these GitHub repositories:

    requests, snips          samples of sonos/nlu-benchmark (Coucke et al. 2018)
    banking77, restaurant8k  PolyAI-LDN/task-specific-datasets: banking_data/ and span_extraction/restaurant8k/
    sroie                    zzzDavid/ICDAR-2019-SROIE: data/
    politeness               the preference data of rasbt/LLMs-from-scratch
"""

import csv
import json
import random
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from banking_task import read_intents
from responses import read_records

Row = dict[str, str]
TUTORIAL = Path(__file__).resolve().parents[2] / "examples/requests/train.csv"


@dataclass
class Task:
    inputs: list[str]
    train: list[Row]
    test: list[Row]
    is_free_text: bool = False

    @property
    def outputs(self) -> list[str]:
        names = dict.fromkeys(name for row in self.train + self.test for name in row)
        return [name for name in names if name not in self.inputs]

    def write(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        for name, rows in ("train", self.train), ("test", self.test):
            with (folder / f"{name}.csv").open("w", newline="", encoding="utf-8") as file:
                writer = csv.DictWriter(file, self.inputs + self.outputs)
                writer.writeheader()
                writer.writerows(rows)

    def accuracy(self, predictions: list[Row]) -> float:
        """Returns the fraction of test rows whose cells are all right."""
        outputs = self.outputs
        right = 0
        for row, predicted in zip(self.test, predictions, strict=True):
            right += all(row.get(name, "").strip() == predicted[name].strip() for name in outputs)
        return right / len(self.test)


def read_csv(path: Path) -> list[Row]:
    with path.open(newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def requests(data: Path) -> Task:
    return Task(["request"], read_csv(TUTORIAL), read_csv(data / "requests/test.csv"))


def snips(data: Path) -> Task:
    def rows(split: str) -> list[Row]:
        records = read_records(data / f"snips/{split}.jsonl")
        return [{"text": record["prompt"]} | json.loads(record["completion"]) for record in records]

    return Task(["text"], rows("train"), rows("test"))


def banking(data: Path) -> Task:
    rng = random.Random(0)

    def rows(split: str, per_intent: int) -> list[Row]:
        intents = read_intents(data / f"banking77/{split}.csv")
        return [{"text": text, "category": name} for name, texts in intents.items() for text in rng.sample(texts, per_intent)]

    return Task(["text"], rows("train", 8), rows("test", 5))


def booking_row(turn: dict[str, Any]) -> Row:
    text = turn["userInput"]["text"]
    row = {"asked": " ".join(turn.get("context", {}).get("requestedSlots", [])), "text": text}
    for label in turn.get("labels", []):
        span = label["valueSpan"]
        row[label["slot"]] = text[span.get("startIndex", 0) : span["endIndex"]]
    return row


def bookings(data: Path) -> Task:
    """Kept out of all tuning."""

    def rows(name: str, count: int) -> list[Row]:
        turns = json.loads((data / "restaurant8k" / name).read_text(encoding="utf-8"))
        spoken = [turn for turn in turns if turn["userInput"].get("text", "").strip()]
        return [booking_row(turn) for turn in random.Random(0).sample(spoken, count)]

    return Task(["asked", "text"], rows("train_0.json", 150), rows("test.json", 300))


def receipts(data: Path) -> Task:
    corners = 8  # coordinates before the text of a box
    rows = []
    for path in sorted((data / "sroie/key").glob("*.json")):
        boxes = (data / f"sroie/box/{path.stem}.csv").read_text(encoding="utf-8").splitlines()
        fields = json.loads(path.read_text(encoding="utf-8"))
        text = " ".join(box.split(",", corners)[-1] for box in boxes)
        rows.append({"text": text} | {name: fields.get(name, "") for name in ("company", "date", "total")})
    random.Random(0).shuffle(rows)
    return Task(["text"], rows[:50], rows[-300:])


def politeness(data: Path) -> Task:
    def rows(split: str) -> list[Row]:
        records = read_records(data / f"politeness/{split}.jsonl")
        return [{"prompt": record["prompt"], "response": record["chosen"]} for record in records]

    return Task(["prompt"], rows("train")[:300], rows("test"), is_free_text=True)


TASKS: dict[str, Callable[[Path], Task]] = {
    task.__name__: task for task in (requests, snips, banking, bookings, receipts, politeness)
}
