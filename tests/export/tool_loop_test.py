"""A tiny model learns a tool in each family's format. OpenAI's client runs the loop, and evaluation scores the call."""

import json

import pytest
import stand_ins
from common import rhea
from openai import OpenAI
from server import serve

PARAMETERS = {"type": "object", "properties": {"city": {"type": "string", "description": "Where"}}}
TOOLS = [{"type": "function", "function": {"name": "rain", "description": "Rain", "parameters": PARAMETERS}}]
QUESTION = {"role": "user", "content": "Oslo?"}
CALL = {"id": "a" * 9, "type": "function", "function": {"name": "rain", "arguments": '{"city": "Oslo"}'}}
CHAT = [
    QUESTION,
    {"role": "assistant", "content": "", "tool_calls": [CALL]},
    {"role": "tool", "tool_call_id": CALL["id"], "content": "wet"},
    {"role": "assistant", "content": "Yes."},
]
STEPS = ["adapter.kind=none", "optimizer.lr=0.01", "training.steps=100", "dataset.epochs=0", "training.local_batch_size=2"]


@pytest.mark.parametrize("name", ["gemma4_v10", "glm4_7", "deepseekv4_1_flash", "gptoss", "inkling"])
def test_tool_loop(tmp_path, name):
    stand_ins.write_stand_in(stand_ins.published(name), tmp_path / "base")
    (tmp_path / "chats.jsonl").write_text(json.dumps({"messages": CHAT, "tools": TOOLS}) + "\n")
    data = ["dataset.path=chats.jsonl", "dataset.cache_folder=cache"]
    quiet = ["validation.enable=false", "result.answers=0", "metrics.final_plot=false", "training.seq_len=2040"]
    rhea("finetune", "model.path=base", *data, *STEPS, *quiet, "job.dump_folder=run", cwd=tmp_path)

    with serve(tmp_path / "run", "serve.with_base=false") as server:
        client = OpenAI(base_url=f"{server.url}/v1", api_key="unused")
        options = {"model": client.models.list().data[0].id, "tools": TOOLS, "temperature": 0, "max_tokens": 200}
        first = client.chat.completions.create(messages=[QUESTION], **options).choices[0]
        assert first.finish_reason == "tool_calls", first
        (call,) = first.message.tool_calls
        assert (call.function.name, json.loads(call.function.arguments)) == ("rain", {"city": "Oslo"})
        result = {"role": "tool", "tool_call_id": call.id, "content": "wet"}
        chunks = client.chat.completions.create(messages=[QUESTION, first.message, result], stream=True, **options)
        assert "".join(chunk.choices[0].delta.content or "" for chunk in chunks) == "Yes."

    rhea("eval", "run", *data, "eval.output=scores", "eval.max_new_tokens=200", cwd=tmp_path)
    metrics = json.loads((tmp_path / "scores/results.json").read_text())["models"][-1]["metrics"]
    assert metrics["tool_call_match"]["value"] == 1
