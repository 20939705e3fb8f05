"""What a run leaves out of its training and its scores, and that it counts all of it."""

import pathlib

import pytest
import tiny_base
from grpo_setup import write_records
from program import rhea
from ticket_runs import read_json, train
from tiny_base import read_lines, require_error, warnings_of

BRIEF = "eval.max_new_tokens=1"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tiny_base.make_base("base")


def windows(chat):
    """Returns the requests of an application that sends its last three exchanges. Every chat says thanks in the middle."""
    messages = []
    for turn in range(6):
        prompt, response = ("Thanks", "Welcome") if turn == 2 else (f"{chat}.{turn}?", f"K{chat}x{turn}")
        messages += [{"role": "user", "content": prompt}, {"role": "assistant", "content": response}]
    return [messages[:end][-6:] for end in range(2, 13, 2)]


def write_log(name, chats, recipe="finetune"):
    records = [{"messages": chat} for chat in chats]
    if recipe == "dpo":
        records = [{"chosen": chat, "rejected": [*chat[:-1], {"role": "assistant", "content": "No"}]} for chat in chats]
    write_records(pathlib.Path(name), records)
    return name


def scored(results):
    return [example["reference"] for example in read_lines(f"{results}/examples.jsonl")]


@pytest.mark.parametrize("recipe", ["finetune", "dpo"])
def test_a_conversation_is_held_out_as_a_whole(recipe):
    log = write_log("log.jsonl", [window for chat in range(10) for window in windows(chat)], recipe)
    train("run", "base", log, BRIEF, "validation.share=0.2", recipe=recipe)
    chats = {response[1] for response in scored("run/eval") if response != "Welcome"}
    assert len(chats) == 2 and len(scored("run/eval")) == 12


def test_one_conversation_cannot_validate_itself():
    log = write_log("log.jsonl", windows(0)[1:])
    require_error(train("run", "base", log, BRIEF, check=False), "none can be scored")


def test_the_validation_loss_leaves_out_trained_turns():
    def validate(name, chat):
        log = train(name, "base", "log.jsonl", BRIEF, f"validation.path={write_log(f'{name}.jsonl', [chat])}")
        return log, [line["validation_loss"] for line in read_lines(f"{name}/metrics.jsonl") if "validation_loss" in line]

    first, both = windows(0)[:2]
    write_log("log.jsonl", [first])
    log, losses = validate("shared", both)
    assert warnings_of(log, "1 of 1 validation examples have earlier exchanges")
    assert losses and losses == validate("masked", [both[0], both[1] | {"weight": 0}, *both[2:]])[1]


def test_each_line_end_separates_prompts():
    pathlib.Path("in.txt").write_bytes(b"a\rb\r\nc\nd")
    rhea("predict", "./base", "dataset.path=in.txt", "--output", "out.jsonl", "predict.max_new_tokens=1")
    assert [row["prompt"] for row in read_lines("out.jsonl")] == [*"abcd"]


def test_a_trained_exchange_of_a_validation_file_is_not_scored():
    test = write_log("test.jsonl", windows(0)[:3] + windows(1)[:3])
    log = train("run", "base", write_log("log.jsonl", windows(0)[3:]), BRIEF, f"validation.path={test}")
    assert warnings_of(log, "2 of 6 validation examples end in an exchange")
    assert scored("run/eval") == ["K0x0", "K1x0", "K1x1", "Welcome"]
    assert warnings_of(rhea("eval", "run", "eval.output=again", BRIEF), "2 of 6 validation examples are not scored")
    assert scored("again") == scored("run/eval")
    assert warnings_of(rhea("eval", "run", f"dataset.path={test}", BRIEF), "trained on 2 of these 6")


