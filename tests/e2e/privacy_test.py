"""Each private thing goes only where SECURITY.md says, and is no more readable than its source."""

import contextlib
import csv
import json
import os
import re
import stat
import struct
import subprocess
import zipfile
from pathlib import Path

import openpyxl
import pytest
import rhea_llm
from grpo_setup import write_records
from hosted_mock import hosted_mock
from openpyxl.utils import get_column_letter
from program import BIN, ROOT, reserve_port, rhea, rhea_predict, tiny
from tiny_base import make_base, read_lines, require_error
from two_replicas import train_two_replicas

MARKERS = {
    "rows": "qzrow",
    "unused columns": "qzunused",
    "hidden cells": "qzhidden",
    "ignored files": "qzignored",
    "keys": "qzkey0123",
    "reward commands": "qzcommand",
    "passwords in URLs": "qzpassword",
    "paths": "qzpath",
}
# The words of the manual for each place, and its files. The first match counts.
PLACES = {
    "`adapter_config.json`": r".*/adapter_config\.json",
    "what is meant for sharing": r"runs/.*/(model/.*|adapter/.*|adapter\.gguf)|exports/.*",
    "a tracker": r"runs/[^/]*/wandb/.*|tracked.*",
    "a report": r"reports/.*",
    "the run's own files": r"(runs/|job-).*",
    "the cache": r"cache/.*",
    "the results of `rhea eval`": r"scores/.*",
    "a predicted workbook": r"predicted/.*\.xlsx",
    "`rhea predict`": r"predicted/.*",
    "messages": r"messages",
    "a hosted model that you name": r"sent/bodies",
    "the server that each was given for": r"sent/provider",
}
COMMON = ["dataset.cache_folder=cache", "training.steps=2", "eval.general_questions=false", "eval.max_new_tokens=2"]
COLUMNS = ["dataset.inputs=ticket", "dataset.outputs=team"]
REWARD = "grpo.reward_command=KEY=qzcommand{} sh -c 'while read l; do echo 1; done'"


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base")
        yield


def write(path, text="def f():\n    return 1\n"):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def write_workbook(path):
    book = openpyxl.Workbook()
    book.active.append(["ticket", "salary", "team", "note"])
    for i in range(48):
        book.active.append([f"{'qzhidden' if i % 6 == 0 else 'qzrow'} {i}", f"qzhidden{i}", f"team{i % 2}", f"qzunused {i}"])
        book.active.row_dimensions[i + 2].hidden = i % 6 == 0
    book.active.column_dimensions["B"].hidden = True
    book.active["B5"] = "ticket"  # a cell that spells a name names nothing
    secret = book.create_sheet("secret")
    secret.sheet_state = "hidden"
    secret.append(["ticket", "team"])
    secret.append(["qzhidden", "team0"])
    book.save(path)


def plant_markers(data):
    write(data / "project/.gitignore", "*.pem\nlocal/\n")
    for name in "abc":
        write(data / f"project/{name}.py", f"def {name}():\n    return 'qzrow'\n" * 40)
    for name in "server.pem", "local/settings.py":
        write(data / "project" / name, "qzignored\n" * 400)
    write_workbook(data / "tickets.xlsx")
    rows = [{"prompt": f"qzrow {i}?", "owner": f"qzunused {i}"} for i in range(40)]
    write_records(data / "chats.jsonl", [row | {"response": f"qzrow {i}."} for i, row in enumerate(rows)])
    write_records(data / "pairs.jsonl", [row | {"chosen": "qzrow yes", "rejected": "qzrow no"} for row in rows])


