"""The calls that this release's docs/python.md and notebook add to ead3562's. The working directory has the model base/."""

import dataclasses
import datetime
import json
import pathlib
from typing import Literal

import pandas as pd
import pydantic
import rhea_llm

SHORT = {
    "training": {"steps": 2, "seq_len": 192, "mixed_precision_param": "float32"},
    "lr_scheduler": {"warmup_steps": 1},
    "result": {"answers": 0},
}
LEARN = SHORT | {"training": SHORT["training"] | {"steps": 150}, "optimizer": {"lr": 0.006}}  # enough to write JSON


class Order(pydantic.BaseModel):
    drink: Literal["tea"]


@dataclasses.dataclass
class Delivery:
    day: datetime.date
    items: set[str]


def tables():
    rows = [
        (i, ["Question", "Urgent"][i % 2], f"Where is tent {i}?", ["post", "pay"][i % 2], ["low", "high"][i % 2])
        for i in range(84)
    ]
    tickets = pd.DataFrame(rows, columns=["id", "subject", "body", "team", "priority"]).sample(frac=1, random_state=0)
    test, train = tickets[:4].assign(priority="none"), tickets[4:]  # so that the run makes mistakes
    columns = {"inputs": ["subject", "body"], "outputs": ["team", "priority"]}
    run = rhea_llm.finetune("base", train, "outputs/tickets", **columns, validation_data=test, dataset={"epochs": 4}, **LEARN)
    assert list(pd.DataFrame(run.scores)) == ["base", "tuned"]
    assert run._repr_html_()
    assert len(run.errors) == round(4 * (1 - run.scores["tuned"]["json_match"]))
    assert run.errors and {*tickets.columns, "expected", "predicted"} <= run.errors[0].keys()
    filled = run.predict(test[["subject", "body"]], max_new_tokens=64)
    assert filled[["body", "team", "priority", "confidence"]].notna().all(axis=None)
    assert list(filled.index) == list(test.index)
    filled.sort_values("confidence").to_csv("filled.csv", index=False)
    assert run.export("tickets.gguf", type="Q8_0").read_bytes().startswith(b"GGUF")


def objects():
    responses = [Order(drink="tea"), Delivery(datetime.date(2024, 1, 2), {"tent"})]
    records = [{"prompt": f"Order {i}", "response": responses[i % 2]} for i in range(40)]
    run = rhea_llm.finetune("base", records, "outputs/objects", verbose=True, **LEARN)
    assert json.loads(run.chat("Order 2", schema=Order)) == {"drink": "tea"}
    assert run.predict(["Order 2"], schema=Order, confidence=True)["confidence"].between(0, 1).all()
    model = {"path": "outputs/objects", "quantize": "q8_0"}
    other = rhea_llm.finetune(model, records, "outputs/other", optimizer={"lr": 1e-3}, **SHORT)
    assert other.folder == pathlib.Path("outputs/other").absolute()
    assert len(rhea_llm.evaluate([run, other]).scores) >= 2


def has_the_city(completions, city, **others):
    return [float(name in text) for name, text in zip(city, completions, strict=True)]


def rewards():
    records = [{"prompt": f"Where is Louvre {i}?", "city": "Paris"} for i in range(40)]
    run = rhea_llm.grpo(
        "base", records, "outputs/cities", reward=has_the_city, grpo={"group_size": 2, "max_new_tokens": 4}, **SHORT
    )
    assert run.metrics[-1]["step"] == 2


tables()
objects()
rewards()
