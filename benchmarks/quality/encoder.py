"""The baseline of score_for_time.py: a 23M encoder that tags the tokens of copied columns and classifies the other columns."""

import math
import random
import re
import time

import torch
from torch.nn.functional import cross_entropy
from transformers import AutoModel, AutoTokenizer

from quality.tasks import Row, Task

MODEL = "sentence-transformers/all-MiniLM-L6-v2"
EPOCHS = 15
BATCH_SIZE = 16
TAG_WEIGHT = 3


def find_value(value: str, text: str) -> list[tuple[int, int]]:
    pattern = rf"(?<!\w){re.escape(value.strip())}(?!\w)"
    return [match.span() for match in re.finditer(pattern, text)] if value.strip() else []


def likeliest_span(log_odds: list[float], offsets: list[list[int]]) -> slice:
    """Returns the characters of the run of tokens with the highest positive sum (Kadane's algorithm)."""
    best = slice(0, 0)
    best_sum = 0.0
    running = 0.0
    start = 0
    for odds, (begin, end) in zip(log_odds, offsets, strict=True):
        if end == 0:
            continue
        if running <= 0:
            running, start = 0.0, begin
        running += odds
        if running > best_sum:
            best, best_sum = slice(start, end), running
    return best


class Tagger(torch.nn.Module):  # type: ignore[misc]  # mypy does not read torch
    def __init__(self, task: Task) -> None:
        super().__init__()
        self.inputs = task.inputs
        self.copied = [name for name in task.outputs if self.is_copied(name, task.train)]
        others = [name for name in task.outputs if name not in self.copied]
        self.classes = {name: sorted({row.get(name, "") for row in task.train}) for name in others}
        self.tokenizer = AutoTokenizer.from_pretrained(MODEL)
        self.encoder = AutoModel.from_pretrained(MODEL)
        self.encoder.embeddings.requires_grad_(False)
        self.widths = [len(self.copied) + 1, *map(len, self.classes.values())]
        self.head = torch.nn.Linear(self.encoder.config.hidden_size, sum(self.widths))

    def text(self, row: Row) -> str:
        return " | ".join(row[name] for name in self.inputs)

    def is_copied(self, name: str, rows: list[Row]) -> bool:
        found = [bool(find_value(row[name], self.text(row))) for row in rows if row.get(name)]
        return sum(found) >= 0.8 * len(found)

    def forward(self, rows: list[Row]) -> tuple[torch.Tensor, list[torch.Tensor], torch.Tensor]:
        """Returns the logits of the tags, those of each classified column, and the tokens' offsets."""
        texts = [self.text(row) for row in rows]
        batch = self.tokenizer(texts, padding=True, truncation=True, return_offsets_mapping=True, return_tensors="pt")
        offsets = batch.pop("offset_mapping")
        tags, *classes = self.head(self.encoder(**batch).last_hidden_state).split(self.widths, dim=-1)
        mask = batch["attention_mask"].unsqueeze(-1)
        return tags, [(logits * mask).sum(1) / mask.sum(1) for logits in classes], offsets

    def loss(self, rows: list[Row]) -> torch.Tensor:
        tags, classes, offsets = self(rows)
        targets = torch.where(offsets[..., 1] > 0, 0, -100)
        for row, target, places in zip(rows, targets, offsets, strict=True):
            for tag, name in enumerate(self.copied, 1):
                for begin, end in find_value(row.get(name, ""), self.text(row)):
                    target[(places[:, 0] < end) & (places[:, 1] > begin)] = tag
        loss = TAG_WEIGHT * cross_entropy(tags.transpose(1, 2), targets)
        for logits, (name, values) in zip(classes, self.classes.items(), strict=True):
            loss += cross_entropy(logits, torch.tensor([values.index(row.get(name, "")) for row in rows]))
        return loss

    def predict(self, row: Row) -> Row:
        tags, classes, offsets = self([row])
        cells = {name: values[logits.argmax()] for logits, (name, values) in zip(classes, self.classes.items(), strict=True)}
        log_odds = tags[0].softmax(-1).logit(1e-6)
        for tag, name in enumerate(self.copied, 1):
            cells[name] = self.text(row)[likeliest_span(log_odds[:, tag].tolist(), offsets[0].tolist())]
        return cells


def train_and_predict(task: Task, seed: int) -> tuple[list[Row], float]:
    """Returns the cells of the test rows, and the CPU seconds of training."""
    torch.manual_seed(seed)
    rng = random.Random(seed)
    model = Tagger(task).train()
    groups = [{"params": model.encoder.parameters(), "lr": 2e-4}, {"params": model.head.parameters(), "lr": 3e-3}]
    optimizer = torch.optim.AdamW(groups, fused=True)
    batch_size = min(BATCH_SIZE, len(task.train) // 8)
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, EPOCHS * math.ceil(len(task.train) / batch_size))
    start = time.process_time()
    for _ in range(EPOCHS):
        rows = rng.sample(task.train, len(task.train))
        for first in range(0, len(rows), batch_size):
            model.loss(rows[first : first + batch_size]).backward()
            optimizer.step()
            optimizer.zero_grad()
            schedule.step()
    seconds = time.process_time() - start
    model.eval()
    with torch.no_grad():
        return [model.predict(row) for row in task.test], seconds
