"""Turns data in memory into files for the native programs."""
import base64
import dataclasses
import enum
import hashlib
import io
import json
import math
import os
import tempfile
import warnings
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeAlias

StrPath: TypeAlias = str | os.PathLike[str]
# A path, a list of paths, a list of dicts, a dict of columns, a pandas or polars DataFrame, or a datasets.Dataset.
Data: TypeAlias = StrPath | Iterable[Any]
TEXT_TYPES = {"date", "time", "timedelta", "Decimal", "Fraction", "UUID", "PurePath", "Interval", "Period"}  # str() is exact


def is_bitmap(data: bytes) -> bool:
    return data.startswith(b"BM") and data[15:18] == bytes(3)


def picture_url(value: Any) -> str | None:
    """Returns the data URL of a Pillow image, or of the bytes of a JPEG, PNG, WebP, TIFF or BMP file."""
    if hasattr(value, "getexif"):
        file = io.BytesIO()
        storable = value if value.mode in ("L", "RGB", "I;16") else value.convert("RGBA")
        storable.save(file, "PNG", exif=value.getexif(), compress_level=1)
        value = file.getvalue()
    signatures = (b"\xff\xd8\xff", b"\x89PNG\r\n", b"II*\0", b"MM\0*")
    if isinstance(value, bytes) and (value.startswith(signatures) or value[8:12] == b"WEBP" or is_bitmap(value)):
        return "data:image/*;base64," + base64.b64encode(value).decode()
    return None


def plain(value: Any) -> Any:
    """Returns the value in JSON's types. Missing values, and binary data other than pictures, become None."""
    if url := picture_url(value):
        return url
    if isinstance(value, bytes):
        warnings.warn("Rhea reads bytes as missing values. If they hold text, decode them first", stacklevel=1)
    if isinstance(value, bytes) or type(value).__name__ in ("NAType", "NaTType"):
        return None
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json", by_alias=True)
    if dataclasses.is_dataclass(value) or isinstance(value, enum.Enum):
        return plain(value.value if isinstance(value, enum.Enum) else dataclasses.asdict(value))  # type: ignore[arg-type]
    dtype = str(getattr(value, "dtype", ""))
    if dtype.endswith("uint8") and getattr(value, "ndim", 0) > 1:
        warnings.warn("Rhea reads an array as numbers. If it is a picture, pass PIL.Image.fromarray(array)", stacklevel=1)
    if dtype in ("float16", "float32") and hasattr(value, "tolist"):  # whose 0.7 would be written as 0.699999988
        if value.ndim:  # a Series would widen its entries, and a matrix's row is a matrix
            return [plain(entry) for entry in getattr(value, "values", getattr(value, "A", value))]
        exact, short = float(value), float(str(value))
        was_rounded = dtype == "float32" and (short == float(f"{short:.6g}") or abs(short) > 2**53)  # 3e10, unlike 2**30
        value = exact if exact.is_integer() and not was_rounded else short
    if hasattr(value, "tolist"):  # which would turn nanosecond timestamps into integers
        value = (value.astype("M8[us]") if dtype == "datetime64[ns]" else value).tolist()
    if isinstance(value, Mapping):
        return {str(key): plain(entry) for key, entry in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [plain(entry) for entry in (value if isinstance(value, list | tuple) else sorted(value, key=str))]
    if isinstance(value, float) and not math.isfinite(value):
        return None if math.isnan(value) else str(value)
    return str(value) if any(kind.__name__ in TEXT_TYPES for kind in type(value).__mro__) else value


def as_typed(column: Any) -> Any:
    """pandas turns integers into floats beside a NaN, and widens a float32 before plain() sees it."""
    if (stored := getattr(column.dtype, "numpy_dtype", column.iloc[:0].to_numpy().dtype)) in ("float16", "float32"):
        column = type(column)(plain(column.to_numpy(stored, na_value=math.nan)), column.index, float)
    return column.convert_dtypes() if column.dtype.kind == "f" and column.hasnans else column


def is_column(value: object) -> bool:
    is_list = isinstance(value, Sequence) and not isinstance(value, str | bytes)
    return is_list or len(getattr(value, "shape", ())) == 1


def holds_records(column: Any) -> bool:
    return len(column) > 0 and all(isinstance(entry, Mapping) for entry in column)


def records_of_columns(columns: Mapping[Any, Any]) -> list[dict[Any, Any]]:
    """Pairs the entries by position. A dict whose lists all hold records may be one of splits, and is rejected."""
    if not all(map(is_column, columns.values())) or all(map(holds_records, columns.values())):
        found = f"a {type(columns).__name__} with the keys {list(columns)[:8]}"
        raise TypeError(f"expected records or columns, got {found}. Of splits, pass one. Put a single record into a list")
    lengths = {name: len(column) for name, column in columns.items()}
    if len(set(lengths.values())) > 1:
        raise ValueError(f"the columns differ in length: {lengths}")
    indexes = [column.index for column in columns.values() if hasattr(column, "iloc")]
    if not all(index.equals(indexes[0]) for index in indexes):
        raise ValueError("the columns are Series with different indexes. To pair them by index, pass pandas.DataFrame(columns)")
    return [dict(zip(columns, row, strict=True)) for row in zip(*map(plain, columns.values()), strict=True)]


def records_of(data: Any) -> Iterable[Any]:
    if isinstance(data, Mapping):
        return records_of_columns(data)
    if hasattr(data, "itertuples"):
        frame = data.reset_index() if any(data.index.names) and not set(data.index.names) & set(data.columns) else data
        return list(frame.apply(as_typed).to_dict("records"))
    return list(data.to_dicts() if hasattr(data, "to_dicts") else data)


def write_jsonl(data: Any, path: Path) -> None:
    with open(path, "w", encoding="utf-8") as file:
        for index, record in enumerate(map(plain, records_of(data))):
            if not isinstance(record, Mapping):
                raise TypeError(f"record {index} is a {type(record).__name__}; expected a dict such as {{'text': ...}}")
            file.write(json.dumps(record, ensure_ascii=False) + "\n")


def paths_of(data: Data, folder: Path) -> list[str]:
    """Writes records into `folder`, under a hash of their content: equal data then resumes a run and finds its cached tokens."""
    data = [data] if isinstance(data, str | os.PathLike) else data
    if isinstance(data, list | tuple) and data and all(isinstance(entry, str | os.PathLike) for entry in data):
        return [os.path.expanduser(entry) for entry in data]
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder) as scratch:
        # Parquet keeps a Dataset's features, such as label names, but to_parquet() ignores with_transform().
        if hasattr(data, "to_parquet") and hasattr(data, "features") and getattr(data, "format", {}).get("type") != "custom":
            written = Path(scratch, "data.parquet")
            data.to_parquet(os.fspath(written))
        else:
            written = Path(scratch, "data.jsonl")
            write_jsonl(data, written)
        with open(written, "rb") as file:
            path = folder / (hashlib.file_digest(file, "sha256").hexdigest()[:16] + written.suffix)
        if not path.exists():
            written.chmod(0o600)  # only this process could read the records, and the run follows the file
            written.rename(path)
    (folder / ".picture_root").write_bytes(os.getcwdb())  # where the records' paths of pictures start from
    return [os.fspath(path)]