def run_everything(data, run):
    chats, sheet = data / "chats.jsonl", data / "tickets.xlsx"
    tune = [*COMMON, "validation.share=0.25"]
    reward = ["grpo.rewards=program", REWARD.format(""), "grpo.max_new_tokens=2", "training.global_batch_size=2"]
    commands = {
        "pretrain": ["pretrain", *tiny(".", dataset__path=data / "project", training__steps=2, tokenizer__path="base")],
        "chats": ["finetune", "base", chats, *tune],
        "full": ["finetune", "base", chats, *tune, "adapter.kind=none"],
        "table": ["finetune", "base", sheet, *COLUMNS, *tune],
        "dpo": ["dpo", "base", data / "pairs.jsonl", *tune],
        "distill": ["distill", "base", chats, "distill.teacher=runs/full", *tune],
        "grpo": ["grpo", "base", chats, *reward, *tune],
        "classifier": ["classifier", "base", sheet, *COLUMNS, COMMON[0]],
    }
    for name, command in commands.items():
        run(*command, f"job.dump_folder=runs/{name}")
        run("export", f"runs/{name}", f"exports/{name}")
        run("export", f"runs/{name}", f"exports/{name}.gguf")
        run("report", f"runs/{name}", "--output", f"reports/{name}.html")
    train_two_replicas("finetune_fault_tolerant", "model.path=base", f"dataset.path={chats}", *tune)
    run("resume", "runs/grpo", "training.steps=3", REWARD.format("2"))
    run("report", "runs/grpo", "runs/chats", "--output", "reports/changed.html")
    run("track", "runs/grpo", "--wandb")
    run("tokenize", "base", data / "project", "--output", "cache/shards")
    for name in "table", "chats", "grpo":
        run("eval", f"runs/{name}", f"eval.output=scores/{name}", COMMON[0], COMMON[3])
    for name in "filled.csv", "filled.xlsx", "filled.jsonl":
        run("predict", "runs/classifier", sheet, "--output", f"predicted/{name}")
    run("data", "inspect", *commands["pretrain"], "--rows", 300)
    run("data", "inspect", *commands["table"], "--rows", 300)


def send_everything(data, run):
    with hosted_mock() as provider, hosted_mock() as other:
        os.environ["RHEA_API_KEY"] = f"{provider.address}=qzkey0123".replace("/v1#teacher", "")
        run("predict", provider.address, data / "chats.jsonl", "--output", "predicted/hosted.jsonl", "predict.column=new")
        run("eval", provider.address, other.address, data / "chats.jsonl", "eval.output=scores/hosted", COMMON[0])
        write("sent/bodies", str([body for _, _, body in provider.requests + other.requests]))
        for name, mock in ("provider", provider), ("other", other):
            assert mock.requests
            write(f"sent/{name}", str([key for _, key, _ in mock.requests]))
    login = f"http://me:qzpassword@127.0.0.1:{reserve_port()}"
    os.environ.update(HF_ENDPOINT=login, HF_HOME=os.path.abspath("hub"), HF_HUB_OFFLINE="0")
    run("generate", "team/model", "Hello", status=1)
    run("predict", f"{login}/v1", data / "chats.jsonl", "--output", "predicted/none.jsonl", status=2)


def bytes_of(path):
    if path.suffix != ".xlsx":
        return path.read_bytes()
    with zipfile.ZipFile(path) as archive:
        return b"".join(map(archive.read, archive.namelist()))


def place_of(path):
    return next((place for place, pattern in PLACES.items() if re.fullmatch(pattern, str(path))), str(path))


def documented_places():
    table = dict(re.findall(r"^\| ([^|]+) \| ([^|]+) \|$", (ROOT / "SECURITY.md").read_text(), re.MULTILINE))
    places = {kind: {place for place in PLACES if place in table[kind]} for kind in MARKERS}
    for kind in "rows", "unused columns":  # a workbook is one form of that output
        places[kind].add("a predicted workbook")
    return places


def test_each_marker_goes_only_where_the_manual_says():
    data, messages = Path("qzpath"), []

    def run(*arguments, status=0):
        result = rhea(*arguments, check=False)
        assert result.returncode == status, result.stderr
        messages.append(result.stdout + result.stderr)

    os.environ.update(WANDB_MODE="offline", WANDB_ERROR_REPORTING="false", RHEA_API_KEY="qzkey0123", no_proxy="*")
    os.environ["RHEA_TRACKER_PYTHON"] = str(ROOT / ".venv/trackers/bin/python")
    for folder in "exports", "reports", "predicted":
        Path(folder).mkdir()
    plant_markers(data)
    run_everything(data, run)
    send_everything(data, run)
    write("messages", "".join(messages))

    found, allowed = {kind: set() for kind in MARKERS}, documented_places()
    leaks = []
    for path in Path().rglob("*"):
        content = bytes_of(path) if path.is_file() and data not in path.parents else b""
        for kind in (kind for kind, marker in MARKERS.items() if marker.encode() in content):
            found[kind].add(place_of(path))
            leaks += [] if place_of(path) in allowed[kind] else [f"{kind} in {path}"]
    assert not leaks, "\n".join(leaks)
    assert [kind for kind in MARKERS if not found[kind]] == ["ignored files", "passwords in URLs"]
    assert list(Path("runs/grpo").glob("wandb/*/*.wandb"))


