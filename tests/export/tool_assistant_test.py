"""The manual's assistant learns a tool and keeps its general answers. OpenAI's client runs the tool loop in each server."""

import json

import common
import pytest
import stand_ins
from common import rhea
from openai import OpenAI
from server import serve

pytestmark = [pytest.mark.long, pytest.mark.network]

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
CHATS = common.ROOT / "examples/orders.jsonl"
TOOLS = json.loads(CHATS.read_text().splitlines()[0])["tools"]


def converse(url):
    """Returns the call for an order, the answer after its result, and the answer to a general question."""
    client = OpenAI(base_url=f"{url}/v1", api_key="unused")
    model = client.models.list().data[0].id

    def reply_to(messages):
        options = {"model": model, "tools": TOOLS, "temperature": 0, "max_tokens": 60}
        return client.chat.completions.create(messages=messages, **options).choices[0].message

    messages = [{"role": "user", "content": "Could you tell me what happened to order 4711?"}]
    message = reply_to(messages)
    (call,) = message.tool_calls
    result = {"role": "tool", "tool_call_id": call.id, "content": json.dumps({"status": "delayed", "arrives": "Friday"})}
    answer = reply_to([*messages, message, result]).content
    general = reply_to([{"role": "user", "content": "What is the capital of Italy?"}]).content
    return (call.function.name, json.loads(call.function.arguments)), answer, general


def test_it_learns_the_tool_and_stays_an_assistant(tmp_path, ollama):
    run, gguf = tmp_path / "run", tmp_path / "run.gguf"
    settings = [f"dataset.path={CHATS}", "dataset.chat_template=with_tools", f"job.dump_folder={run}"]
    said = rhea("finetune", f"model.path={MODEL}", *settings, cwd=tmp_path, check=False, timeout=1800)
    if "cannot be reached" in said.stderr:
        pytest.skip(said.stderr)
    assert said.returncode == 0 and "Replay is on" in said.stderr, said.stderr
    assert json.loads((run / "eval/results.json").read_text())["summary"]["standing"] == "better", said.stdout

    rhea("export", run, gguf, cwd=tmp_path, timeout=600)
    with serve(run, "serve.with_base=false") as server:
        in_rhea = converse(server.url)
    ollama.create("assistant", gguf.with_suffix(".Modelfile"))
    for call, answer, general in in_rhea, stand_ins.ask_llama_cpp(gguf, converse), converse(ollama.url):
        assert call == ("order_status", {"order": 4711})
        assert all(word in answer for word in ("4711", "delayed", "Friday")), answer
        assert "Rome" in general
