"""rhea predict with an OpenAI-compatible address: against a mock on loopback that fails in each way, and against rhea serve."""

import collections
import contextlib
import http.server
import json
import os
import subprocess
import threading

import pytest
import rhea_llm
from grpo_setup import write_records
from program import BIN, rhea, wait_until
from server import serve
from tiny_base import make_base, read_lines, require_error

KEY = "sk-test-0123456789"


def completion(content, finish="stop", **more):
    choice = {"message": {"role": "assistant", "content": content} | more, "finish_reason": finish}
    return {"choices": [choice], "usage": {"prompt_tokens": 3, "completion_tokens": 2}}


class Handler(http.server.BaseHTTPRequestHandler):
    """The prompt names the failure."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        mock, prompt = self.server, request["messages"][-1]["content"]
        mock.requests.append((self.path, self.headers["Authorization"], request))
        mock.asked[prompt] += 1
        if prompt == "stall" or (prompt.startswith("late") and not mock.released.is_set()):
            mock.released.wait(60)
        elif prompt in ("429", "500") and mock.asked[prompt] < 3:
            self.reply(int(prompt), {}, **{"Retry-After": "1" if prompt == "429" else "0"})
        elif prompt in ("400", "401"):
            self.reply(int(prompt), {"error": {"message": f"no good: {KEY}"}})
        elif prompt == "redirect":
            self.reply(307, {}, Location=f"http://127.0.0.1:{mock.server_port}/elsewhere")
        else:
            unusual = {
                "refuse": completion(None, refusal="No."),
                "empty": completion(""),
                "long": completion("So", "length"),
                "odd": [],
            }
            self.reply(200, unusual.get(prompt, completion(f"<think>Hm.</think> Re: {prompt}")))

    def reply(self, status, body, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(data)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


@pytest.fixture
def mock(tmp_path):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server, contextlib.chdir(tmp_path):
        server.requests, server.asked, server.released = [], collections.Counter(), threading.Event()
        server.address = f"http://127.0.0.1:{server.server_port}/v1#teacher"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.released.set()
        server.shutdown()


def command(mock, prompts, *settings):
    if not os.path.exists("in.jsonl"):
        write_records("in.jsonl", [{"prompt": prompt} for prompt in prompts])
    return ["predict", mock.address, "dataset.path=in.jsonl", "--output", "out.jsonl", *settings]


def test_every_row_is_answered_once_or_marked(mock, tmp_path):
    notes = {"fine": None, "429": None, "500": None, "400": "no good", "redirect": "redirect", "refuse": "refused: No."}
    notes |= {"empty": "empty", "long": "cut off", "odd": "no chat completion", "stall": "silent"}
    said = rhea(*command(mock, notes, "predict.timeout_seconds=2"), env={"RHEA_API_KEY": KEY}).stderr
    for row, (prompt, note) in zip(read_lines(tmp_path / "out.jsonl"), notes.items(), strict=True):
        assert note in row["prediction_note"] if note else (row["response"], row["prediction_note"]) == (f"Re: {prompt}", None)
    assert mock.asked == dict.fromkeys(notes, 1) | {"429": 3, "500": 3, "stall": 2}
    assert {(path, key, body["model"]) for path, key, body in mock.requests} == {
        ("/v1/chat/completions", f"Bearer {KEY}", "teacher")
    }
    assert KEY not in said + (tmp_path / "out.jsonl").read_text() and "18 prompt tokens and 12 completion tokens" in said
    trained = rhea(
        "data", "inspect", f"model.path={make_base('base')}", "dataset.path=out.jsonl", "validation.enable=false", "--rows", "9"
    )
    assert trained.stdout.count("Re: ") == 3 and "So<" not in trained.stdout


def test_a_killed_command_never_asks_again_for_an_answer(mock, tmp_path):
    prompts = [f"late {i}" if i in (13, 14) else f"row {i}" for i in range(20)]
    arguments = command(mock, prompts, "predict.batch_size=2")
    with subprocess.Popen(
        [BIN / "rhea", *arguments], stderr=subprocess.DEVNULL, env=os.environ | {"RHEA_API_KEY": KEY}
    ) as process:
        wait_until(lambda: mock.asked["late 13"] and mock.asked["late 14"])
        process.kill()
    assert not any(KEY.encode() in path.read_bytes() for path in (tmp_path / "out.jsonl.unfinished").iterdir())
    mock.released.set()
    rhea(*arguments)
    assert [row["response"] for row in read_lines(tmp_path / "out.jsonl")] == [f"Re: {prompt}" for prompt in prompts]
    assert mock.asked == dict.fromkeys(prompts, 1) | {"late 13": 2, "late 14": 2}


def test_a_wrong_key_stops_the_command_and_only_its_own_key_is_sent(mock):
    result = rhea(*command(mock, ["401"]), env={"OPENAI_API_KEY": "sk-of-another-service"}, check=False)
    require_error(result, "RHEA_API_KEY")
    assert [key for _, key, _ in mock.requests] == [None]


def test_a_new_answer_replaces_that_of_a_chat(mock):
    write_records("in.jsonl", [{"messages": [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Old"}]}])
    rhea(*command(mock, []))
    data = ["dataset.path=out.jsonl", "dataset.column_map=response=response", "validation.enable=false"]
    shown = rhea("data", "inspect", f"model.path={make_base('base')}", *data).stdout
    assert "Re: Hi" in shown and "Old" not in shown


def test_a_served_model_answers_as_the_local_one(tmp_path):
    base, prompts = make_base(tmp_path / "base"), ["Tea?", "Coffee?"]
    with serve(base) as server:
        hosted = rhea_llm.predict(f"{server.url}/v1", prompts, max_new_tokens=6)
    assert hosted == [text.strip() for text in rhea_llm.predict(base, prompts, max_new_tokens=6)]