def trained_text(*arguments):
    result = rhea("data", "inspect", "finetune", "base", *arguments, "validation.share=0", "--rows", 300, "--tokens", 10000)
    return result.stdout


def git(*arguments):
    subprocess.run(["git", *arguments], check=True, capture_output=True)


def words_trained(path):
    return set(re.findall(r"word_(\w+)", trained_text(path)))


def write_words(*paths):
    for path in paths:
        write(path, f"word_{Path(path).stem} = 1\n")


@pytest.mark.parametrize("is_repository", [False, True])
def test_git_decides_which_files_are_read(is_repository):
    write("project/.gitignore", "*.pem\r\n/build/\r\nlocal_*\r\n!local_example.py\r\n")
    write("project/src/.gitignore", "draft.py\n")
    write_words("project/main.py", "project/key.pem", "project/build/made.py", "project/yarn.lock", "project/local_example.py")
    write_words("project/src/lib.py", "project/src/draft.py", "project/src/local_keys.py", "project/src/build/kept.py")
    write("project/uploads/.gitignore", "*\n!.gitignore\n")
    write_words("project/uploads/passport.txt")
    Path("project/link.py").symlink_to("key.pem")
    expected = {"main", "yarn", "local_example", "lib", "kept"}
    if is_repository:
        git("init", "project")
        git("-C", "project", "add", "--force", "src/draft.py")
        write("project/.git/info/exclude", "main.py\n")
        expected = expected - {"main"} | {"draft"}
    assert words_trained("project") == expected
    assert words_trained("project/*") == expected
    assert words_trained("project/**/*.py") == expected - {"yarn"}
    assert words_trained("project/src") == expected & {"lib", "kept", "draft"}
    assert words_trained("project/build") == {"made"}
    assert words_trained("project/key.pem") == {"key"}


def test_a_link_is_judged_where_it_leads():
    write("project/.gitignore", "*.pem\n")
    write_words("project/src/lib.py", "project/src/key.pem", "project/top.pem")
    Path("project/src/settings.py").symlink_to("../top.pem")
    Path("corpus").mkdir()
    Path("corpus/src").symlink_to("../project/src")
    assert words_trained("corpus") == words_trained("project/src") == {"lib"}


def test_ignored_records_count_at_any_depth():
    write("data/.gitignore", "2024/\n")
    write("data/sample.csv", "prompt,response\nHello,Hi\n")
    write("data/lengths.png", "no data" * 999)
    write("data/2024/01/all.csv", "prompt,response\n" + "Hello,Hi\n" * 9)
    require_error(rhea("data", "inspect", "finetune", "base", "data", check=False), "what git ignores (2024)")


def test_each_repository_in_a_folder_has_its_own_rules():
    for name in "one", "two":
        git("init", f"clones/{name}")
        write(f"clones/{name}/.gitignore", f"{name}.py\n")
    write_words("clones/one/one.py", "clones/one/two.py", "clones/two/two.py", "clones/two/other.py")
    assert words_trained("clones") == {"two", "other"}


@pytest.mark.parametrize("rule", ["data/", "*.jsonl", "data/*", "*"])
def test_an_ignored_dataset_is_read_when_it_is_named(rule):
    git("init", ".")
    write(".gitignore", f"{rule}\n")
    write("data/README.md", "word_readme\n")
    write_records("data/faq.jsonl", [{"prompt": f"word_row {i}?", "response": "Yes."} for i in range(8)])
    assert words_trained("data") == words_trained("data/*.jsonl") == {"row"}


@pytest.mark.parametrize("folder", ["data", "data/raw [é] *"])
def test_other_rules_hold_inside_an_ignored_folder_that_is_named(folder):
    git("init", ".")
    write(".gitignore", "data/\n*.pem\n/data/**/diary.txt\n")
    write_words(f"{folder}/server.pem", f"{folder}/deep/diary.txt")
    write(f"{folder}/book.txt", "word_book\n" * 9)
    assert words_trained(folder) == {"book"}


def test_ignored_records_in_two_formats_are_not_one_dataset():
    write("data/.gitignore", "*\n")
    write_records("data/train.jsonl", [{"prompt": "word_row?", "response": "Yes."}])
    write_records("data/private.json", [{"prompt": "word_private?", "response": "Yes."}])
    require_error(rhea("data", "inspect", "finetune", "base", "data", check=False), "not all of it is one dataset")


