"""Folders of data sets against the datasets library: what save_to_disk() writes, and which files of a repository's layout are of
which split.
"""
import json
import pathlib
import random
import shutil
import subprocess

import datasets
import datasets.data_files

import pytest
from program import BIN, repeats, require

datasets.disable_progress_bars()

# Files of one repository each; what is not data stands in some of them.
LAYOUTS = [
    ["train.jsonl", "test.jsonl", "README.md"],
    ["data/train-00000-of-00002.parquet", "data/train-00001-of-00002.parquet", "data/validation-00000-of-00001.parquet", "README.md"],
    ["data/train_sft-00000-of-00001.parquet", "data/test_sft-00000-of-00001.parquet", "data/train_gen-00000-of-00001.parquet"],
    ["train/1.csv", "train/2.csv", "validation/1.csv", "test/1.csv"],
    ["my_training_set.jsonl", "my-dev.jsonl", "my.eval.jsonl"],
    ["corpus-train-part1.jsonl", "corpus-train-part2.jsonl", "corpus-valid.jsonl"],
    ["squad/val.parquet", "squad/train.parquet"],
    ["data/test.tsv", "data/train.tsv", "LICENSE"],
]


@pytest.fixture
def runner():
    return BIN / "record_runner"


@pytest.fixture
def folder(tmp_path):
    return tmp_path


@pytest.fixture(autouse=True)
def own_cache(monkeypatch, tmp_path_factory):
    home = tmp_path_factory.mktemp("hf")
    monkeypatch.setattr(datasets.config, "HF_DATASETS_CACHE", home / "datasets")
    monkeypatch.setenv("HF_HOME", str(home))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")


def rows_of(runner, path, split=""):
    result = subprocess.run([runner, path, split], capture_output=True, text=True, encoding="utf-8")
    require(result.returncode == 0, f"{path}, split {split!r}: {result.stderr}")
    return sorted(json.loads(line)["text"] for line in result.stdout.splitlines())


def write(path, rows):
    path.parent.mkdir(parents=True, exist_ok=True)
    made = datasets.Dataset.from_dict({"text": rows})
    if path.suffix == ".parquet":
        made.to_parquet(path)
    elif path.suffix == ".jsonl":
        made.to_json(path)
    elif path.suffix in (".csv", ".tsv"):
        made.to_csv(path, sep="\t" if path.suffix == ".tsv" else ",", index=False)
    else:
        path.write_text("about the data\n")


def saved(runner, folder):
    made = datasets.Dataset.from_dict({"text": [f"row {i}" for i in range(100)], "n": list(range(100))})
    made.save_to_disk(folder / "saved", num_shards=3)
    (folder / "saved/cache-0123.arrow").write_bytes(b"of another transformation")
    require(rows_of(runner, folder / "saved") == sorted(made["text"]), "a saved data set is read differently")
    datasets.DatasetDict({"train": made, "test": made.select(range(7))}).save_to_disk(folder / "saved_splits")
    for split, count in (("", 100), ("train", 100), ("test", 7)):
        require(len(rows_of(runner, folder / "saved_splits", split)) == count, f"split {split!r} of a saved dictionary has not {count} rows")
    refused = subprocess.run([runner, folder / "saved_splits", "dev"], capture_output=True, text=True).stderr
    require('there is no split "dev"; there are test, train. Name one with dataset.split' in refused, refused)
    refused = subprocess.run([runner, folder / "saved", "dev"], capture_output=True, text=True).stderr
    require("this folder has no splits; leave out dataset.split=dev" in refused, refused)
    (folder / "saved/data-00001-of-00003.arrow").unlink()
    refused = subprocess.run([runner, folder / "saved"], capture_output=True, text=True).stderr
    require('there is no file "data-00001-of-00003.arrow" in this folder: it was removed or renamed' in refused, refused)


def cached(runner, folder):
    """A folder of the library's own cache, with the result of a transformation in it."""
    for split in ("train", "test"):
        write(folder / f"mine/{split}.jsonl", [f"{split} {i}" for i in range(5)])
    loaded = datasets.load_dataset(str(folder / "mine"), cache_dir=str(folder / "cache"))
    loaded["train"].map(lambda row: {"text": row["text"] + "!"})
    (cache,) = {path.parent for path in (folder / "cache").rglob("*-train.arrow")}
    require(list(cache.glob("cache-*.arrow")), f"map() left nothing in {cache}")
    for split in ("train", "test"):
        require(rows_of(runner, cache, split) == loaded[split]["text"][:], f"{cache}: split {split} is read differently")
    require(rows_of(runner, cache) == loaded["train"]["text"][:], f"{cache}: without dataset.split not train")


def random_layout():
    words = ["train", "training", "valid", "dev", "test", "eval", "trained", "wiki", "my", "part", "data", "2024"]
    name = lambda: random.choice("-_.").join(random.sample(words, random.randint(1, 2))) + random.choice(["", "1", "-00000-of-00002"])
    folder = random.choice(["", "", "data/", name() + "/", f"{name()}/{name()}/"])
    return {random.choice([folder, folder, "", name() + "/"]) + name() + ".jsonl" for _ in range(random.randint(1, 5))}


@pytest.mark.scalable
def random_layouts(runner, folder):
    """Which files each split has, where datasets gives each file to one split. Rows are the names of their files."""
    random.seed(17)
    compared = 0
    count = repeats(300, 800)
    root = folder / "random"  # datasets compiles fifty regular expressions for each new path
    for _ in range(count):
        shutil.rmtree(root, ignore_errors=True)
        names = sorted(random_layout())
        for name in names:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(json.dumps({"text": name}) + "\n")
        try:
            patterns = datasets.data_files.get_data_patterns(str(root))
        except ValueError:  # data/my-part-00000-of-00002.jsonl: a split may not be called my-part
            continue
        resolved = datasets.data_files.DataFilesDict.from_patterns(patterns, base_path=str(root))
        oracle = {str(split): sorted(str(pathlib.Path(file).relative_to(root)) for file in files) for split, files in resolved.items()}
        if sorted(name for files in oracle.values() for name in files) != names:
            continue
        has_splits = oracle != {"train": names}
        for split, files in oracle.items():
            require(not has_splits or rows_of(runner, root, split) == files, f"{names}, split {split}: expected {files}")
        if not has_splits:
            require(rows_of(runner, root) == names, f"{names}: expected all of them")
        compared += has_splits
    print(f"{compared} of {count} random layouts have splits, and the files that datasets says")
    require(compared > count / 8, "too few of them")


def layouts(runner, folder):
    compared = 0
    for number, names in enumerate(LAYOUTS):
        root = folder / f"layout{number}"
        for name in names:
            write(root / name, [f"{name} {i}" for i in range(3)])
        oracle = {split: sorted(rows["text"]) for split, rows in datasets.load_dataset(str(root)).items()}
        for split, rows in oracle.items():
            found = rows_of(runner, root, split)
            require(found == rows, f"{names}, split {split}:\n{found}\nexpected\n{rows}")
            compared += 1
        result = subprocess.run([runner, root], capture_output=True, text=True, encoding="utf-8")
        if "train" in oracle:
            require(rows_of(runner, root) == oracle["train"], f"{names}: without dataset.split not train")
        else:
            require(f"there is no split \"train\"; there are {', '.join(sorted(oracle))}" in result.stderr, f"{names}: {result.stderr}")
    print(f"{compared} splits of {len(LAYOUTS)} layouts, and saved data sets, hold what datasets says")
