"""The calls that this release's docs/python.md adds to 51d3e38b's. The working directory has the model base/."""

import pathlib

import rhea_llm

SHORT = {"training": {"steps": 2, "seq_len": 192}, "result": {"answers": 0}}
TEMPLATE = (
    "{% for t in tools or [] %}{{ t.function.name }} {% endfor %}"
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content or '' }}{% for c in m.tool_calls or [] %}<tool_call>"
    '{"name": "{{ c.function.name }}", "arguments": {{ c.function.arguments | tojson }}}</tool_call>{% endfor %}<|im_end|>\n'
    "{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
)


def triple(a: int) -> int:
    """Triples a number."""
    return 3 * a


class Shop:
    def reset(self, **columns):
        return " Be brief."

    def stock(self, item: str) -> int:
        """Counts an item."""
        return 4

    def get_reward(self):
        return 1.0


async def length(completions, **others):
    return [len(messages[-1]["content"]) for messages in completions]


def if_even(completions, number, **others):
    return [None if each % 2 else 1.0 for each in number]


rows = [{"request": f"Go to {i}", "intent": "ab"[i % 2], "place": str(i)} for i in range(40)]
columns = {"inputs": ["request"], "outputs": ["intent", "place"]}
run = rhea_llm.finetune("base", rows, "outputs/lines", **columns, dataset={"response_form": "lines", "epochs": 2}, **SHORT)
assert rhea_llm.Run(run.folder).scores == run.scores
assert len(rhea_llm.predict("base", ["Hi"], max_new_tokens=2)) == 1

pathlib.Path("base/chat_template.jinja").write_text(TEMPLATE)
prompts = [{"prompt": [{"role": "user", "content": f"Go {i}"}], "number": i} for i in range(24)]
episodes = SHORT | {"grpo": {"max_turns": 2, "max_new_tokens": 4}}
functions = {"reward": [length, if_even], "reward_weights": [1, 0.5], "tools": [triple]}
run = rhea_llm.grpo("base", prompts, "outputs/tools", **functions, **episodes)
assert run.resume(**functions, training={"steps": 3}).metrics[-1]["step"] == 3
assert rhea_llm.grpo("base", prompts, "outputs/shop", environment_factory=Shop, **episodes).metrics[-1]["step"] == 2
