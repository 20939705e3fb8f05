"""A text as the data of predict(), and tool calls from chat()."""

import json
import pathlib
import pickle

import pandas
import pytest
import rhea_llm
from episode_setup import make_caller, triple
from rhea_llm.prediction import may_be_file_name, reject_single_row
from tiny_base import make_base


@pytest.fixture(autouse=True)
def workspace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    pathlib.Path("new tickets.txt").write_text("One\nTwo\n")


@pytest.mark.parametrize("text", ["a text", "Where is my tent?", "Is 1/2 of 3.5 much?", "Fix it:\nsrc/main.py", "Why " * 99])
def test_a_sentence_is_a_prompt(text):
    assert not may_be_file_name(text)


@pytest.mark.parametrize("text", ["tickets", "tickets ", "old rows.cvs", "my data/rows", "new tickets", "New tikets", "new *"])
def test_a_mistyped_name_is_no_prompt(text):
    assert may_be_file_name(text)


def test_a_text_gets_one_response():
    base = make_base("base")
    assert [rhea_llm.predict(base, "a text", max_new_tokens=3)] == rhea_llm.predict(base, ["a text"], max_new_tokens=3)
    assert len(rhea_llm.predict(base, {"prompt": ["a", "b", "c"]}, max_new_tokens=1)) == 3
    assert len(rhea_llm.predict(base, "new tickets.txt", max_new_tokens=1)) == 2
    assert len(rhea_llm.predict(base, [pathlib.Path("new tickets.txt")], max_new_tokens=1)) == 2
    assert len(rhea_llm.predict(base, [pathlib.Path("new tickets.txt"), "a", "b"], max_new_tokens=1)) == 3
    with pytest.raises(rhea_llm.ConfigError, match=r"no such file.*put it into a list: \['new tikets.txt'\]"):
        rhea_llm.predict(base, "new tikets.txt")


def test_a_row_is_no_column_of_prompts():
    frame = pandas.DataFrame({"text": ["a"], "label": ["b"]})
    reject_single_row(frame["text"], ["text"])
    with pytest.raises(TypeError, match="one row"):
        reject_single_row(frame.iloc[0], ["text"])


def test_a_tool_loop(tmp_path):
    brief = {"training": {"steps": 1, "seq_len": 256}, "optimizer": {"lr": 1e-9}, "validation": {"enable": False}}
    chats = [{"prompt": f"Go {i}", "response": "Fine."} for i in range(8)]
    run = rhea_llm.finetune(make_caller(tmp_path), chats, "run", adapter={"replay": 0}, result={"answers": 0}, **brief)
    messages = [{"role": "user", "content": "Go 3"}]
    reply = run.chat(messages, tools=[triple], max_new_tokens=100)
    (call,) = reply.tool_calls
    assert call["name"] == "triple" and call["arguments"].keys() == {"a"} and json.loads(reply) == [call]
    answer = run.chat([*messages, reply.message, {"role": "tool", "content": "3"}], tools=[triple], max_new_tokens=100)
    assert answer and answer.message == {"role": "assistant", "content": answer}


def test_a_reply_has_calls_only_with_tools():
    calls = [{"name": "f", "arguments": {}}]
    assert rhea_llm.Reply(json.dumps(calls)).tool_calls == []
    reply = rhea_llm.Reply(json.dumps([{"role": "assistant", "content": "Wait.", "tool_calls": calls}]), has_tools=True)
    copy = pickle.loads(pickle.dumps(reply))
    assert (copy, copy.content, copy.tool_calls) == (reply, "Wait.", calls)