@pytest.mark.parametrize("first", ["train", ""])
def test_unmarked_rows_train_and_other_splits_are_counted(first):
    splits = [first] * 20 + [""] * 20 + ["test"] * 3 + ["trian"] * 2
    rows = [f"mail {i},{'abc'[i // 20]},{split}\n" for i, split in enumerate(splits)]
    pathlib.Path("t.csv").write_text("text,team,split\n" + "".join(rows))
    log = train("run", "base", "t.csv", "dataset.inputs=text", "dataset.outputs=team", "validation.enable=false")
    assert read_json("run/table_schema.json")["outputs"][0]["values"] == ["a", "b"]
    assert '3 rows are not trained on, because their split is "test"' in log.stderr
    assert warnings_of(log, '2 rows are not trained on, because their split is "trian"')


def test_pairs_end_a_guess_that_forbids_their_answer():
    rows = [f"to C{i},C{i}" for i in range(20)]
    pathlib.Path("t.csv").write_text("\n".join(["text,city", *rows]))
    pathlib.Path("pairs.csv").write_text("\n".join(["prompt,chosen,rejected", *(row + ",to" for row in rows), "hi,none,hi"]))
    train("run", "base", "t.csv", "dataset.inputs=text", "dataset.outputs=city", "validation.enable=false")
    log = train("next", "run", "pairs.csv", "validation.enable=false", recipe="dpo")
    assert "would forbid 1 of 21 training answers" in log.stderr
    assert "copied" not in read_json("next/run_spec.json")["data"]["table"]


def test_a_trained_prompt_is_left_out_whatever_its_answer():
    pathlib.Path("t.csv").write_text("prompt,response\na,yes\nb,yes\n")
    pathlib.Path("v.csv").write_text("prompt,response\na,yes\nb,no\nc,new\n")
    train("run", "base", "t.csv", BRIEF, "validation.path=v.csv")
    assert scored("run/eval") == ["new"]
    rhea("eval", "run", "v.csv", BRIEF, "dataset.cache_folder=cache", "eval.output=scores")
    assert scored("scores") == ["new"]


def test_a_row_may_combine_labels_as_no_scored_row_does():
    def write_rows(name, numbers, priority):
        rows = "".join(f"text {i},{'ab'[i % 2]},{priority(i)}\n" for i in numbers)
        pathlib.Path(name).write_text("text,team,priority\n" + rows)
        return name

    trained = write_rows("t.csv", range(40), lambda i: "xy"[i % 2])
    other = write_rows("v.csv", range(100, 140), lambda i: "yx"[i % 2])
    train("run", "base", trained, "dataset.inputs=text", "dataset.outputs=*", "validation.enable=false")
    rhea("eval", "run", other, "dataset.cache_folder=cache", "eval.output=scores")
    assert read_json("scores/results.json")["models"][-1]["metrics"]["valid_label"]["value"] == 1


def test_one_question_about_many_documents_is_no_leak():
    exchange = [{"role": "user", "content": "Spam?"}, {"role": "assistant", "content": "yes"}]
    log = write_log("log.jsonl", [[{"role": "user", "content": f"Mail {i}"}, *exchange] for i in range(40)])
    train("run", "base", log, BRIEF)
    assert len(scored("run/eval")) == 4


def test_pairs_with_new_numbers_keep_the_table_and_its_room_for_answers():
    pathlib.Path("t.csv").write_text("text,count\n" + "".join(f"x{i}y,{10 + i % 30}\n" for i in range(330)))
    pathlib.Path("pairs.csv").write_text("prompt,chosen,rejected\n" + "".join(f"z{i}y,{25 + i},3\n" for i in range(30)))
    train("run", "base", "t.csv", "dataset.inputs=text", "dataset.outputs=count", "validation.enable=false")
    assert "keeps its table" in train("next", "run", "pairs.csv", "validation.enable=false", recipe="dpo").stderr
    train("last", "next", "t.csv", "validation.enable=false")
    limits = [read_json(f"{run}/run_spec.json")["data"].get("longest_response", 0) for run in ("run", "last")]
    assert limits[0] > 0 and limits[1] == 0  # its own rows do not tell how long the pairs' answers were
