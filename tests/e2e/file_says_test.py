"""A record is trained on as its file says, or is counted, or stops the command. No score counts what was trained on."""

import contextlib
import csv
import json
import random
import re
from pathlib import Path

import openpyxl
import pytest
from grpo_setup import write_records
from hosted_mock import completion, hosted_mock
from openpyxl.worksheet.table import Table
from program import repeats, rhea
from record_files import assistant, user
from ticket_runs import read_json, train
from tiny_base import make_base, read_lines, require_error, tool_chat


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", context=4096)
        yield


def write(path, rows):
    if path.endswith(".jsonl"):
        write_records(path, rows)
        return path
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    return path


def inspect(*arguments, check=True):
    return rhea(
        "data", "inspect", "finetune", "base", *arguments, "validation.share=0", "--rows", 300, "--tokens", 10**4, check=check
    )


def call(prompt, response):
    return {"request": {"model": "m", "messages": [user(prompt)]}, "response": completion(response)}


LAYOUTS = {
    "messages": lambda prompt, response: {"messages": [user(prompt), assistant(response)]},
    "sharegpt": lambda prompt, response: {
        "conversations": [{"from": "human", "value": prompt}, {"from": "gpt", "value": response}]
    },
    "gemini": lambda prompt, response: {
        "contents": [{"role": "user", "parts": [prompt]}, {"role": "model", "parts": [response]}]
    },
    "alpaca": lambda prompt, response: {"instruction": prompt, "input": "", "output": response},
    "exchange": lambda prompt, response: {"question": prompt, "answer": response},
    "flat log": lambda prompt, response: {"messages": [user(prompt)], "response": response},
    "log": call,
}
LOOKALIKES = [
    "",
    "logo.png",
    "Connection error.",
    "Total",
    "429 Too Many Requests",
    "<video> is a tag",
    '{"valid": false, "error": "no"}',
]
MARKS = {"status": "error", "success": False, "label": False, "finish_reason": "length"}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_each_record_is_trained_once_or_counted(layout):
    chance = random.Random(layout)
    records, kept, marked = [], [], 0
    for i in range(60):
        mark = dict([chance.choice(sorted(MARKS.items()))]) if i > 0 and chance.random() < 0.3 else {}
        unused = chance.choice([{}, {"photo": f"p/{i}.jpg"}, {"status": "ok"}])
        records.append(
            LAYOUTS[layout](f"ROW{i}_{chance.choice(LOOKALIKES)}", chance.choice(LOOKALIKES) or "Yes.") | unused | mark
        )
        marked += bool(mark)
        kept += [] if mark else [f"ROW{i}"]
    result = inspect(write("rows.jsonl", records))
    assert sorted(re.findall(r"ROW\d+", result.stdout)) == sorted(kept)
    assert sum(map(int, re.findall(r"(\d+) of 60 examples: skipped, because", result.stderr))) == marked


def test_a_table_may_sort_the_names_of_files():
    rows = [{"name": f"ROW{i}." + ("jpg" if i % 2 else "txt"), "folder": f"f{i % 2}", "status": "failed"} for i in range(40)]
    shown = inspect(write("files.csv", rows), "dataset.inputs=name", "dataset.outputs=folder").stdout
    assert len(set(re.findall(r"ROW\d+", shown))) == 40


def test_a_missing_value_is_no_response():
    rows = [{"prompt": f"ROW{i}", "input": "nan", "response": "NaN" if i % 2 else "Yes."} for i in range(8)]
    result = inspect(write("gaps.csv", rows))
    assert "nan" not in result.stdout.lower() and "4 of 8 examples: skipped" in result.stderr


@pytest.mark.parametrize(
    "fields",
    [
        {"instruction": "Route it", "question": "NEEDED"},
        {"question": "Who?", "passage": "NEEDED, yes"},
        {"question": "Which?", "choices": ["NEEDED", "yes"]},
        {"question": "Which?", "A": "NEEDED", "B": "yes"},
        {"example_id": "7", "article": "NEEDED", "question": "Which?", "options": ["no", "yes"]},
    ],
)
def test_a_part_of_the_question_is_not_dropped(fields):
    data = write("rows.jsonl", [fields | {"answer": "yes"}] * 4)
    refusal = inspect(data, check=False)
    require_error(refusal, "the model would not see")
    shown, left_out = re.search(r"too, add (.*?)(?: \(.*\))?\. To leave it out, add (\S+)", refusal.stderr).groups()
    assert "NEEDED" in inspect(data, *shown.split()).stdout
    assert "NEEDED" not in inspect(data, left_out).stdout


