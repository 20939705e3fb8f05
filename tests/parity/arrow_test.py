"""Parquet and Arrow files against pyarrow: random tables of all types, row by row; and what is broken is refused, none of it at a high price.

RHEA_FUZZ_CASES says how many mutated files are read (200; in the long suite 600).
"""
import datetime
import decimal
import json
import math
import os
import pathlib
import random
import resource
import shutil
import subprocess
import sys
import tempfile

import pyarrow as pa
import pyarrow.parquet

import pytest
from program import BIN, LONG, require

pytestmark = pytest.mark.scalable

TEXTS = ["", "a", 'quote " and \\ back', "line\nline\r\n\t\x01", "é 你好 👋🏽", "x" * 5000]


@pytest.fixture
def runner():
    return BIN / "record_runner"


@pytest.fixture
def folder(tmp_path):
    return tmp_path


def maybe(value):
    return None if random.random() < 0.15 else value()


def text():
    return random.choice(TEXTS)


def number(bits, signed):
    low, high = (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if signed else (0, 2**bits - 1)
    return random.choice([low, high, 0, 1, random.randint(low, high)])


def columns():
    day = datetime.date(2021, 5, 6)
    simple = {
        "text": (pa.string(), text), "large": (pa.large_string(), text), "bool": (pa.bool_(), lambda: random.random() < 0.5),
        "double": (pa.float64(), lambda: random.choice([0.0, -1.5, 1e300, 0.1, math.nan, math.inf, -math.inf, random.random()])),
        "single": (pa.float32(), lambda: random.choice([0.5, -3.25, math.nan, 1024.0])), "date": (pa.date32(), lambda: day + datetime.timedelta(random.randint(-9999, 9999))),
        "decimal": (pa.decimal128(12, 3), lambda: decimal.Decimal(random.randint(-10**9, 10**9)).scaleb(-3)), "null": (pa.null(), lambda: None),
        "wide": (pa.decimal256(50, 2), lambda: decimal.Decimal(random.randint(-10**40, 10**40)).scaleb(-2)), "day": (pa.date64(), lambda: day),
        "half": (pa.float16(), lambda: random.choice([0.5, -1024.0, math.inf])), "view": (pa.string_view(), text),
    }
    for unit, step in (("s", 10**6), ("ms", 1000), ("us", 1), ("ns", 1)):
        moment = lambda step=step: datetime.timedelta(microseconds=random.randint(-(10**15), 10**15) // step * step)
        start = datetime.datetime(2021, 5, 6, 7, 8, 9)
        simple[f"moment_{unit}"] = (pa.timestamp(unit), lambda moment=moment: start + moment())
        simple[f"zoned_{unit}"] = (pa.timestamp(unit, "Europe/Berlin"), lambda moment=moment: (start + moment()).replace(tzinfo=datetime.timezone.utc))
        simple[f"duration_{unit}"] = (pa.duration(unit), moment)
        clock = pa.time32(unit) if unit in ("s", "ms") else pa.time64(unit)
        simple[f"time_{unit}"] = (clock, lambda moment=moment: (datetime.datetime.min + abs(moment())).time())
    for bits in (8, 16, 32, 64):
        simple[f"int{bits}"] = (getattr(pa, f"int{bits}")(), lambda bits=bits: number(bits, True))
        simple[f"uint{bits}"] = (getattr(pa, f"uint{bits}")(), lambda bits=bits: number(bits, False))
    yield from ((name, kind, make) for name, (kind, make) in simple.items())
    yield "list", pa.list_(pa.string()), lambda: [maybe(text) for _ in range(random.randint(0, 4))]
    yield "large_list", pa.large_list(pa.bool_()), lambda: [True, None][: random.randint(0, 2)]
    yield "fixed_list", pa.list_(pa.int16(), 2), lambda: [1, maybe(lambda: 2)]
    yield "list_view", pa.list_view(pa.string()), lambda: [maybe(text) for _ in range(random.randint(0, 4))]
    yield "large_keys", pa.map_(pa.large_string(), pa.string()), lambda: [("k", text())]
    yield "lists", pa.list_(pa.list_(pa.int32())), lambda: [[1, 2], [], None][: random.randint(0, 3)]
    yield "messages", pa.list_(pa.struct([("role", pa.string()), ("content", pa.string())])), lambda: [{"role": "user", "content": text()}, {"role": "assistant", "content": maybe(text)}]
    yield "struct", pa.struct([("x", pa.int64()), ("deep", pa.struct([("y", pa.string())]))]), lambda: {"x": maybe(lambda: 7), "deep": maybe(lambda: {"y": text()})}
    yield "map", pa.map_(pa.string(), pa.int64()), lambda: [("k", 1), ("l", None)][: random.randint(0, 2)]
    yield "numbered", pa.map_(pa.int32(), pa.string()), lambda: [(3, "three")]


def table(form):
    rows = random.choice([0, 1, 3, 300, 1000, 3000])
    known = [column for column in columns() if form != "parquet" or column[0] != "list_view"]  # which Parquet does not have
    chosen = random.sample(known, random.randint(1, 8))
    arrays = [pa.array([maybe(make) for _ in range(rows)], kind) for _, kind, make in chosen]
    coded = [array.dictionary_encode() if kind == pa.string() and random.random() < 0.5 else array for array, (_, kind, _) in zip(arrays, chosen)]
    return pa.table(coded, [name for name, _, _ in chosen])


def iso(value, kind):
    """Seconds with as many digits as the unit has; UTC where there is a zone."""
    digits = {"s": 0, "ms": 3, "us": 6, "ns": 9}[kind.unit]
    if pa.types.is_duration(kind):
        microseconds = value // datetime.timedelta(microseconds=1)
        seconds, fraction = divmod(abs(microseconds), 10**6)
        sign, form, zone = "-" * (microseconds < 0) + "PT", str(seconds), "S"
    else:
        zone = "Z" if pa.types.is_timestamp(kind) and kind.tz else ""
        value = value.astimezone(datetime.timezone.utc) if zone else value
        sign, form, fraction = "", value.strftime("%H:%M:%S" if pa.types.is_time(kind) else "%Y-%m-%dT%H:%M:%S"), value.microsecond
    return sign + form + (f".{fraction:06d}000"[: digits + 1] if digits else "") + zone


def as_json(value, kind):
    """What the row has of a value that to_pylist() gives."""
    if value is None or pa.types.is_floating(kind) and not math.isfinite(value):
        return None
    if pa.types.is_dictionary(kind):
        return as_json(value, kind.value_type)
    if pa.types.is_map(kind):
        pairs = [[as_json(key, kind.key_type), as_json(item, kind.item_type)] for key, item in value]
        return {key: item for key, item in pairs} if kind.key_type != pa.int32() else pairs
    if isinstance(value, list):
        return [as_json(item, kind.value_type) for item in value]
    if pa.types.is_struct(kind):
        return {field.name: as_json(value[field.name], field.type) for field in kind}
    if pa.types.is_timestamp(kind) or pa.types.is_time(kind) or pa.types.is_duration(kind):
        return iso(value, kind)
    return str(value) if isinstance(value, (datetime.date, decimal.Decimal)) else value


def expected(written):
    return [{name: as_json(row[name], written.schema.field(name).type) for name in written.column_names} for row in written.to_pylist()]


def write(written, path, form):
    if form == "parquet":
        codec = random.choice(["none", "snappy", "gzip", "brotli", "zstd", "lz4"])
        pa.parquet.write_table(written, path, row_group_size=random.choice([1, 100, 5000]), compression=codec, use_dictionary=random.random() < 0.5,
                               data_page_version=random.choice(["1.0", "2.0"]), version="2.6")
        return
    make = pa.ipc.new_stream if form == "stream" else pa.ipc.new_file
    options = pa.ipc.IpcWriteOptions(compression=random.choice([None, "lz4", "zstd"]))
    with make(path, written.schema, options=options) as writer:
        writer.write_table(written, max_chunksize=random.choice([1, 77, 5000]))


def rows_are_equal(runner, folder):
    random.seed(11)
    count = 0
    for i in range(60 if LONG else 20):
        for form in ("parquet", "stream", "file"):
            written = table(form)
            if form != "stream":  # of one dictionary each
                written = written.unify_dictionaries()
            path = folder / f"{form}{i}.{'parquet' if form == 'parquet' else 'arrow'}"
            write(written, path, form)
            result = subprocess.run([runner, path], capture_output=True, text=True, encoding="utf-8")
            require(result.returncode == 0, f"{path}, {written.schema}: {result.stderr}")
            found = [json.loads(line) for line in result.stdout.split("\n")[:-1]]
            want = expected(pa.parquet.read_table(path) if form == "parquet" else written)
            require(len(found) == len(want), f"{path}: {len(found)} rows, expected {len(want)}")
            for row, (ours, theirs) in enumerate(zip(found, want)):
                for name in theirs:
                    require(name in ours and ours[name] == theirs[name], f"{path}, row {row}, {written.schema.field(name)}: {ours.get(name)!r}, expected {theirs[name]!r}")
                require(len(ours) == len(theirs), f"{path}, row {row}: {list(ours)}, expected {list(theirs)}")
            count += len(found)
    print(f"{count} rows are pyarrow's")


def stream(table, path):
    with pa.ipc.new_stream(path, table.schema) as writer:
        writer.write_table(table, max_chunksize=10)
    return path.read_bytes()


def wrong_text(kind=pa.string()):
    """Text of which the bytes in row 2345 are no UTF-8."""
    values = pa.array([b"caf\xc3\xa9"] * 2344 + [b"caf\xe9"] + [b"tea"] * 9).view(pa.string())
    if pa.types.is_list(kind):
        return pa.ListArray.from_arrays(pa.array(range(len(values) + 1), pa.int32()), values)
    return pa.DictionaryArray.from_arrays(pa.array(range(len(values)), pa.int32()), values) if pa.types.is_dictionary(kind) else values


def bombs(folder):
    """Few bytes that stand for many."""
    nulls = pa.ListArray.from_arrays(pa.array([0, 2**31 - 1], pa.int32()), pa.nulls(2**31 - 1))
    stream(pa.table({"text": nulls}), folder / "nulls.arrow")
    large = pa.DictionaryArray.from_arrays(pa.array([0] * 200000, pa.int32()), pa.array(["x" * 10**5]))
    stream(pa.table({"text": pa.ListArray.from_arrays(pa.array([0, 200000], pa.int32()), large)}), folder / "large.arrow")
    return ["nulls.arrow", "large.arrow"]


def refuses(runner, folder):
    cases = {
        "empty.parquet": (b"", "empty.parquet: not a valid Parquet file"), "short.parquet": (b"PAR1", "not a valid Parquet file"),
        "text.parquet": (b"the quick brown fox " * 20, "not a valid Parquet file"), "empty.arrow": (b"", "empty.arrow: not a valid Arrow file"),
        "text.arrow": (b"the quick brown fox " * 20, "text.arrow: "), "magic.arrow": (b"ARROW1\0\0", "magic.arrow: not a valid Arrow file"),
        "absurd.arrow": (b"\xff\xff\xff\xff\xff\xff\xff\x7f" + b"x" * 64, "absurd.arrow: "),
        "absurd.parquet": (b"PAR1" + b"x" * 40 + (2**31 - 1).to_bytes(4, "little") + b"PAR1", "absurd.parquet: not a valid Parquet file"),
    }
    for name, (content, _) in cases.items():
        (folder / name).write_bytes(content)
    for name, kind in {"text": pa.string(), "list": pa.list_(pa.string()), "codes": pa.dictionary(pa.int32(), pa.string())}.items():
        stream(pa.table({"id": range(2354), "text": wrong_text(kind)}), folder / f"latin_{name}.arrow")
        cases[f"latin_{name}.arrow"] = (None, f'latin_{name}.arrow: row 2345: column "text": the text is not valid UTF-8')
    pa.parquet.write_table(pa.table({"text": wrong_text()}), folder / "latin.parquet", row_group_size=1000)
    cases["latin.parquet"] = (None, 'latin.parquet: row 2345: column "text": the text is not valid UTF-8')
    pa.parquet.write_table(pa.table({"picture": [b"\xff"], "pages": [[b"\xff"]]}), folder / "bytes.parquet")
    cases["bytes.parquet"] = (None, 'bytes.parquet: Rhea cannot read any of the columns: "picture" (binary), "pages" (list<element: binary>)')
    pa.parquet.write_table(pa.table({"d": pa.array([1, 2**31 - 1], pa.date32())}), folder / "late.parquet")
    cases["late.parquet"] = (None, 'late.parquet: row 2: column "d": not a valid date32[day]: <value out of range: 2147483647>')
    whole = stream(pa.table({"text": ["a"] * 25}), folder / "joined.arrow")
    (folder / "joined.arrow").write_bytes(whole + whole)
    cases["joined.arrow"] = (None, f"joined.arrow: the data after row 25 is corrupt: there are {len(whole)} bytes after the mark of its end")
    (folder / "unmarked.arrow").write_bytes(whole[:-8])
    cases["unmarked.arrow"] = (None, "unmarked.arrow: the data after row 25 is corrupt: the mark of its end is missing: it was cut, or never closed")
    for form in ("stream", "file"):
        twice = pa.Table.from_arrays([pa.array(["a"]), pa.array(["b"])], ["text", "text"])
        write(twice, folder / f"twice_{form}.arrow", form)
        cases[f"twice_{form}.arrow"] = (None, f'twice_{form}.arrow: two columns are called "text"')
    cases.update({name: (None, f'{name}: row 1: column "text": the row takes more than 1 GiB as JSON') for name in bombs(folder)})
    answers = subprocess.run([runner, "--check", *(folder / name for name in cases)], capture_output=True, text=True, errors="replace").stdout.split("\n")[:-1]
    require(len(answers) == len(cases), f"the runner died: {answers[-1:]}")
    for answer, (name, (_, message)) in zip(answers, cases.items()):
        require(answer.startswith("error: ") and message in answer, f"{name}: {answer}")


def reads_what_is_wanted(runner, folder):
    """One column, whatever else there is."""
    both = pa.table({"picture": [b"\xff"] * 3, "text": ["ab", "c", ""], "n": [1, 2, 3], "deep": [{"x": b"\xff", "y": "z"}] * 3})
    columns = '"picture" (binary), "text" (string), "n" (int64), "deep" (struct<x: binary, y: string>)'
    for form in ("parquet", "stream", "file"):
        path = folder / f"both_{form}.{'parquet' if form == 'parquet' else 'arrow'}"
        write(both, path, form)
        rows = subprocess.run([runner, path], capture_output=True, text=True, errors="replace").stdout.split("\n")[:-1]
        require([json.loads(row) for row in rows] == both.select(["text", "n"]).to_pylist(), f"{path}: bytes are not left out: {rows}")
        for field, message in {"text": "3 documents of 3 bytes", "body": f'{path}: there is no column "body"; there are {columns}. Name the field that holds the text with dataset.text_key=...',
                               "picture": f'{path}: column "picture" has the type binary, which Rhea cannot read',
                               "deep": f'{path}: column "deep" has the type struct<x: binary, y: string>, which Rhea cannot read',
                               "n": f'{path}: row 1: the field "n" is not a string'}.items():
            answer = subprocess.run([runner, "--text", field, path], capture_output=True, text=True).stdout.strip()
            require(answer in (message, f"error: {message}"), f"{path}, field {field}: {answer}, expected {message}")


def refuses_every_cut(runner, folder):
    """None passes for a whole file, whose rows would be fewer."""
    for form in ("parquet", "stream", "file"):
        written = pa.table({"text": [f"row {i}" for i in range(30)]})
        path, suffix = folder / "cut", "parquet" if form == "parquet" else "arrow"
        if form == "stream":
            data = stream(written, path)
        else:
            write(written, path, form)
            data = path.read_bytes()
        cuts = [folder / f"cut{length}.{suffix}" for length in range(len(data))]
        for length, cut in enumerate(cuts):
            cut.write_bytes(data[:length])
        answers = subprocess.run([runner, "--check", *cuts], capture_output=True, text=True, errors="replace").stdout.split("\n")[:-1]
        require(len(answers) == len(cuts), f"{form}: the runner died behind {answers[-1:]}")
        for cut, answer in zip(cuts, answers):
            require(answer.startswith(f"error: {cut}: "), f"{cut}, {form}: {answer}")
            cut.unlink()


def loads_arrow_on_demand(runner, folder):
    (folder / "rows.jsonl").write_text('{"text": "a"}\n')
    pa.parquet.write_table(pa.table({"text": ["a"]}), folder / "rows.parquet")
    loaded = lambda *command: "libarrow.so" in subprocess.run(command, env=dict(os.environ, LD_DEBUG="libs"), capture_output=True, text=True).stderr
    require(loaded(runner, folder / "rows.parquet"), "LD_DEBUG does not say that Arrow was loaded")
    require(not loaded(runner, folder / "rows.jsonl"), "Arrow is loaded to read JSONL")
    require(not loaded(pathlib.Path(runner).parent / "rhea", "--help"), "Arrow is loaded for --help")


def says_what_is_missing(runner, folder):
    """A program without the module beside it."""
    alone = folder / "alone"
    alone.mkdir()
    shutil.copy(runner, alone / "runner")
    pa.parquet.write_table(pa.table({"text": ["a"]}), folder / "fine.parquet")
    refused = subprocess.run([alone / "runner", folder / "fine.parquet"], capture_output=True, text=True).stderr
    require("fine.parquet: this build of Rhea cannot read Parquet and Arrow files" in refused, refused)


def mutated(data):
    data = bytearray(data)
    for _ in range(random.randint(1, 4)):
        at = random.randrange(len(data))
        kind = random.randrange(5)
        if kind == 0:
            data[at] ^= 1 << random.randrange(8)
        elif kind == 1:
            data[at : at + 4] = random.choice([b"\0\0\0\0", b"\xff\xff\xff\xff", b"\xff\xff\xff\x7f", b"\0\0\0\x80"])
        elif kind == 2:
            del data[at : at + random.randint(1, 40)]
        elif kind == 3:
            data[at:at] = data[random.randrange(len(data)) :][: random.randint(1, 40)]
        else:
            del data[at:]
        if not data:
            break
    return bytes(data)


def survives_mutations(runner, folder):
    random.seed(13)
    cases, refused, done = int(os.environ.get("RHEA_FUZZ_CASES", 600 if LONG else 200)), 0, 0
    while done < cases:
        files = []
        for i in range(min(100, cases - done)):
            form = random.choice(["parquet", "stream", "file"])
            path = folder / f"mutated{i}.{'parquet' if form == 'parquet' else 'arrow'}"
            write(table(form).slice(0, 40).unify_dictionaries(), path, form)
            path.write_bytes(mutated(path.read_bytes()))
            files.append(path)
        result = subprocess.run([runner, "--check", *files], capture_output=True, text=True, errors="replace", timeout=300)
        answers = result.stdout.split("\n")[:-1]
        if len(answers) != len(files):
            kept = pathlib.Path(tempfile.mkdtemp()) / files[len(answers)].name
            kept.write_bytes(files[len(answers)].read_bytes())
            sys.exit(f"the runner died ({result.returncode}) of {kept}: {result.stderr[-2000:]}")
        for path, answer in zip(files, answers):
            require(answer.endswith(" rows") or answer.startswith(f"error: {path}"), f"{path}: {answer}")
        refused += sum(answer.startswith("error") for answer in answers)
        done += len(files)
    print(f"{done} mutated files, {refused} of them refused by name")


def knows_chats_by_their_columns(runner, folder):
    write(pa.table({"messages": [[{"role": "user", "content": "Hi"}]]}), folder / "chats.parquet", "parquet")
    answer = subprocess.run([runner, "--text", "text", folder / "chats.parquet"], capture_output=True, text=True).stdout
    require('there is no column "text"; there are "messages"' in answer and "The records look like chats" in answer, answer)


def takes_little_memory(whole_file):
    """Of all that ran before: the bombs stop at a GiB of JSON, of which a string has a copy while it grows."""
    peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 2**20
    require(peak < 3.2, f"a runner took {peak:.1f} GiB")
