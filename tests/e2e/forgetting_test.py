"""A tiny model learns some of the general questions by heart, and further runs make it forget them."""

import shlex

import pytest
import tiny_base
from grpo_setup import write_records
from program import rhea
from ticket_runs import read_json
from tiny_base import read_lines, warnings_of

KNOWN = {
    "What is the capital of France?": "Paris",
    "What is the opposite of hot?": "cold",
    "In which country is Tokyo?": "Japan",
    "Name the capital of Egypt.": "Cairo",
    "What is the currency of Japan?": "yen",
    "Give the chemical symbol of gold.": "Au",
    "What is 7 + 8?": "15",
    "Multiply 6 by 7.": "42",
}
LEARN = ["adapter.kind=none", "optimizer.lr=5e-3", "checkpoint.interval=1000"]


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tiny_base.prepare(tmp_path_factory.mktemp("forgetting"))
    write_records(folder / "chats.jsonl", [{"prompt": prompt, "completion": answer} for prompt, answer in KNOWN.items()])
    log = tiny_base.finetune(folder, *LEARN, "training.steps=250", "training.local_batch_size=4", "validation.enable=false")
    assert "the base model answers too few" in log.stderr
    write_records(folder / "new.jsonl", [{"prompt": f"Is {i} open?", "completion": f"zzz {i}"} for i in range(40)])
    write_records(folder / "pairs.jsonl", [{"prompt": f"Is {i} open?", "chosen": "Paris", "rejected": "No"} for i in range(40)])
    return folder


def train_further(root, run, recipe, data, *settings):
    paths = [f"model.path={root}/run/model", f"dataset.path={root / data}", f"job.dump_folder={run}"]
    return rhea(recipe, *tiny_base.settings(root, *paths, *settings))


@pytest.mark.parametrize("settings", [[], ["validation.enable=false"], ["--nproc", "2"]], ids=["scored", "unscored", "sharded"])
def test_lost_answers_are_a_warning(root, tmp_path, settings):
    log = train_further(root, tmp_path, "finetune", "new.jsonl", *LEARN, "training.steps=40", *settings)
    assert warnings_of(log, "forgot 8 of its base's 8 answers")
    if "validation.enable=false" not in settings:
        results = read_json(tmp_path / "eval/results.json")
        assert {lost["prompt"]: lost["base"] for lost in results["general_questions"]["lost"]} == KNOWN
        assert results["verdict"].startswith("Worse than its base")
        card = (tmp_path / "model/README.md").read_text()
        assert "and its base 8. It forgot 8 of its base's answers." in card and "zzz" not in card
        low, high = results["models"][0]["metrics"]["exact_match"]["interval"]
        assert f"| exact_match | 0.0 % [{100 * low:.1f}, {100 * high:.1f}] |" in card and high > 0


@pytest.mark.parametrize(("kind", "remedy"), [("lora", "adapter.replay="), ("none", "optimizer.lr=")])
def test_the_warning_has_a_command(root, tmp_path, kind, remedy):
    log = train_further(root, tmp_path / "run", "finetune", "new.jsonl", *LEARN, f"adapter.kind={kind}", "training.steps=40")
    (warning,) = warnings_of(log, remedy)
    again = rhea(*shlex.split(warning.partition("To forget less: rhea")[2]))
    assert (tmp_path / "run-2/eval/results.json").exists() and ("Replay is on" in again.stderr) == (kind == "lora")


@pytest.mark.parametrize("settings", [["eval.general_questions=false"], ["dataset.inputs=prompt", "dataset.outputs=completion"]])
def test_the_questions_can_be_skipped(root, tmp_path, settings):
    log = train_further(root, tmp_path, "finetune", "new.jsonl", *settings)
    assert "general questions" not in log.stdout + log.stderr


def test_dpo_is_judged_by_what_predict_writes(root, tmp_path):
    settings = ["optimizer.lr=1e-6", "training.seq_len=256", "eval.max_new_tokens=6", "validation.share=0.2"]
    log = train_further(root, tmp_path / "run", "dpo", "pairs.jsonl", *settings)
    assert "It kept 8 of" in " ".join(log.stdout.split()) and "repetition" in log.stdout
    assert not warnings_of(log, "general questions")
    assert read_json(tmp_path / "run/eval/results.json")["summary"]["standing"] == "unproven"

    examples = read_lines(tmp_path / "run/eval/examples.jsonl")
    write_records(tmp_path / "in.jsonl", [{"prompt": example["prompt"]} for example in examples])
    rhea("predict", "run", "dataset.path=in.jsonl", "predict.max_new_tokens=6", "--output", "out.jsonl", cwd=tmp_path)
    predicted = [row["response"].strip() for row in read_lines(tmp_path / "out.jsonl")]
    assert [example["outputs"][1]["response"] for example in examples] == predicted

    rhea("report", "run", cwd=tmp_path)
    page = (tmp_path / "report.html").read_text()
    assert "It kept 8 of" in page and "still wrong" not in page and "still correct" not in page