def test_advice_keeps_nested_choices():
    row = {"id": "7", "question": "Which?", "choices": {"text": ["NEEDED", "no"], "label": ["A", "B"]}, "answerKey": "A"}
    data = write("arc.jsonl", [row] * 4)
    require_error(inspect(data, check=False), "dataset.inputs=question,choices dataset.outputs=answerKey")
    assert "NEEDED" in inspect(data, "dataset.inputs=question,choices", "dataset.outputs=answerKey").stdout


def test_a_field_that_repeats_the_question_is_no_part_of_it():
    row = {"instruction": "Add", "input": "1 or 2", "output": "3", "user": "ann", "prompt": "Add", "options": ["1", "2"]}
    assert "1 or 2" in inspect(write("alpaca.jsonl", [row | {"text": "Task: Add\n1 or 2\nResponse: 3"}] * 4)).stdout


@pytest.mark.parametrize("name", ["log.jsonl", "log.csv"])
def test_the_options_of_a_call_are_no_choices(name):
    data = write(name, [{"question": f"{i}?", "options": {"temperature": 0.7, "top_k": 40}, "answer": "Yes."} for i in range(4)])
    assert "Yes." in inspect(data).stdout
    assert evaluate("base", data)["task"] != "multiple_choice"


def test_a_quiz_is_scored_as_it_was_trained():
    data = write("quiz.csv", [{"question": f"{i}?", "A": "cat", "B": "dog", "answer": "AB"[i % 2]} for i in range(8)])
    train("run", "base", data, "dataset.column_map=prompt=question", "training.steps=1", "validation.enable=false")
    log = rhea("eval", "run", data, "eval.max_new_tokens=2").stderr
    assert "scored as training data" in log and "detected multiple choice" not in log
    assert "scored as training data" in rhea("eval", "run", data, "task.answer={{ answer }}").stderr
    other = write("mmlu.jsonl", [{"question": f"{i}?", "choices": ["hen", "ox"], "answer": i % 2} for i in range(4)])
    assert "detected multiple choice" in rhea("eval", "run", other).stderr
    Path(data).unlink()
    Path("run/adapter").rename("moved")
    new = write("new.csv", [{"question": f"{i}?", "A": "cat", "B": "dog", "answer": "AB"[i % 2]} for i in range(20, 24)])
    assert evaluate("moved", new)["task"] != "multiple_choice"


def test_a_list_of_texts_needs_its_meaning():
    data = write("lists.jsonl", [{"prompt": f"{i}?", "response": ["first", "second"][: i + 1]} for i in range(8)])
    refusal = inspect(data, check=False)
    require_error(refusal, "lists.jsonl:2: the response is a list")
    whole, alternatives = re.findall(r"dataset.column_map=[\w=\[\]]+", refusal.stderr)[:2]
    assert '["first", "second"]' in inspect(data, whole).stdout
    assert "second" not in inspect(data, alternatives).stdout


def test_a_column_whose_labelling_stops_is_ambiguous():
    rows = [{"text": f"ticket {i}", "team": f"t{i % 3}", "priority": f"p{i % 2}" if i < 60 else ""} for i in range(160)]
    table = [write("sheet.csv", rows), "dataset.inputs=text", "dataset.outputs=*"]
    require_error(inspect(*table, check=False), "dataset.empty_rows=answer")
    assert "team: t1" in inspect(*table, "dataset.empty_rows=answer").stdout


def labels_of(rows):
    train("run", "base", write("labels.csv", rows), "dataset.inputs=text", "dataset.outputs=label", "eval.enable=false")
    return read_json("run/table_schema.json")["outputs"][0].get("values")


def test_spellings_that_look_alike_are_one_label():
    spellings = ["cafe\u0301 noir", "caf\xe9\xa0noir", "caf\xe9  noir", "caf\xe9 noir", "tea"]
    assert labels_of([{"text": f"order {i}", "label": spellings[i % 5]} for i in range(50)]) == ["caf\xe9 noir", "tea"]
    assert inspect("labels.csv", "dataset.inputs=text", "dataset.outputs=label").stdout.count("caf\xe9 noir") == 40


def test_values_that_all_recur_are_labels():
    assert len(labels_of([{"text": f"photo {i}", "label": f"product{i % 31}"} for i in range(155)])) == 31


def test_a_word_for_a_missing_value_is_ambiguous():
    rows = [{"text": f"ticket {i}", "team": f"t{i % 3}" if i else "TODO"} for i in range(30)]
    table = [write("sheet.csv", rows), "dataset.inputs=text", "dataset.outputs=team"]
    refusal = inspect(*table, check=False)
    require_error(refusal, 'sheet.csv:2: the column "team" has "TODO"')
    assert "TODO" in inspect(*table, re.search(r"dataset.output_kinds=\S+", refusal.stderr)[0]).stdout


