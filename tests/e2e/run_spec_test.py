"""A run is resolved once and alike in every recipe, and later commands take what it has saved."""

import collections
import contextlib
import pathlib
import re
import subprocess
import tomllib

import pytest
from grpo_setup import write_records
from program import BIN, rhea
from server import edit_json
from ticket_runs import COLUMNS, QUIET, read_json, train, write_tickets
from tiny_base import make_base, require_error

LONG_CHATS = ["model.path=base", "dataset.path=long.jsonl", *QUIET]


@pytest.fixture(scope="module", autouse=True)
def workshop(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("spec")):
        edit_json(make_base("base") / "config.json", max_position_embeddings=4096)
        prompts = [f"{i} " + "ab " * (400 if i % 3 == 0 else 2) for i in range(12)]
        write_records(pathlib.Path("long.jsonl"), [{"prompt": prompt, "response": "Yes."} for prompt in prompts])
        write_records(pathlib.Path("pairs.jsonl"), [{"prompt": prompt, "chosen": "a", "rejected": "b"} for prompt in prompts])
        write_tickets("t.csv", range(100, 160))
        yield


def length_of(run):
    return tomllib.loads((run / "config.toml").read_text())["training"]["seq_len"]


@pytest.mark.parametrize(("data", "length"), [([], 1280), (["dataset.path=t.csv", *COLUMNS], 320)], ids=["chats", "table"])
def test_a_recipes_own_key_changes_nothing(tmp_path, data, length):
    adapters = set()
    for form, recipe in ("plain", "finetune"), ("wrapped", BIN / "own_key_runner"), ("derived", BIN / "own_key_runner"):
        rhea("run", recipe, *LONG_CHATS, *data, f"job.dump_folder={tmp_path / form}", env={"OWN_KEY": form})
        assert length_of(tmp_path / form) == length
        adapters.add((tmp_path / form / "adapter/adapter_model.safetensors").read_bytes())
    assert len(adapters) == 1


def test_ranks_and_replicas_choose_the_same_length(tmp_path):
    rhea("finetune", "--nproc=2", *LONG_CHATS, f"job.dump_folder={tmp_path}", "training.steps=1")
    assert length_of(tmp_path) == 1280
    for layout in "--nproc=2", "fault_tolerance.group_size=2":
        assert "training.seq_len = 1280" in rhea("validate", *LONG_CHATS, layout).stdout
    assert "on one rank, the default" not in " ".join(rhea("finetune", "--help-all").stdout.split())


def test_a_wrapped_dpo_config_follows_the_data(tmp_path):
    settings = [*LONG_CHATS, "dataset.path=pairs.jsonl", f"job.dump_folder={tmp_path}", "training.steps=1"]
    assert "seq_len = 2560" in rhea("run", BIN / "own_key_runner", *settings, env={"OWN_KEY": "dpo"}).stdout


def opened_files(log, *arguments):
    """Counts the files that the program behind the launcher opens to read."""
    command = ["strace", "-f", "--seccomp-bpf", "-z", "-e", "trace=openat,execve", "-o", log, BIN / "rhea", *arguments]
    subprocess.run(command, check=True, capture_output=True)
    return collections.Counter(re.findall(r'"(.*)", O_RDONLY', log.read_text().partition(f'execve("{BIN}/rhea-')[2]))


def test_the_table_and_the_saved_run_are_read_once(tmp_path):
    settings = ["model.path=base", "dataset.path=t.csv", *COLUMNS, *QUIET, f"dataset.cache_folder={tmp_path}/cache"]
    opened = opened_files(tmp_path / "log", "finetune", *settings, "job.dump_folder=traced", "dataset.epochs=1")
    assert opened["t.csv"] == 2  # the survey and the tokenizer
    other = write_tickets("other.csv", range(900, 920))
    opened = opened_files(tmp_path / "log", "eval", "traced", f"dataset.path={other}", f"eval.output={tmp_path}/scores")
    assert opened["other.csv"] <= 5  # and three looks at its first rows, one of them for a column "split"
    opened = opened_files(tmp_path / "log", "resume", "traced", "dataset.epochs=2")
    for name in "config.toml", "run_spec.json":
        assert opened[f"traced/{name}"] == 2  # parsed once, and kept as it is in case the resume is rejected
        assert sum(count for path, count in opened.items() if path.endswith(name)) == 4  # the checkpoint's, and its checksum


def test_a_command_reads_the_run_of_its_model_once(tmp_path):
    run = tmp_path / "run"
    train(run, "base", write_tickets("own.csv", range(40)), *COLUMNS)
    new = f"dataset.path={write_tickets('new.csv', range(50, 70))}"
    for command in [
        ["eval", run, "dataset.cache_folder=cache", f"eval.output={tmp_path}/scores"],
        ["predict", run, new, "--output", tmp_path / "out.csv"],
        ["export", run, tmp_path / "out.gguf", "--type", "Q8_0"],
        [
            "finetune",
            f"model.path={run}",
            new,
            *QUIET,
            "training.steps=1",
            "eval.enable=false",
            f"job.dump_folder={tmp_path}/child",
        ],
    ]:
        opened = [pathlib.Path(path).resolve() for path in opened_files(tmp_path / "log", *command).elements()]
        assert opened.count(run.resolve() / "config.toml") == 1, command
        assert opened.count(pathlib.Path("own.csv").resolve()) <= 2, command  # the rows, and the tokenizer without a cache


def test_a_resume_takes_the_saved_format_instead_of_detecting_it(tmp_path):
    train(tmp_path, "base", "long.jsonl", "training.seq_len=1280")
    assert read_json(tmp_path / "adapter/rhea.json")["description"]["dataset.format"] == "chat"
    resume = ["resume", tmp_path, "training.steps=3", "eval.enable=false"]
    saved = opened_files(tmp_path / "log", *resume)
    assert [count for path, count in saved.items() if path.endswith("long.jsonl")] == [2]  # for its system prompt and tools


@pytest.mark.parametrize(("text", "words"), [('{"version": 99}', "upgrade Rhea"), ('{"vers', "checkpoints has a copy")])
def test_a_spec_that_cannot_be_read_is_named(tmp_path, text, words):
    train(tmp_path, "base", "t.csv", *COLUMNS)
    (tmp_path / "run_spec.json").write_text(text)
    require_error(rhea("resume", tmp_path, "training.steps=3", check=False), words)


def test_the_same_weights_in_other_heads_do_not_resume(tmp_path):
    train(tmp_path / "run", make_base(tmp_path / "base"), "t.csv", *COLUMNS)
    edit_json(tmp_path / "base/config.json", num_attention_heads=1)
    require_error(rhea("resume", tmp_path / "run", "training.steps=3", check=False), "num_attention_heads = 1 (was 2)")