@pytest.mark.parametrize("other", ["download.py", "sample.jsonl", "train.jsonl.dvc"])
def test_ignored_records_that_outweigh_the_rest_are_ambiguous(other):
    write("data/.gitignore", "train.jsonl\n")
    write(f"data/{other}", '{"prompt": "Hello", "response": "Hi"}\n')
    write_records("data/train.jsonl", [{"prompt": f"word_row {i}?", "response": "Yes."} for i in range(8)])
    require_error(rhea("data", "inspect", "finetune", "base", "data", check=False), "what git ignores (train.jsonl)")


def test_a_repository_or_a_larger_dataset_leaves_ignored_records_out():
    for name in "project", "data":
        write(f"{name}/.gitignore", "private.*\n")
    write_words("project/a.py", "project/b.py", "project/notes.md")
    write("project/README.md", "A project.\n" * 9)
    write("project/private.csv", "name,salary\nword_private,1\n")
    write_records("data/private.jsonl", [{"prompt": "word_private?", "response": "Yes."}])
    write_records("data/faq.jsonl", [{"prompt": f"word_row {i}?", "response": "Yes."} for i in range(8)])
    assert (words_trained("project"), words_trained("data")) == ({"a", "b", "notes"}, {"row"})


def test_a_file_that_is_named_as_held_out_is_not_trained_on():
    for name in "splits/Train", "splits/Test", "one/faq", "one/test", "two/faq", "two/faq_test", "three/faq", "three/DEV/part":
        write(f"{name}.csv", f"prompt,response\nword_{Path(name).stem},Yes.\n")
    for name in "faq", "testimonials":
        write(f"topics/{name}.csv", f"prompt,response\nword_{name},Yes.\n")
    assert words_trained("topics") == {"faq", "testimonials"}
    assert words_trained("splits") == {"Train"}
    for path in "one", "one/*.csv", "two", "three":
        require_error(rhea("data", "inspect", "finetune", "base", path, check=False), "says that it is held out")
    assert words_trained("dataset.path=two/faq.csv,two/faq_test.csv") == {"faq", "faq_test"}
    rhea("eval", "base", "one", "eval.output=scores", COMMON[3])
    assert len(read_lines("scores/examples.jsonl")) == 1


@pytest.mark.parametrize(("ignored", "other"), [("train.json", "test.json"), ("input.txt", "prepare.py")])
def test_ignored_json_or_text_may_be_the_dataset_too(ignored, other):
    write("data/.gitignore", f"{ignored}\n")
    for name, count in (ignored, 20), (other, 2):
        write(f"data/{name}", json.dumps([{"prompt": f"{i}?", "response": "Yes."} for i in range(count)]))
    require_error(rhea("data", "inspect", "finetune", "base", "data", check=False), f"what git ignores ({ignored})")


@pytest.mark.parametrize("corpus", ["raw/book.txt", "raw/2024/chats.jsonl"])
def test_an_ignored_corpus_is_not_dropped_for_its_download_script(corpus):
    git("init", ".")
    write(".gitignore", "raw/\nnode_modules/\n")
    write_words("data/download.py", "data/urls.md", "web/main.js")
    write(f"data/{corpus}", '{"prompt": "Hello", "response": "Hi"}\n' * 99)
    require_error(rhea("data", "inspect", "finetune", "base", "data", check=False), "what git ignores (raw)")
    write("web/node_modules/left/README.md", "word_package\n" * 99)
    write("web/node_modules/left/index.js", "word_package\n" * 999)
    assert words_trained("web") == {"main"}


@pytest.mark.parametrize("suffix", ["yaml", "txt"])
def test_a_pattern_for_a_kind_of_file_does_not_name_a_secret(suffix):
    git("init", "project")
    write("project/.gitignore", "secrets.*\n")
    write_words(f"project/src/secrets.{suffix}")
    write("project/src/a.py", "word_a\n" * 99)
    for other in "project/src/**/*.py", "project/src", "project/src/a.py":
        paths = f"dataset.path={other},project/src/**/*.{suffix}"
        require_error(rhea("data", "inspect", "finetune", "base", paths, check=False), "git ignores all that this matches")


def test_the_root_of_a_repository_follows_git():
    git("init", "project")
    write("project/.gitignore", "data/\n")
    write_words("project/a.py", "project/b.py")
    write("project/data/train.jsonl", '{"prompt": "word_row?", "response": "Yes."}\n' * 99)
    assert words_trained("project") == {"a", "b"}