def test_an_unknown_role_is_ambiguous():
    def chats(**keys):
        return write("roles.jsonl", [{"messages": [user("Tea?"), {"role": "Ann", "content": "No."} | keys, assistant("Yes.")]}])

    require_error(inspect(chats(), check=False), 'a message has the role "Ann"')
    assert "No." in inspect(chats(weight=0)).stdout


def test_a_transcript_is_read_as_its_turns():
    transcript = {"prompt": "\n\nHuman: Hi.\n\nAssistant: Hello.\n\nHuman: Tea?\n\nAssistant:", "response": " Yes."}
    chat = {"messages": [user("Hi."), assistant("Hello.") | {"weight": 0}, user("Tea?"), assistant("Yes.")]}
    first, second = (inspect(write("a.jsonl", [record])).stdout for record in (transcript, chat))
    assert first == second and "Tea?" in first


def test_a_column_map_is_complete_also_when_its_run_resumes():
    data = write("t.csv", [{"ticket": f"ROW{i}", "fix": "restart", "system": "SAP", "context": "LEAK"} for i in range(9)])
    for steps in 2, 3:
        train("run", "base", data, "dataset.column_map=prompt=ticket,response=fix", f"training.steps={steps}")
    shown = rhea("data", "inspect", "--config", "run/config.toml").stdout
    assert "ROW" in shown and "SAP" not in shown and "LEAK" not in shown


@pytest.mark.parametrize(
    "columns", [["dataset.inputs=prompt", "dataset.outputs=chosen"], ["dataset.column_map=instruction=prompt,output=chosen"]]
)
def test_an_example_beyond_a_given_length_is_left_out_whole(columns):
    rows = [{"prompt": f"ROW{i}", "chosen": "LONG" * 99 if i == 3 else "short"} for i in range(9)]
    template = ["dataset.format=instruct"] if len(columns) == 1 else []
    result = inspect(write("rows.jsonl", rows), *columns, *template, "training.seq_len=256")
    assert "LONG" not in result.stdout and "short" in result.stdout and "1 of 9 examples are longer" in result.stderr


def test_choices_that_may_count_from_one_are_ambiguous():
    data = write("quiz.jsonl", [{"question": f"{i}?", "choices": ["cat", "dog", "hen"], "answer": 1 + i % 2} for i in range(6)])
    refusal = rhea("eval", "base", data, check=False)
    for setting, first in zip(re.findall(r"task.answer='(.*?)'", refusal.stderr), ["dog", "cat"], strict=True):
        evaluate("base", data, f"task.answer={setting}", output=first, limit=())
        assert read_lines(f"{first}/examples.jsonl")[0]["reference"] == first


def test_a_chat_that_is_written_out_is_ambiguous():
    data = write("written.jsonl", [{"text": f"### Human: {i}?### Assistant: Yes."} for i in range(8)])
    require_error(inspect(data, check=False), "dataset.format=text")
    assert "### Human" in inspect(data, "dataset.format=text").stdout


def test_chats_with_tools_get_a_template_for_them():
    data = write("tools.jsonl", [{"prompt": "Hello", "response": "Hi"}, *(tool_chat(f"{i}?", "Yes.") for i in range(8))])
    assert inspect(data).stdout == inspect(data, "dataset.chat_template=with_tools").stdout


def test_no_response_is_cut():
    rows = [
        {"prompt": f"{i}: " + "x" * (3000 if i == 1100 else 1), "response": "LONG" if i == 1100 else "-"} for i in range(1200)
    ]
    data = write("long.jsonl", rows)
    assert "LONG<|im_end|>" in inspect(data).stdout
    short = inspect(data, "training.seq_len=3024")
    assert "xxx" not in short.stdout and "1 of 1,200 examples: skipped, because its response would be cut" in short.stderr


def test_one_long_example_does_not_enlarge_the_other_steps():
    rows = [{"prompt": f"{i}: " + "x" * 50, "response": "-"} for i in range(200)]
    steps = {}
    for name, more in ("short", []), ("long", [{"prompt": "x" * 3900, "response": "-"}]):
        data = write(f"{name}.jsonl", rows + more)
        rhea("finetune", "base", data, f"job.dump_folder={name}", "validation.share=0", "dataset.epochs=1", "metrics.log_freq=1")
        steps[name] = max(line["step"] for line in read_lines(f"{name}/metrics.jsonl"))
    assert steps["short"] >= 6 and steps["long"] - steps["short"] in (1, 2)


def test_a_path_may_have_a_comma():
    data = write("faq, old.csv", [{"prompt": "Tea?", "response": "Yes."}])
    assert "Yes." in inspect(f"dataset.path={data}").stdout


