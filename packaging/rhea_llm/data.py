"""Turns data in memory into files for the native programs."""
import datetime
import decimal
import hashlib
import json
import math
import os
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, TypeAlias

StrPath: TypeAlias = str | os.PathLike[str]
# A path, a list of paths, a list of dicts, a pandas or polars DataFrame, or a datasets.Dataset.
Data: TypeAlias = StrPath | Iterable[Any]


def plain(value: Any) -> Any:
    """Returns the value in JSON's types. Missing values become None."""
    if type(value).__name__ in ("NAType", "NaTType"):
        return None
    if hasattr(value, "tolist"):
        value = value.tolist()
    if isinstance(value, Mapping):
        return {str(key): plain(entry) for key, entry in value.items()}
    if isinstance(value, list | tuple):
        return [plain(entry) for entry in value]
    if isinstance(value, float) and not math.isfinite(value):
        return None if math.isnan(value) else str(value)
    if isinstance(value, datetime.date | datetime.time | datetime.timedelta | decimal.Decimal):
        return str(value)
    return value


def records_of(data: Any) -> Iterable[Any]:
    if isinstance(data, Mapping):
        raise TypeError(f"expected records, got a {type(data).__name__} with the keys {list(data)[:8]}. Of splits, pass one")
    if hasattr(data, "to_dicts"):
        return list(data.to_dicts())
    if hasattr(data, "itertuples"):
        if not data.columns.is_unique:
            raise ValueError(f"the DataFrame repeats the columns {list(data.columns[data.columns.duplicated()])}")
        return list(data.to_dict("records"))
    if not isinstance(data, Iterable):
        raise TypeError(f"expected a path, a list of dicts, a DataFrame or a Dataset, got a {type(data).__name__}")
    return data


def write_jsonl(data: Any, path: Path) -> None:
    with open(path, "w", encoding="utf-8") as file:
        for index, record in enumerate(records_of(data)):
            if not isinstance(record, Mapping):
                raise TypeError(f"record {index} is a {type(record).__name__}; expected a dict such as {{'text': ...}}")
            try:
                file.write(json.dumps(plain(record), ensure_ascii=False) + "\n")
            except (TypeError, UnicodeError) as error:
                raise ValueError(f"record {index} cannot be written as JSON: {error}") from None


def paths_of(data: Data, folder: Path) -> list[str]:
    """Writes records into `folder`, under a hash of their content: equal data then resumes a run and finds its cached tokens."""
    if isinstance(data, str | os.PathLike):
        return [os.fspath(data)]
    if isinstance(data, list | tuple) and data and all(isinstance(entry, str | os.PathLike) for entry in data):
        return [os.fspath(entry) for entry in data]
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder) as scratch:
        # Parquet keeps a Dataset's schema, by which Rhea knows the nulls that Arrow has added to nested fields.
        if hasattr(data, "to_parquet") and hasattr(data, "features"):
            written = Path(scratch, "data.parquet")
            data.to_parquet(os.fspath(written))
        else:
            written = Path(scratch, "data.jsonl")
            write_jsonl(data, written)
        with open(written, "rb") as file:
            path = folder / (hashlib.file_digest(file, "sha256").hexdigest()[:16] + written.suffix)
        if not path.exists():
            written.rename(path)
    return [os.fspath(path)]
