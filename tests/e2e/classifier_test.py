"""rhea classifier, from a table to its model in the other commands. tests/parity/classifier_test.py has the oracles."""

import contextlib
import csv
import json
import pathlib
import random
import shlex
import signal
import subprocess

import pytest
from program import BIN, rhea
from server import CHAT, edit_json, serve, user, wait_for
from terminal import on_terminal, screen_of
from ticket_runs import read_json
from tiny_base import contents, make_base, read_lines, require_error, warnings_of, write_chats

import rhea_llm

CACHE = "dataset.cache_folder=cache"
# A label is also a word of the inputs, one begins with another, and some have marks that need quoting.
LABELS = {"x": "xx", "y": "xx y", "z": 'é, "ü"', "q": "<b>+"}


def labelled_rows(count, seed=0, labels=LABELS):
    generator = random.Random(seed)
    letters = [list(labels)[i % len(labels)] for i in range(count)]
    return [[f"{letter * 40} xx {generator.randrange(10**4)}", labels[letter]] for letter in letters]


def write_table(path, rows, header=("text", "label")):
    with open(path, "w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([header, *rows])
    return path


def read_table(path):
    with open(path, newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def command_of(run, table, *settings):
    return ["classifier", "model.path=base", f"dataset.path={table}", f"job.dump_folder={run}", CACHE, *settings]


def classifier(run, table, *settings, **options):
    return rhea(*command_of(run, table, *settings), **options)


def predicted(model, table):
    pathlib.Path("predicted.csv").unlink(missing_ok=True)
    rhea("predict", model, f"dataset.path={table}", "--output", "predicted.csv")
    return read_table("predicted.csv")


def summary_of(folder):
    return read_json(f"{folder}/results.json")["summary"]


@pytest.fixture(scope="module", autouse=True)
def first_log(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("classifier")):
        make_base("base")
        edit_json(pathlib.Path("base/config.json"), max_position_embeddings=512)
        edit_json(pathlib.Path("base/tokenizer_config.json"), model_max_length=int(1e30))  # as transformers writes it
        write_table("test.csv", labelled_rows(40, seed=1))
        yield classifier("run", write_table("train.csv", labelled_rows(120)))


def test_every_command_returns_the_labels_exactly():
    rows = predicted("run", "test.csv")
    assert [row["predicted_label"] for row in rows] == [row["label"] for row in rows]
    assert all(0.5 < float(row["confidence"]) <= 1 and "confidence_kind" not in row for row in rows)
    for name, options in {"exported.gguf": ["--type", "Q8_0"], "exported": []}.items():
        rhea("export", "run", name, *options)
        assert [row["predicted_label"] for row in predicted(name, "test.csv")] == [row["label"] for row in rows]
    with serve("run") as server:
        for row in rows[: len(LABELS)]:
            reply = server.call(CHAT, {"messages": user(row["text"])})
            assert reply["choices"][0]["message"]["content"] == row["label"]
            assert reply["choices"][0]["finish_reason"] == "stop"
    assert rows[2]["label"] in rhea("chat", "run", input=rows[2]["text"] + "\n").stdout


def test_a_label_and_a_line_break_in_a_text_are_not_its_token():
    rows = [[text.replace(" xx ", " xx\r\n"), label] for text, label in labelled_rows(8, seed=2)]
    assert all(row["predicted_label"] == row["label"] for row in predicted("run", write_table("breaks.csv", rows)))


def test_the_run_eval_python_and_the_report_agree(first_log):
    results = read_json("run/eval/results.json")
    assert (read_json("run/table_schema.json")["rows_in_template"], results["examples"]) == (0, 120)
    assert [score["role"] for score in results["summary"]["scores"]] == ["model", "start", "trivial"]
    assert "The base was scored on 20 of the examples" in " ".join(first_log.stdout.split())
    rhea("eval", "run", "dataset.path=test.csv", "eval.output=scores", CACHE)
    summaries = [summary_of("scores"), results["summary"], rhea_llm.Run("run").summary]
    assert [summary["standing"] for summary in summaries] == ["better"] * 3
    assert read_lines("scores/examples.jsonl")[0]["prompt"] == read_table("test.csv")[0]["text"]
    assert not warnings_of(rhea("report", "run", "--output", "run.html"), "")
    assert results["summary"]["headline"] in pathlib.Path("run.html").read_text()
    rhea("eval", "run", "dataset.path=train.csv", "eval.output=seen", CACHE)
    assert summary_of("seen")["standing"] == "scored"
    require_error(rhea("eval", "run", check=False), "rhea report run")


def test_the_end_fits_a_screen():
    screen = screen_of(on_terminal([BIN / "rhea", *command_of("shown", "train.csv")], "."))
    lines = screen[screen.index("Verdict:") :].splitlines()
    assert len(lines) <= 23 and max(map(len, lines)) <= 80


def test_random_labels_are_at_chance_however_often_rows_repeat():
    generator = random.Random(0)
    rows = [[text, generator.choice("ab")] for text, _ in labelled_rows(80)]
    repeats = [[spell(text), label] for text, label in rows for spell in (str, str, str.upper)]
    classifier("random", write_table("random.csv", repeats))
    assert summary_of("random/eval")["standing"] != "better"
    assert summary_of("random/eval")["scores"][0]["value"] < 0.65


def test_wrong_labels_lead_the_mistakes_and_correcting_them_needs_no_forward_pass():
    rows = labelled_rows(120)
    scored = [example["index"] for example in read_lines("run/eval/examples.jsonl")]
    wrong = [i for i in scored if rows[i][1] == "xx"][:2]
    for i in wrong:
        rows[i][1] = "<b>+"
    classifier("noisy", write_table("noisy.csv", rows))
    assert {int(row["row"]) - 2 for row in read_table("noisy/eval/mistakes.csv")[:2]} == set(wrong)
    assert "124 of 124 hidden states are in the cache" in classifier("noisy", write_table("noisy.csv", labelled_rows(120))).stderr
    assert pathlib.Path("noisy/earlier-1/eval/mistakes.csv").exists() and pathlib.Path("noisy/earlier-1/model").exists()
    assert not read_table("noisy/eval/mistakes.csv")


def test_rare_labels_long_texts_and_several_inputs():
    rows = [["a", *row] for row in labelled_rows(90, labels={"x": "0"}) + labelled_rows(8, labels={"y": "1"})]
    rows += [["a", "z" * 40, "2"], ["a", "x" * 600, "0"], ["a", "x" * 200, "0"], ["a", "unlabelled", ""]]
    table = write_table("rare.csv", rows, header=("from", "body", "stars"))
    log = classifier("rare", table, "dataset.inputs=from,body", "dataset.outputs=stars", "classifier.prompt_rows=2")
    assert warnings_of(log, "1 of 101 rows are left out")
    test = write_table("rare-test.csv", [rows[0], rows[90], rows[98], rows[100]], header=("from", "body", "stars"))
    assert [row["predicted_stars"] for row in predicted("rare", test)] == ["0", "1", "2", "0"]
    test = write_table("long-rows.csv", [["b", "new", "0"], ["b", "x" * 601, "0"]], header=("from", "body", "stars"))
    log = rhea("eval", "rare", f"dataset.path={test}", "eval.output=long-rows", "eval.with_base=false", CACHE)
    assert warnings_of(log, "1 of 2 rows are left out") and read_json("long-rows/results.json")["examples"] == 1


def test_the_prompt_can_hold_other_rows():
    write_table("shown.csv", [["{{ it's \\ <think> }}\nx", "xx"], ["invented", "xx y"]])
    classifier("private", "train.csv", "classifier.prompt_file=shown.csv")
    assert read_json("private/eval/results.json")["examples"] == 120
    template = pathlib.Path("private/model/chat_template.jinja").read_text()
    assert "invented" in template and "x" * 40 not in template
    rhea("export", "private", "private.gguf")
    log = rhea("eval", "private", "dataset.path=shown.csv", "eval.output=in-prompt", CACHE).stderr
    assert "2 of these 2 examples, so they are scored as training data" in log
    write_table("unknown.csv", [["invented", "other"]])
    require_error(classifier("unknown", "train.csv", "classifier.prompt_file=unknown.csv", check=False), '"other"')


def test_training_rows_in_the_prompt_are_exported_only_on_request():
    classifier("own", "train.csv", "classifier.prompt_file=train.csv")
    in_prompt = read_json("own/table_schema.json")["rows_in_template"]
    assert 0 < in_prompt == 120 - read_json("own/eval/results.json")["examples"]
    require_error(rhea("export", "own", "own-export", check=False), f"holds {in_prompt} of the training rows")
    assert not pathlib.Path("own-export").exists()
    rhea_llm.Run("own").export("own-export", with_training_rows=True)
    assert " xx " in pathlib.Path("own-export/chat_template.jinja").read_text()


def test_a_row_that_the_prompt_shortens_counts_as_seen():
    edit_json(make_base("roomy") / "config.json", max_position_embeddings=2048)
    write_table("long.csv", [["w" + "é" * 301, "xx"]])
    classifier("shortened", "train.csv", "model.path=roomy", "classifier.prompt_file=long.csv")
    write_table("long-test.csv", [["w" + "é" * 301, "xx"], ["invented", "xx y"]])
    log = rhea("eval", "shortened", "dataset.path=long-test.csv", "eval.output=long-scores", "eval.with_base=false", CACHE).stderr
    assert "1 of these 2 examples, so they are left out" in log and read_json("long-scores/results.json")["examples"] == 1


def test_a_beginning_that_rows_share_is_no_overlap():
    edit_json(make_base("spacious") / "config.json", max_position_embeddings=4096)
    rows = [["Returns are accepted. " * 30 + f"{i} " * 9 + text, label] for i, (text, label) in enumerate(labelled_rows(30))]
    write_table("policy.csv", rows)
    overlaps = []
    for count in 0, 3:
        own_rows = ["classifier.prompt_file=policy.csv"] if count else []
        classifier(f"policy-{count}", "policy.csv", "model.path=spacious", f"classifier.prompt_rows={count}", *own_rows)
        overlaps.append([each for each in summary_of(f"policy-{count}/eval")["findings"] if each["kind"] == "overlap"])
    assert overlaps == [[], []]


def test_a_stopped_run_keeps_its_states_and_ends_as_an_unstopped_one():
    table = write_table("many.csv", [[f"{i} {text}", label] for i, (text, label) in enumerate(labelled_rows(3000))])
    process = subprocess.Popen([BIN / "rhea", *command_of("stopped", table)], stderr=subprocess.PIPE, text=True)
    wait_for(pathlib.Path("stopped/rhea.log").exists, "the run to begin")
    process.send_signal(signal.SIGTERM)
    assert "stopped" in process.communicate()[1] and rhea_llm.Run("stopped").ending == "stopped"
    assert "hidden states are in the cache" in rhea("resume", "stopped").stderr
    classifier("whole", table, "dataset.cache_folder=other-cache")
    assert sorted(contents("stopped/model").values()) == sorted(contents("whole/model").values())
    assert "nothing to do" in classifier("stopped", table).stderr


def test_corrupt_states_are_computed_again():
    classifier("first", "train.csv", "dataset.cache_folder=flipped")
    (path,) = pathlib.Path("flipped").glob("states-*/*.safetensors")
    path.write_bytes(path.read_bytes()[:-2] + b"\1\1")
    assert warnings_of(classifier("second", "train.csv", "dataset.cache_folder=flipped"), "corrupt")
    assert sorted(contents("first/model").values()) == sorted(contents("second/model").values())


def other_data(kind):
    path = pathlib.Path(f"{kind}.{'csv' if kind in ('prose', 'wide') else 'jsonl'}")
    if kind == "chats":
        write_chats(path)
    elif kind == "pairs":
        path.write_text("".join(json.dumps({"prompt": f"{i}?", "chosen": "a", "rejected": "b"}) + "\n" for i in range(30)))
    elif kind == "prose":
        write_table(path, [[f"Question {i}", f"Answer {i}"] for i in range(30)], header=("question", "answer"))
    else:
        write_table(path, [[*row, row[1].upper()] for row in labelled_rows(40)], header=("text", "label", "name"))
    return path


@pytest.mark.parametrize(
    ("kind", "recipe"), [("chats", "finetune"), ("pairs", "dpo"), ("prose", "finetune"), ("wide", "classifier")]
)
def test_other_data_gets_a_command_that_works(kind, recipe):
    result = classifier(kind, other_data(kind), check=False)
    assert result.returncode == 2 and not pathlib.Path(kind).exists()
    advice = shlex.split(result.stderr[result.stderr.rindex(f"rhea {recipe} model.path") :].splitlines()[0])
    short = ["training.steps=1", "training.seq_len=128", "eval.enable=false", "result.answers=0"]
    rhea(*advice[1:], f"job.dump_folder={kind}", CACHE, *([] if recipe == "classifier" else short))


def test_what_cannot_be_combined_is_rejected_at_the_start():
    table = ["dataset.path=train.csv", "dataset.inputs=text", "dataset.outputs=label", CACHE]
    tuning = ["finetune", *table, "training.steps=1", "eval.enable=false", "result.answers=0", "job.dump_folder=tuned"]
    require_error(rhea(*tuning, "model.path=run", check=False), "is a classifier")
    assert "rhea classifier" in rhea(*tuning, "model.path=base").stderr
    require_error(classifier("child", "train.csv", "model.path=tuned", check=False), "is a fine-tune")
    require_error(classifier("tuned", "train.csv", check=False), "another recipe")
    require_error(classifier("ranks", "train.csv", "--nproc", "2", check=False), "one process")
    require_error(classifier("rate", "train.csv", "optimizer.lr=1e-3", check=False), "optimizer")
    assert "120, with 4 labels" in rhea("validate", "job.recipe=classifier", "model.path=base", *table).stdout


def test_a_base_without_a_chat_template():
    settings = make_base("plain") / "tokenizer_config.json"
    settings.write_text(json.dumps({name: value for name, value in read_json(settings).items() if name != "chat_template"}))
    classifier("of-plain", "train.csv", "model.path=plain")
    rhea("eval", "of-plain", "dataset.path=test.csv", "eval.output=plain-scores", CACHE)
    assert summary_of("of-plain/eval")["standing"] == summary_of("plain-scores")["standing"] == "better"


def test_python_takes_records_with_booleans():
    rows = [{"body": text, "spam": label} for text, label in labelled_rows(40, labels={"x": True, "y": False})]
    run = rhea_llm.classifier("base", rows, "from-python", dataset={"cache_folder": "cache"})
    assert run.summary["standing"] == "better" and run.scores["tuned"]["accuracy"] == 1 and not run.errors
    assert list(run.predict([{"body": "y" * 40 + " xx 1"}, {"body": "x" * 40 + " xx 1"}])["spam"]) == [False, True]


def test_a_renamed_label_or_column_is_another_run():
    def fit(rare, header):
        rows = [*labelled_rows(60, labels={"x": "a", "y": "b"}), ["z" * 40, rare]]  # too rare for the prompt
        return classifier("renamed", write_table("renamed.csv", rows, header))

    fit("refnud", ("text", "label"))
    assert "nothing to do" not in fit("refund", ("text", "label")).stderr
    assert "nothing to do" not in fit("refund", ("body", "topic")).stderr
    assert predicted("renamed", "renamed.csv")[-1]["predicted_topic"] == "refund"


def test_other_constraints_are_rejected():
    schema = {"type": "object", "properties": {"topic": {"enum": list(LABELS.values())}, "why": {"type": "string"}}}
    tool = {"type": "function", "function": {"name": "classify", "parameters": schema}}
    with serve("run") as server:
        for options in (
            {"guided_choice": list(LABELS.values())},
            {"response_format": {"type": "json_object"}},
            {"response_format": {"type": "json_schema", "json_schema": {"name": "row", "schema": schema}}},
            {"tools": [tool], "tool_choice": "required"},
        ):
            assert "only its labels" in server.error(400, CHAT, {"messages": user("y" * 40), **options})
    pathlib.Path("schema.json").write_text(json.dumps(schema))
    command = ["predict", "run", "dataset.path=test.csv", "--output", "forced.csv", "predict.schema=schema.json"]
    require_error(rhea(*command, check=False), "only its labels")


def test_one_token_or_a_stop_at_the_line_break_keeps_the_confidence():
    with serve("run") as server:
        for options in ({"max_tokens": 1}, {"stop": ["\n"]}):
            row = server.call(CHAT, {"messages": user("y" * 40 + " xx 1"), **options})["choices"][0]["row"]
            assert row["cells"] == {"label": "xx y"} and row["confidence"] > 0.5 and not row["cut_off"]


def test_an_input_may_be_named_like_metadata():
    classifier("urls", write_table("urls.csv", labelled_rows(40), header=("url", "label")))
    assert read_json("urls/table_schema.json")["inputs"] == ["url"]


def test_a_table_with_a_list_gets_the_classifiers_command():
    records = [{"text": text, "label": label, "tags": ["a"]} for text, label in labelled_rows(40)]
    pathlib.Path("tags.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    require_error(classifier("tags", "tags.jsonl", check=False), "dataset.inputs=text dataset.outputs=label")


def test_rows_marked_as_test_are_not_learned():
    rows = [[*row, "train"] for row in labelled_rows(60)] + [[*row, "test"] for row in labelled_rows(20, seed=1)]
    log = classifier("splits", write_table("splits.csv", rows, header=("text", "label", "split")))
    assert "60 rows with 4 labels" in log.stderr


def test_a_label_that_the_prompt_turns_into_another_is_rejected():
    table = write_table("smiles.csv", labelled_rows(60, labels={"x": ":)", "y": ")", "z": ":("}))
    require_error(classifier("smiles", table, check=False), "Rename the label")


@pytest.mark.parametrize("label", ["<think>", "a</think>b"])
def test_a_label_that_reads_as_reasoning_is_rejected(label):
    table = write_table("thoughts.csv", labelled_rows(60, labels={"x": label, "y": "yes", "z": "no"}))
    require_error(classifier("thoughts", table, check=False), "Rename the label")


def test_an_export_without_a_modelfile_gives_no_advice_for_ollama():
    assert "In llama.cpp, send" in rhea("export", "run", "advice.gguf").stdout


def test_correcting_a_misspelt_label_needs_no_forward_pass():
    rows = labelled_rows(60, labels={"x": "a", "y": "b"})
    for last in ("aa", "a"):
        log = classifier("typo", write_table("typo.csv", [*rows, ["x" * 40, last]]))
    assert "63 of 63 hidden states are in the cache" in log.stderr


def test_the_labels_may_be_named_like_an_id():
    rows = labelled_rows(40, labels={"x": "1", "y": "2"})
    assert 'column "topic_id"' in classifier("codes", write_table("codes.csv", rows, header=("text", "topic_id"))).stderr
    wide = [[*row, "en" if i % 3 else "de"] for i, row in enumerate(rows)]
    table = write_table("wide-codes.csv", wide, header=("text", "topic_id", "language"))
    require_error(classifier("wide-codes", table, check=False), "more than two columns")


def test_a_prompt_that_holds_every_row_is_rejected():
    table = write_table("few.csv", [[f"{'xy'[i % 2]}{i}", "ab"[i % 2]] for i in range(12)])
    require_error(classifier("few", table, "classifier.prompt_file=few.csv", check=False), "none can be scored")


def test_prompt_rows_that_do_not_fit_get_a_warning():
    write_table("wordy.csv", [["invented " * 50, "xx"]])
    assert warnings_of(classifier("wordy", "train.csv", "classifier.prompt_file=wordy.csv"), "only 0 of 1 rows")


def test_eval_does_not_claim_that_all_rows_were_learned():
    require_error(rhea("eval", "run", check=False), "has no held-out examples")
