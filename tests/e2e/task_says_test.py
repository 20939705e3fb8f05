"""An evaluation scores the task that its file holds, and a hosted model by the replies that it gave."""

import contextlib

import pytest
from hosted_mock import hosted_mock
from program import rhea
from record_files import run, scores, write
from ticket_runs import read_json
from tiny_base import read_lines, require_error


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        yield


def references(*settings):
    return [example["reference"] for example in scores(".", *settings)]


@pytest.mark.parametrize(("first", "second", "reading"), [("1", "0", "indices"), ("B", "A", "letters")])
def test_answers_with_two_readings_stop_the_command(first, second, reading):
    data = write(".", "quiz.csv", f"question,A,B,answer\nOne?,{first},{second},{first}\nTwo?,{first},{second},{second}\n")
    require_error(run(".", "eval", data, check=False), f"could be {reading}")
    assert references(data, "task.answer={{ answer | string }}") == [first, second]


def test_small_sums_are_the_texts_of_choices():
    data = write(".", "sums.csv", "question,A,B,C,answer\n1+1?,2,3,4,2\n3-2?,1,5,0,1\n")
    assert "could be" not in run(".", "eval", data).stderr
    assert [example["reference"] for example in read_lines("scores/examples.jsonl")] == ["2", "1"]


def test_short_tool_calls_are_no_labels():
    replies = ['<tool_call>{"name": "on", "arguments": {}}</tool_call>', "Done.", "No."]
    data = write(".", "calls.jsonl", [{"prompt": f"Lamp {i}?", "response": replies[i % 3]} for i in range(9)])
    run(".", "eval", data, "eval.max_new_tokens=2")
    assert read_json("scores/results.json")["task"] == "generation"


def test_an_outage_gives_no_score_until_the_command_is_resumed():
    data = write(".", "test.jsonl", [{"prompt": f"q{i}", "response": f"Re: q{i}"} for i in range(3)])
    with hosted_mock() as mock:
        command = ["eval", mock.address, data, "eval.output=scores", "eval.batch_size=1", "dataset.cache_folder=cache"]
        working = mock.answer
        overloaded = (429, {}, ("Retry-After", "3600"))
        mock.answer = lambda request: overloaded if request["messages"][-1]["content"] == "q2" else working(request)
        require_error(rhea(*command, check=False), "1 of 3 requests")
        mock.answer = working
        rhea(*command)
        assert mock.asked["q0"] == 1 and read_json("scores/results.json")["models"][0]["metrics"]["exact_match"]["value"] == 1
        rhea(*command)
        assert mock.asked["q0"] == 2


def test_a_hosted_reply_may_mention_the_end_of_a_thought():
    mentions = ["It ends with </think>.", "Write `</think>` last.", "Use <think></think> tags."]
    thoughts = ["Hm.\n</think>\n\nYes.", "Hm.</think>Yes.", "<think>Hm. </think> Yes."]
    data = write(".", "in.jsonl", [{"prompt": str(i)} for i in range(6)])
    with hosted_mock() as mock:
        mock.answer = lambda request: (mentions + thoughts)[int(request["messages"][-1]["content"])]
        rhea("predict", mock.address, data, "--output", "out.jsonl")
    assert [row["response"] for row in read_lines("out.jsonl")] == mentions + ["Yes."] * 3