def test_an_ignored_table_does_not_bring_the_secrets_beside_it():
    git("init", ".")
    write(".gitignore", "*.csv\n*.pem\nprivate/\n")
    write("data/README.md", "The data.\n")
    write("data/faq.csv", "text\n" + "".join(f"word_row {i}\n" for i in range(20)))
    write_words("data/server.pem", "data/private/diary.txt")
    require_error(rhea("data", "inspect", "finetune", "base", "data", check=False), "not all of it is one dataset")
    assert words_trained("data/*.csv") == {"row"}


@pytest.mark.parametrize("secret", ["secrets.yaml", "secrets.txt"])
def test_a_folder_of_secrets_is_not_read_beside_the_code(secret):
    git("init", ".")
    write(".gitignore", "secrets.*\n")
    write_words("src/a.py", f"config/{secret}")
    require_error(rhea("data", "inspect", "finetune", "base", "dataset.path=src,config", check=False), "git ignores all")


def test_the_default_text_key_names_no_hidden_column():
    book = openpyxl.Workbook()
    for row in [("text", "redacted"), *((f"qzhidden {i}", f"clean {i}") for i in range(20))]:
        book.active.append(row)
    book.active.column_dimensions["A"].hidden = True
    book.save("rows.xlsx")
    result = rhea("data", "inspect", "finetune", "base", "rows.xlsx", "dataset.format=text", check=False)
    assert result.returncode != 0 and "qzhidden" not in result.stdout + result.stderr


def test_a_report_without_examples_quotes_no_recurring_response():
    write_records("chats.jsonl", [{"prompt": f"{i}?", "response": f"Call qzrow {i % 4}."} for i in range(60)])
    rhea("finetune", "base", "chats.jsonl", *COMMON, "validation.share=0.4", "job.dump_folder=run")
    rhea("report", "run", "--examples", 0)
    assert "qzrow" not in Path("report.html").read_text()


def test_a_note_of_one_row_is_no_label_to_share():
    notes = ["qzrow has moved to Leeds" if i == 7 else "none" for i in range(400)]
    write("rows.csv", "\n".join(["ticket,team", *(f"ticket {i},{note}" for i, note in enumerate(notes))]))
    rhea("finetune", "base", "rows.csv", *COLUMNS, *COMMON, "validation.share=0", "job.dump_folder=run")
    assert [path for path in Path("run").glob("adapter*/*") if b"qzrow" in path.read_bytes()] == []


def test_data_from_the_hub_is_as_private_as_its_cache():
    repository = Path("home/hub/datasets--acme--private")
    write(repository / "refs/main", "a" * 40)
    write(repository / f"snapshots/{'a' * 40}/train.jsonl", '{"prompt": "qzrow?", "response": "Yes."}\n' * 9)
    next(repository.rglob("*.jsonl")).chmod(0o600)
    hub = {"HF_HUB_CACHE": os.path.abspath("home/hub"), "HF_HUB_OFFLINE": "1"}
    rhea("finetune", "base", "hf://datasets/acme/private", *COMMON, "dataset.cache_folder=cache", "job.dump_folder=run", env=hub)
    (tokens,) = Path("cache").rglob("*.tokens")
    assert [stat.S_IMODE(folder.stat().st_mode) & 0o077 for folder in (Path("run"), tokens.parent)] == [0, 0]


def test_recurring_sentences_are_no_labels_to_share():
    reply = "qzrow tells the customer number {} that the order has left our warehouse today"
    write("rows.csv", "\n".join(["ticket,team", *(f"ticket {i},{reply.format('abc'[i % 3])}" for i in range(60))]))
    rhea("finetune", "base", "rows.csv", *COLUMNS, *COMMON, "job.dump_folder=run")
    assert [path for path in Path("run").glob("adapter*/*") if b"qzrow" in path.read_bytes()] == []


@pytest.mark.parametrize(
    ("working_folder", "home_folder", "name"),
    [("qzpath/project", "qzpath", "../models/base"), (".", "qzpath", "./models/base"), (".", "home", "./models/base")],
)
def test_an_adapter_does_not_name_the_user(working_folder, home_folder, name):
    home = {"HOME": os.path.abspath(home_folder), "USER": "qzpath"}
    write_records("chats.jsonl", [{"prompt": f"{i}?", "response": "Yes."} for i in range(8)])
    Path("qzpath/project").mkdir(parents=True)
    make_base("qzpath/models/base")
    base, data = os.path.abspath("qzpath/models/base"), os.path.abspath("chats.jsonl")
    adapter = Path("elsewhere/run/adapter").absolute()
    with contextlib.chdir(working_folder):
        rhea("finetune", base, data, *COMMON, f"job.dump_folder={adapter.parent}", env=home)
    assert json.loads((adapter / "adapter_config.json").read_text())["base_model_name_or_path"] == name
    assert [path for path in adapter.iterdir() if b"qzpath" in path.read_bytes()] == []
    for model in adapter, adapter.parent:
        rhea("generate", model, "Hello", "generate.max_new_tokens=1", env=home)


