"""Runs `rhea predict` on data in memory or in files, and returns its responses."""
import contextlib
import difflib
import glob
import importlib
import mimetypes
import os
import re
import tempfile
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import rhea_llm
from rhea_llm import ConfigError, RheaError, run_files
from rhea_llm.data import Data, StrPath, paths_of
from rhea_llm.process import rhea
from rhea_llm.saved_replies import kept_replies
from rhea_llm.settings import flatten, overrides

RESPONSE_COLUMN = "rhea_response"
# A call may be repeated with other values of these, and still finds its saved replies.
KEYS_BESIDE_REQUESTS = {"predict.batch_size", "predict.timeout_seconds", "predict.column", "predict.verbose", "verbose"}


def names_files(text: str) -> bool:
    path = os.path.expanduser(text)
    return os.path.exists(path) or text.startswith("hf://") or next(glob.iglob(path), None) is not None


def may_be_file_name(text: str) -> bool:
    """A mistyped name must not become a prompt, so a prompt has several words, and is like no path and no file here."""
    text = text.strip()
    if len(text.split()) < 2:
        return True
    if "\n" in text:
        return False
    has_folder = "/" in text and not text.endswith((".", "?", "!"))
    if has_folder or re.search(r"\.[A-Za-z]\w*$", text) or names_files(text):
        return True
    return bool(difflib.get_close_matches(text.lower(), [Path(name).stem.lower() for name in os.listdir()], cutoff=0.8))


def is_data_path(entry: object) -> bool:
    """The path of a picture is a prompt."""
    return isinstance(entry, os.PathLike) and not str(mimetypes.guess_type(entry, strict=False)[0]).startswith("image/")


def rows_of(entries: list[Any]) -> list[Any]:
    if all(map(is_data_path, entries)):
        return entries
    return [entry if isinstance(entry, Mapping) else {"prompt": entry} for entry in entries]


def reject_single_row(data: Any, inputs: Sequence[str]) -> None:
    """A Series is a column of prompts, so each cell of a row would get a response."""
    if hasattr(data, "iloc") and data.ndim == 1 and inputs and all(name in data.index for name in inputs):
        raise TypeError("this Series is one row of a table. Pass it as a DataFrame, such as frame.iloc[[0]]")


def predicted_records(
    model: StrPath, data: Data, dataset: Mapping[str, Any] | None, keys: Mapping[str, Any]
) -> list[dict[str, Any]]:
    """Returns the records with the added columns. `keys` are those of [predict], and `inputs`. A Run keeps the process."""
    __tracebackhide__ = True
    with tempfile.TemporaryDirectory(prefix="rhea-") as scratch:
        output = Path(scratch, "responses.jsonl")
        own = {"predict__model": model, "predict__output": output, "dataset__inputs": keys.get("inputs")}
        sections = {"predict": {**keys, "inputs": None}, "dataset": dataset}
        given = flatten(sections, dataset__path=paths_of(data, Path(scratch)), **own)
        is_hosted = str(model).startswith(("http://", "https://"))
        asked = sorted(overrides({key: value for key, value in given.items() if key not in KEYS_BESIDE_REQUESTS}))
        arguments = overrides(given)
        is_kept = isinstance(model, rhea_llm.Run) and "\0" not in "".join(arguments)
        try:
            with kept_replies(output, asked) if is_hosted else contextlib.nullcontext():
                rhea("run", "predict", *arguments, quiet=True, owner=model if is_kept else None)
        except ConfigError as error:
            if isinstance(data, str) and not names_files(data):
                error.args = (f"{error}. If the data is a prompt, put it into a list: {[data]!r}",)
            raise
        except RheaError as error:
            if not output.exists():
                raise
            # The responses would be lost with the exception, and a row without one is None.
            warnings.warn(str(error).replace(str(output), "The result"), stacklevel=1)
        return run_files.read_lines(output)


def as_frame(records: list[dict[str, Any]], data: Data) -> Any:
    pandas = importlib.import_module("pandas")
    index = data.index if isinstance(data, pandas.Series) else None
    table = pandas.DataFrame(records, index=index, dtype=object).convert_dtypes()  # integers stay so beside a None
    if isinstance(data, pandas.DataFrame):  # which keeps its index and dtypes
        added = table.drop(columns=[*map(str, data.columns), *data.index.names], errors="ignore")
        return pandas.concat([data, added.set_axis(data.index)], axis=1)
    return table


def predict_with(model: StrPath, data: Data, has_outputs: bool, dataset: Mapping[str, Any] | None, keys: dict[str, Any]) -> Any:
    """`has_outputs`: the model was trained on a table."""
    __tracebackhide__ = True
    is_table = "column" not in keys and (has_outputs or keys.get("confidence") is True)
    if is_table:
        importlib.import_module("pandas")  # fails before the work
    column = None if is_table else keys.setdefault("column", RESPONSE_COLUMN)
    is_prompt = isinstance(data, str) and not may_be_file_name(data)
    rows: Any = [data] if is_prompt else data
    if (isinstance(rows, Sequence) and not isinstance(rows, str)) or getattr(rows, "ndim", 0) == 1:
        rows = rows_of(list(rows))
    is_empty = isinstance(rows, list) and not rows
    records = [] if is_empty else predicted_records(model, rows, dataset, keys)
    if is_table:
        return as_frame(records, data)
    responses = [record[str(column)] for record in records]
    return responses[0] if is_prompt else responses
