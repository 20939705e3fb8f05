"""Rhea reads the files of a repository that the datasets library reads. Layouts with the name of a real dataset follow its file
names, with fewer shards and invented contents."""

import pathlib
import re

import datasets
import pytest
import yaml
from program import rhea

from hub_server import Hub, Repository, encode_texts


def subset(name, default=False, **splits):
    return {"config_name": name, "default": default, "data_files": [{"split": key, "path": path} for key, path in splits.items()]}


# The files of each repository, then the configs of its card.
LAYOUTS = {
    "TinyStories": [
        "Evaluation_prompts.yaml TinyStories-train.txt TinyStories-valid.txt TinyStoriesV2-GPT4-train.txt",
        "TinyStories_all_data.tar.gz data/train-00000-of-00004-2d5a1467fff1081b.parquet",
        "data/train-00001-of-00004-5852b56a2bd28fd9.parquet data/validation-00000-of-00001-869c898b519ad725.parquet",
    ],
    "hh-rlhf": [
        "harmless-base/train.jsonl.gz harmless-base/test.jsonl.gz helpful-base/train.jsonl.gz helpful-base/test.jsonl.gz",
        "red-team-attempts/red_team_attempts.jsonl.gz",
    ],
    "c4": [
        "en/c4-train.00000-of-01024.json.gz en/c4-validation.00000-of-00008.json.gz en.noclean/c4-train.00000-of-07168.json.gz",
        "multilingual/c4-de.tfrecord-00000-of-02048.json.gz multilingual/c4-de-validation.tfrecord-00000-of-00016.json.gz",
        subset("en", train="en/c4-train.*.json.gz", validation="en/c4-validation.*.json.gz"),
        subset("de", train="multilingual/c4-de.*.json.gz", validation="multilingual/c4-de-validation.*.json.gz"),
    ],
    "fineweb-edu": [
        "data/CC-MAIN-2013-20/train-00000-of-00014.parquet data/CC-MAIN-2024-10/000_00000.parquet sample/10BT/000_00000.parquet",
        subset("default", train="data/*/*"),
        subset("sample-10BT", train="sample/10BT/*"),
    ],
    "gsm8k": [
        "main/train-00000-of-00001.parquet main/test-00000-of-00001.parquet socratic/train-00000-of-00001.parquet",
        subset("main", train="main/train-*", test="main/test-*"),
        subset("socratic", train="socratic/train-*"),
    ],
    "ultrachat_200k": [
        "data/train_sft-00000-of-00003-a3ecf92756993583.parquet data/test_sft-00000-of-00001-f7dfac4afe5b93f4.parquet",
        "data/train_gen-00000-of-00003-a6c9fb894be3e50b.parquet",
    ],
    "alpaca-cleaned": ["alpaca_data_cleaned.json"],
    "oasst1": [
        "2023-04-12_oasst_all.messages.jsonl.gz LICENSE data/train-00000-of-00001-b42a775f407cee45.parquet",
        "data/validation-00000-of-00001-134b8fd0c89408b6.parquet",
    ],
    "SlimPajama": [
        "train/chunk1/example_train_0.jsonl.zst test/chunk1/example_holdout_0.jsonl.zst",
        "validation/chunk1/example_holdout_0.jsonl.zst",
    ],
    "holdout": ["data/train-00000-of-00001-0a1b.parquet data/holdout-00000-of-00001-2c3d.parquet"],
    "script": ["train.jsonl test.jsonl prepare.py"],
    "scripts-named-like-splits": ["train.jsonl test.jsonl train.py eval.sh"],
    "unsplit-records": ["train.csv dev.csv all.csv"],
    "texts": ["wiki.train.txt wiki.valid.txt wiki.test.txt vocabulary.txt"],
    "archive": ["train.jsonl test.jsonl raw.zip paper.pdf"],
    "digits": ["train0.jsonl 2train.jsonl val1.jsonl pretrain.jsonl"],
    "card-folders": ["a/train.jsonl a/test.jsonl b/x.jsonl", {"config_name": "a", "data_dir": "a"}],
    "card-strays": ["a/1.jsonl a/make.py a/dataset_info.json b/1.jsonl", subset("a", default=True, train="a/*")],
    "card-stars": ["a/x1.jsonl a/b/c/x2.jsonl a/x/held.jsonl", subset("default", train="a/**/x*.jsonl")],
    "card-lists": ["1.jsonl a/2.jsonl b/3.jsonl c/4.jsonl", subset("default", train=["1.jsonl", "a/*"], test=["b/*"])],
}
# A local folder like these is somebody's own collection, which Rhea reads in full.
HUB_LAYOUTS = {
    "pile": ["train/00.jsonl.zst train/01.jsonl.zst train_sample.jsonl.zst val.jsonl.zst test.jsonl.zst"],
    "two-formats": ["train.csv train.parquet test.csv test.parquet"],
    "most-files": ["a.csv b.csv statistics.json"],
    "json-family": ["a.json b.jsonl notes.txt"],
    "only-train": ["train.jsonl holdout.jsonl"],
    "metadata": ["a.json config.json __MACOSX/a.json .cache/b.json"],
    "books": ["a.txt more/b.txt download.py metadata.csv"],
}