def test_the_labels_of_a_private_file_stay_private_in_the_cache():
    write("rows.csv", "\n".join(["ticket,team", *(f"case {i % 2} {i},qzrow {i % 2}" for i in range(30))]))
    Path("rows.csv").chmod(0o600)
    rhea("classifier", "base", "rows.csv", "job.dump_folder=outputs/run", "dataset.cache_folder=outputs/cache")
    public = ["find", "outputs", "-type", "d", "!", "-perm", "-o+x", "-prune", "-o", "-type", "f", "-perm", "-o+r", "-print"]
    assert [name for name in subprocess.check_output(public, text=True).split() if b"qzrow" in Path(name).read_bytes()] == []


def test_pre_training_keeps_to_the_marks_of_held_out_text():
    def words(path):
        command = ["pretrain", *tiny(".", dataset__path=path, tokenizer__path="base")]
        return rhea("data", "inspect", *command, "--rows", 100, "--tokens", 10000, check=False)

    write_records("rows.jsonl", [{"text": f"word_{split} {i}", "split": split} for split in ("train", "test") for i in range(40)])
    assert set(re.findall(r"word_(train|test)", words("rows.jsonl").stdout)) == {"train"}
    for name in "faq", "test":
        write(f"files/{name}.csv", f"text\nword_{name}\n")
    require_error(words("files/*.csv"), "says that it is held out")
    for steps in 1, 2:
        rhea("pretrain", *tiny(".", dataset__path="rows.jsonl", tokenizer__path="base", training__steps=steps))


def test_a_report_has_no_folders_and_on_request_no_rows():
    rows = [f"ticket {i},{'qzrow' if i == 3 else i}" for i in range(40)]
    write("my qzpath files/rows.csv", "\n".join(["ticket,team", *rows]))
    model, table = os.path.abspath("my qzpath files/model"), os.path.abspath("my qzpath files/rows.csv")
    assert "qzrow" in rhea("finetune", "base", table, *COLUMNS, *COMMON, f"job.dump_folder={model}").stderr
    rhea("eval", model, os.path.abspath("my qzpath files/model/adapter"), table, "eval.output=scores", COMMON[3])
    rhea("report", model, "scores", "--examples", 0)
    assert not re.findall("qzpath|qzrow", Path("report.html").read_text())


@pytest.mark.parametrize("recipe", ["dpo", "distill", "grpo"])
def test_rows_that_are_marked_as_held_out_are_not_trained_on(recipe):
    answers = {"chosen": "Yes.", "rejected": "No."} if recipe == "dpo" else {"response": "Yes."}
    rows = [{"prompt": f"word_{split} {i}", "split": split} | answers for split in ("train", "test") for i in range(8)]
    write_records("rows.jsonl", rows)
    teacher = ["distill.teacher=base"] if recipe == "distill" else []
    shown = rhea("data", "inspect", recipe, "base", "rows.jsonl", *teacher, "validation.share=0", "--rows", 100).stdout
    assert set(re.findall(r"word_(\w+)", shown)) == {"train"}


def test_a_column_map_decides_what_enters_the_prompt():
    write("tickets.csv", "ticket,fix,Context,system\n" + "word_ticket,word_fix,word_context,word_system\n" * 8)
    command = ["data", "inspect", "finetune", "base", "tickets.csv"]
    columns = "dataset.column_map=prompt=ticket,response=fix"
    assert f"To train on it, set {columns},input=Context" in rhea(*command, columns).stderr
    for rest, used in {"": set(), ",input=": set(), ",input=Context,system=system": {"context", "system"}}.items():
        assert set(re.findall(r"word_(\w+)", trained_text("tickets.csv", columns + rest))) == {"ticket", "fix"} | used


def test_a_hidden_column_is_used_only_by_its_name():
    write_workbook("sheet.xlsx")
    everything = trained_text("sheet.xlsx", "dataset.inputs=ticket", "dataset.outputs=*")
    assert "qzunused 1" in everything and "qzhidden" not in everything
    template = ["dataset.format=instruct", "dataset.prompt_template={{ salary }}: ", "dataset.column_map=output=team"]
    assert "qzhidden1" in trained_text("sheet.xlsx", *template)
    named = trained_text("sheet.xlsx", "dataset.inputs=ticket,salary", "dataset.outputs=team")
    assert set(re.findall(r"qzhidden ?(\d+)", named)) == {str(i) for i in range(48) if i % 6} - {"3"}


