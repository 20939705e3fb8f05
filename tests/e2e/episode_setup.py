"""A tiny model that calls a tool and then answers, not always alike, and an environment program for any model."""

import json
import shlex
import sys

from grpo_setup import write_records
from program import rhea
from tiny_base import make_base

TEMPLATE = (
    "{% if tools %}<|im_start|>system\n{% for t in tools %}{{ t.function.name }} {% endfor %}<|im_end|>\n{% endif %}"
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content or '' }}{% for c in m.tool_calls or [] %}<tool_call>"
    '{"name": "{{ c.function.name }}", "arguments": {{ c.function.arguments | tojson }}}</tool_call>{% endfor %}<|im_end|>\n'
    "{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
)
PROMPTS = [{"prompt": [{"role": "user", "content": f"Go {i}"}], "number": i} for i in range(12)]

# Replies to each response until the third, unless it has a z. While the file `fault` exists, it holds a statement to run for each
# request.
ENVIRONMENT = """
import json, pathlib, sys, threading, time
fault = pathlib.Path(sys.argv[1])
def send(request, answer):
    sys.stdout.write(json.dumps(answer | {"request": request["request"]}) + "\\n")
    sys.stdout.flush()
for line in sys.stdin.buffer:
    request = json.loads(line)
    turn, answer = request["turn"], {}
    if request["final"] or turn == 3 or "z" in request["response"]:
        answer = {"rewards": {"size": len(request["response"]), "turns": turn}}
    elif turn > 0:
        answer = {"messages": [{"role": "user", "content": f"ok {turn}"}]}
    if fault.exists():
        exec(fault.read_text())
    if answer is not None:
        send(request, answer)
"""


def with_environment(root):
    (root / "environment.py").write_text(ENVIRONMENT)
    command = shlex.join([sys.executable, f"{root}/environment.py", f"{root}/fault"])
    return ["grpo.rewards=program", f"grpo.reward_command={command}", "grpo.max_turns=4"]


def triple(a: int) -> int:
    """Triples a number.

    Args:
        a: The number.
    """
    if a == 2:
        raise ValueError("not two")
    return 3 * a


def make_caller(root):
    """Returns the folder of the model."""
    base = make_base(root / "untrained", tied=False, dim=64)
    tokens = {"eos_token": "<|im_end|>", "pad_token": "<|endoftext|>"}
    (base / "tokenizer_config.json").write_text(json.dumps(tokens | {"chat_template": TEMPLATE, "add_bos_token": False}))
    chats = []
    for i in range(24):
        call = {"type": "function", "function": {"name": "triple", "arguments": {"a": 1 + i % 3}}}
        rounds = [
            {"role": "assistant", "content": "", "tool_calls": [call]},
            {"role": "tool", "content": ["3", "{'error': 'not two'}", "9"][i % 3]},
        ]
        messages = [
            {"role": "user", "content": f"Go {i // 3}" + "!" * (i % 2)},
            *rounds,
            {"role": "assistant", "content": "Done" + "." * (i % 4)},
        ]
        chats.append({"messages": messages, "tools": [{"type": "function", "function": {"name": "triple"}}]})
    write_records(root / "calls.jsonl", chats)
    places = [f"model.path={base}", f"dataset.path={root}/calls.jsonl", f"dataset.cache_folder={root}/cache"]
    settings = (
        "adapter.kind=none dataset.epochs=12 optimizer.lr=1e-2 training.seq_len=256 validation.enable=false result.answers=0"
    )
    rhea("finetune", *places, *settings.split(), "training.mixed_precision_param=float32", f"job.dump_folder={root}/caller")
    return root / "caller/model"