def test_a_first_row_that_may_be_a_prompt_is_not_lost():
    Path("lines.csv").write_text("".join(f"Where is parcel {i} now?\n" for i in range(5)))
    command = ["predict", "base", "lines.csv", "--output", "out.jsonl", "predict.max_new_tokens=1"]
    require_error(rhea(*command, check=False), "may be a prompt or the name of the column")
    rhea(*command, "dataset.column_map=prompt=Where is parcel 0 now?")
    assert len(read_lines("out.jsonl")) == 4


@pytest.mark.parametrize("has_table", [False, True])
def test_a_predicted_workbook_can_be_sorted(has_table):
    book = openpyxl.Workbook()
    for row in [["id", "prompt"], *([i, f"question {i}"] for i in range(5))]:
        book.active.append(row)
    if has_table:
        book.active.add_table(Table(displayName="Rows", ref="A1:B6"))
        book.active["D2"].number_format = "0.0"
        book.active["A11"], book.active["B11"] = "id", "prompt"
        book.active.add_table(Table(displayName="Below", ref="A11:B12"))
    else:
        book.active.auto_filter.ref = "A1:B6"
    book.save("sheet.xlsx")
    rhea("predict", "base", "sheet.xlsx", "--output", "out.xlsx", "predict.max_new_tokens=1")
    sheet = openpyxl.load_workbook("out.xlsx").active
    if has_table:
        assert sheet.tables["Rows"].column_names == [cell.value for cell in sheet[1]]
        assert sheet.tables["Below"].ref == "A11:B12"
    assert (sheet.tables["Rows"] if has_table else sheet.auto_filter).ref == f"A1:{sheet[1][-1].column_letter}6" != "A1:B6"
    if has_table:
        book.active["D1"] = "remark"
        book.save("sheet.xlsx")
        require_error(rhea("predict", "base", "sheet.xlsx", "--output", "apart.xlsx", check=False), "Extend the table")


def evaluate(*arguments, output="scores", limit=("eval.max_new_tokens=2",)):
    rhea("eval", *arguments, f"eval.output={output}", *limit)
    return json.loads(Path(output, "results.json").read_text())


def test_what_was_trained_on_is_not_scored():
    rows = [{"prompt": f"question {i}", "response": f"reply {i}"} for i in range(60)]
    rhea("finetune", "base", write("train.jsonl", rows[:40]), "job.dump_folder=run", "training.steps=1", "validation.share=0")
    assert evaluate("run", write("test.jsonl", rows[20:]))["examples"] == 20
    assert [example["reference"] for example in read_lines("scores/examples.jsonl")] == [row["response"] for row in rows[40:]]
    results = evaluate("run", "train.jsonl")
    assert (results["examples"], results["summary"]["standing"]) == (40, "scored")


def test_another_evaluation_asks_a_hosted_model_again():
    data = write("test.jsonl", [{"prompt": prompt, "response": "new"} for prompt in ("a", "b", "empty")])
    with hosted_mock() as mock:
        for version in "old", "new":
            mock.answer = lambda _, version=version: version
            evaluate(mock.address, data, output=version)
    assert "old" not in Path("new/examples.jsonl").read_text()


def test_a_version_is_no_amount():
    data = write("versions.jsonl", [{"prompt": f"{i}", "response": f"{i}.10"} for i in range(1, 31)])
    with hosted_mock() as mock:
        mock.answer = lambda request: request["messages"][-1]["content"] + ".1"
        results = evaluate(mock.address, data)
    assert results["models"][0]["metrics"][results["primary"]]["value"] == 0


@pytest.mark.scalable
def test_chance_among_many_fields_is_no_harm():
    def reference(row):
        return {f"field{i}": f"{row}x{i}" for i in range(30)}

    def answer(request):
        model, row = request["model"], request["messages"][-1]["content"]
        chance = random.Random(model + row)
        errors = {"field0": 0.9 * model.startswith("old"), "field1": 0.5 if model == "new-harmed" else 0.1}
        return json.dumps(
            {name: "other" if chance.random() < errors.get(name, 0.1) else value for name, value in reference(row).items()}
        )

    def is_harmed(name):
        models = [mock.address.replace("teacher", f"{age}-{name}") for age in ("old", "new")]
        return any(finding["level"] == "harm" for finding in evaluate(*models, data)["summary"]["findings"])

    data = write("test.jsonl", [{"prompt": f"row{i}", "response": json.dumps(reference(f"row{i}"))} for i in range(100)])
    with hosted_mock() as mock:
        mock.answer = answer
        trials = repeats(2, 10)
        assert sum(map(is_harmed, range(trials))) <= trials // 10
        assert is_harmed("harmed")