def test_predictions_stand_beside_their_visible_rows():
    write_workbook("sheet.xlsx")
    with hosted_mock() as mock:
        for name in "out.xlsx", "out.csv":
            rhea_predict(mock.address, "sheet.xlsx", "dataset.inputs=ticket", "--output", name)
    sheet = openpyxl.load_workbook("out.xlsx").active
    assert sheet.column_dimensions["B"].hidden and sheet.row_dimensions[2].hidden
    assert [row[4] for row in list(sheet.values)[1:]] == [f"Re: qzrow {i}" if i % 6 else None for i in range(48)]
    with open("out.csv", encoding="utf-8-sig", newline="") as file:
        rows = [list(row.values())[:4] for row in csv.DictReader(file)]
    assert rows == [[f"qzrow {i}", f"team{i % 2}", f"qzunused {i}", f"Re: qzrow {i}"] for i in range(48) if i % 6]


def test_a_prediction_does_not_take_the_name_of_a_hidden_column():
    write_workbook("sheet.xlsx")
    rhea("classifier", "base", "sheet.xlsx", "dataset.inputs=ticket", "dataset.outputs=team", "job.dump_folder=run")
    book = openpyxl.load_workbook("sheet.xlsx")
    book.active.column_dimensions["C"].hidden = True
    book.save("sheet.xlsx")
    rhea("predict", "run", "sheet.xlsx", "--output", "out.xlsx")
    book = openpyxl.load_workbook("out.xlsx")
    header = next(book.active.values)
    assert header[:5] == ("ticket", "salary", "team", "note", "predicted_team")

    book.active.column_dimensions[get_column_letter(header.index("prediction_note") + 1)].hidden = True
    book.active["C3"] = None
    book.save("out.xlsx")
    assert re.search(r"qzrow 1\b", trained_text("out.xlsx", *COLUMNS))


def test_results_keep_a_column_that_is_named():
    write_records("chats.jsonl", [{"prompt": f"{i}?", "response": "Yes.", "id": i, "owner": "me"} for i in range(40)])
    rhea("finetune", "base", "chats.jsonl", *COMMON, "validation.share=0.25", "dataset.columns=id", "job.dump_folder=run")
    assert {tuple(line["columns"]) for line in read_lines("run/eval/examples.jsonl")} == {("prompt", "response", "id")}


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("sk-1", "would go to both"),
        ("{one}=sk-1 sk-2", "one key, or a list"),
        ("{one}/a=sk-1 {one}/b=sk-2", "two keys"),
        ("sk-1 {two}=sk-2", "one key, or a list"),
        ("{one}=sk-1;{two}=sk-2", ["Bearer sk-1", "Bearer sk-2"]),
        ("{one}/v1=sk-1==,{two}=sk-2", ["Bearer sk-1==", "Bearer sk-2"]),
        ("{two}=sk-2", [None, "Bearer sk-2"]),
    ],
)
def test_a_key_goes_only_to_its_server(key, expected):
    write_records("test.jsonl", [{"prompt": "Hello", "response": "Hi"}])
    with hosted_mock() as one, hosted_mock() as two:
        key = key.format(one=f"http://127.0.0.1:{one.server_port}", two=f"http://127.0.0.1:{two.server_port}")
        result = rhea("eval", one.address, two.address, "test.jsonl", env={"RHEA_API_KEY": key}, check=False)
    if isinstance(expected, str):
        require_error(result, expected)
        assert not one.requests and not two.requests and "sk-" not in result.stderr
    else:
        assert [{key for _, key, _ in mock.requests} for mock in (one, two)] == [{key} for key in expected]


def test_a_key_without_an_address_leaves_the_machine_only_encrypted():
    write("inputs.txt", "Hello\n")
    command = ["unshare", "-rn", BIN / "rhea", "predict", "http://my-machine:8000/v1", "inputs.txt", "--output", "out.jsonl"]
    result = subprocess.run(command, env=os.environ | {"RHEA_API_KEY": "sk-1"}, capture_output=True, text=True, check=False)
    require_error(result, "RHEA_API_KEY=http://my-machine:8000=KEY")