@pytest.fixture(scope="module")
def hub():
    server = Hub({})
    server.page_size = 1000
    yield server
    server.close()


@pytest.fixture(scope="module")
def tokenizer(tmp_path_factory):
    """One token for each "x"."""
    folder = tmp_path_factory.mktemp("tokenizer")
    (folder / "a.txt").write_text("a text")
    rhea("tokenize", "--train", 258, "--output", folder / "model", folder / "a.txt")
    return folder / "model"


class Layout:
    """A repository on the hub and its local copy. File i has 2**i tokens, so a count tells which files were read."""

    def __init__(self, hub, tokenizer, folder, parts):
        self.names = " ".join(part for part in parts if isinstance(part, str)).split()
        self.configs = [part for part in parts if isinstance(part, dict)]
        self.local, self.remote, self.tokenizer = folder / "set", "hf://datasets/org/set", tokenizer
        self.environment = {"HF_ENDPOINT": hub.address, "HF_HUB_CACHE": f"{folder}/hub", "HF_HUB_OFFLINE": "0"}
        header = yaml.safe_dump({"configs": self.configs} if self.configs else {"license": "mit"})
        files = {name: encode_texts(name, ["x" * 2**i]) for i, name in enumerate(self.names)}
        files["README.md"] = f"---\n{header}---\n".encode()
        hub.repositories["datasets/org/set"] = Repository(files)
        for name, content in files.items():
            (self.local / name).parent.mkdir(parents=True, exist_ok=True)
            (self.local / name).write_bytes(content)

    def count(self, path, *options):
        return rhea("tokenize", self.tokenizer, "--count", path, *options, env=self.environment, check=False)

    def read(self, path, *options):
        result = self.count(path, *options)
        assert result.returncode == 0, result.stderr
        tokens = int(re.search(r"tokens +([\d,]+)", result.stdout)[1].replace(",", ""))
        assert tokens < 2 ** len(self.names)
        return {name for i, name in enumerate(self.names) if tokens >> i & 1}


@pytest.fixture
def publish(hub, tokenizer, tmp_path):
    return lambda *parts: Layout(hub, tokenizer, tmp_path, parts)


@pytest.mark.parametrize("name", LAYOUTS | HUB_LAYOUTS)
def test_the_files_are_those_of_the_library(publish, tmp_path, name):
    layout = publish(*(LAYOUTS | HUB_LAYOUTS)[name])
    for config in [config["config_name"] for config in layout.configs] or [None]:
        splits = datasets.load_dataset_builder(str(layout.local), config, cache_dir=str(tmp_path / "cache")).config.data_files
        assert splits
        options = ["--subset", config] if config else []
        for split, files in splits.items():
            expected = {str(pathlib.Path(file).relative_to(layout.local)) for file in files}
            assert layout.read(layout.remote, *options, "--split", split) == expected
            if split == "train":
                assert layout.read(layout.remote, *options) == expected
                assert name in HUB_LAYOUTS or layout.read(layout.local, *options) == expected


def test_a_local_collection_is_read_in_full(publish):
    layout = publish("night-train.txt blood-test.txt a.txt b.txt c.md")
    (layout.local / "README.md").unlink()
    assert layout.read(layout.local) == set(layout.names)
    layout.count(layout.local)


def test_names_that_only_contain_a_split_do_not_split_a_collection(publish):
    layout = publish("train_schedules.jsonl dev_blog.jsonl books.jsonl news.jsonl wiki.jsonl web.jsonl")
    (layout.local / "README.md").unlink()
    assert layout.read(layout.local) == set(layout.names)


@pytest.mark.parametrize(
    ("names", "words"),
    [
        ("Train.jsonl Test.jsonl", "split train of test, train"),
        ("data/train-00000-of-00001.jsonl data/train-extra.jsonl", "leaving out data/train-extra.jsonl"),
    ],
)
def test_surprising_choices_are_warned_of(publish, names, words):
    layout = publish(names)
    assert words in layout.count(layout.local).stderr


def test_a_held_out_split_is_no_default(publish):
    layout = publish("corpus.jsonl test.jsonl")
    assert f'{layout.remote}: there is no split "train"' in layout.count(layout.remote).stderr


def test_advice_names_paths_on_the_hub(publish):
    layout = publish("train.jsonl train-more.zip test.jsonl")
    advised = re.search(r"name the files to read: '(hf://.*)'", layout.count(layout.remote).stderr)
    assert layout.read(advised[1]) == {"train.jsonl"}


def test_two_stars_cross_folders(publish):
    layout = publish("1.jsonl a/b/2.jsonl a/3.csv")
    assert layout.read(f"{layout.remote}/**/*.jsonl") == {"1.jsonl", "a/b/2.jsonl"}
