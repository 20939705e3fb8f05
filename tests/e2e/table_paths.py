"""Asks a table model for the same rows through eval, predict, the server's rows and OpenAI's parse()."""

import concurrent.futures
import json
from typing import Any

import openai
import pydantic
import pytest
from program import rhea
from server import serve, user
from tiny_base import read_lines

TOLERANCE = 1e-3  # of a confidence: files have four digits, and batches change the order of sums


def message_of(row, inputs):
    return row[inputs[0]] if len(inputs) == 1 else "\n".join(f"{name}: {row[name]}" for name in inputs if row[name])


def ask_server(model, rows, folder):
    """Returns the outputs, and for each row what /v1/predict and parse() give to eight clients at once."""
    with serve(model, cwd=folder) as server, concurrent.futures.ThreadPoolExecutor(8) as clients:
        served = server.call("/v1/models")["data"][0]
        inputs, outputs = served["table"]["inputs"], served["table"]["outputs"]
        reordered = pydantic.create_model("Row", confidence=float, **dict.fromkeys(reversed(outputs), Any))
        chats = openai.OpenAI(base_url=f"{server.url}/v1", api_key="unused").chat.completions

        def ask(row):
            direct = server.call("/v1/predict", {"row": row})
            messages = user(message_of(row, inputs))
            try:
                reply = chats.parse(model=served["id"], messages=messages, response_format=reordered, temperature=0)
            except openai.LengthFinishReasonError:
                return direct, None
            return direct, reply.choices[0].message.parsed.model_dump()

        return outputs, list(clients.map(ask, rows))


def check_every_path(model, data, folder, name):
    """`data` has the outputs too. Returns the rows of predict."""
    rhea("predict", model, f"dataset.path={data}", "--output", f"{name}.jsonl", cwd=folder)
    scoring = [f"eval.output={name}", "eval.with_base=false"]
    rhea("eval", model, f"dataset.path={data}", *scoring, cwd=folder)
    rows = read_lines(folder / f"{name}.jsonl")
    scored = [example["outputs"][-1] for example in read_lines(folder / name / "examples.jsonl")]
    outputs, answers = ask_server(model, rows, folder)
    for row, output, (direct, parsed) in zip(rows, scored, answers, strict=True):
        assert direct["cut_off"] == (parsed is None) == ("cut off" in (row["prediction_note"] or ""))
        assert output.get("cut_off", False) == direct["cut_off"]
        if parsed is None:
            continue
        if (note := row["prediction_note"] or "") == "" or note.startswith("forced"):
            assert ", ".join(direct["forced"]) == note.removeprefix("forced by a constraint: ")
        confidences = [direct["confidence"], parsed.pop("confidence"), output["confidence"]]
        assert confidences == pytest.approx([row["confidence"]] * 3, abs=TOLERANCE)
        cells = {column: row[f"predicted_{column}"] for column in outputs}
        written = json.loads(output["text"]) if len(outputs) > 1 else {outputs[0]: output["text"].strip()}
        assert cells == direct["cells"] == parsed
        assert all(str(written.get(column)) == str(cells[column]) for column in outputs), (written, cells)  # "7" is the cell 7
        for column, confidence in direct["cell_confidence"].items():
            assert confidence == pytest.approx(row[f"{column}_confidence"], abs=TOLERANCE)
    return rows