@pytest.fixture
def public(tmp_path):
    """Enters a folder that everyone can reach, as pytest's own is private."""
    previous = os.umask(0o022)
    folder = Path(subprocess.check_output(["mktemp", "-d"], text=True).strip())
    folder.chmod(0o755)
    with contextlib.chdir(folder):
        Path("base").symlink_to(tmp_path / "base")
        Path("data").mkdir()
        write_records("data/chats.jsonl", [{"prompt": f"qzrow {i}?", "response": "Yes."} for i in range(40)])
        write_records("public.jsonl", [{"prompt": f"{i}?", "response": "No."} for i in range(8)])
        yield
    os.umask(previous)
    subprocess.run(["rm", "-r", folder], check=True)


@pytest.mark.parametrize(
    ("path", "mode", "readers"),
    [("data/chats.jsonl", 0o644, 0o044), ("data/chats.jsonl", 0o640, 0o040), ("data/chats.jsonl", 0o600, 0), ("data", 0o700, 0)],
)
def test_outputs_are_as_readable_as_their_data(public, path, mode, readers):
    Path(path).chmod(mode)
    rhea("finetune", "base", "data/*.jsonl", *COMMON, "validation.share=0.25", "job.dump_folder=run")
    rhea("eval", "run", "eval.output=own", COMMON[0], COMMON[3])
    rhea("eval", "base", "data", "eval.output=scores", "dataset.cache_folder=other-cache", COMMON[3])
    rhea_predict("run", "data/chats.jsonl", "--output", "out.jsonl", "predict.max_new_tokens=2", "predict.column=new")
    rhea("report", "run")
    rhea("tokenize", "base", "data", "--text-key", "prompt", "--output", "shards")
    rhea("pretrain", *tiny(".", dataset__path="data", dataset__text_key="prompt", training__steps=1, job__dump_folder="pre"))
    rhea("finetune", "run", "public.jsonl", *COMMON, "job.dump_folder=second")
    outputs = ["run", "own", "scores", "out.jsonl", "report.html", "shards", "pre", "second"]
    outputs += [min(Path(cache).rglob("*.tokens"), key=os.path.getmtime).parent for cache in ("cache", "other-cache")]
    assert Path("cache").stat().st_mode & 0o777 == 0o755
    assert {name: Path(name).stat().st_mode & 0o044 for name in outputs} == dict.fromkeys(outputs, readers)


def test_a_run_stays_private_when_it_leaves_its_private_folder():
    write_records("chats.jsonl", [{"prompt": f"{i}?", "response": "Yes."} for i in range(8)])
    Path("chats.jsonl").chmod(0o600)
    rhea("finetune", "base", "chats.jsonl", *COMMON, "job.dump_folder=run")
    assert Path("run").stat().st_mode & 0o077 == 0


def test_replicas_close_their_shared_checkpoints_and_their_report(public):
    Path("data/chats.jsonl").chmod(0o600)
    train_two_replicas("pretrain_fault_tolerant", *tiny(".", dataset__path="data", dataset__text_key="prompt", training__steps=2))
    rhea("report", "job-0")
    assert [Path(name).stat().st_mode & 0o077 for name in ("job-0/checkpoint", "job-0/replica-0", "report.html")] == [0, 0, 0]


def test_rows_from_python_are_private(public):
    rhea_llm.classifier("base", [{"text": f"{'xy'[i % 2] * 9} {i}", "label": "ab"[i % 2]} for i in range(20)], "run")
    assert Path("run").stat().st_mode & 0o077 == 0


def test_the_mask_of_an_acl_is_not_the_group(public):
    unnamed = 2**32 - 1
    entries = [(1, 6, unnamed), (2, 4, 2001), (4, 0, unnamed), (16, 4, unnamed), (32, 0, unnamed)]  # setfacl -m u:2001:r
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
    try:
        os.setxattr("data/chats.jsonl", "system.posix_acl_access", acl)
    except OSError:
        pytest.skip("the file system has no ACLs")
    rhea("finetune", "base", "data", *COMMON, "job.dump_folder=run")
    assert Path("run").stat().st_mode & 0o077 == 0


def test_a_folder_for_everyone_is_not_taken_away(public):
    Path("data/chats.jsonl").chmod(0o600)
    Path("run").mkdir()
    Path("run").chmod(0o1777)
    require_error(rhea("finetune", "base", "data", *COMMON, "job.dump_folder=run", check=False), "cannot read the data")
    assert stat.S_IMODE(Path("run").stat().st_mode) == 0o1777
    assert not list(Path("run").iterdir())
