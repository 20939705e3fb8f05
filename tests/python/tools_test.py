"""TRL's tools, environments, reward weights and async functions, and the same episodes in TRL's GRPOTrainer."""

import asyncio
import functools
import json
import pathlib
import re
import signal
import typing

import numpy as np
import pytest
import rhea_llm
import transformers
from datasets import Dataset
from episode_setup import PROMPTS, make_caller, triple, with_environment
from grpo_setup import completions, curve
from rhea_llm.reward import trl_arguments
from rhea_llm.tool_schema import tool_schema
from tiny_base import exported
from trl import GRPOConfig, GRPOTrainer
from trl.trainer import grpo_trainer

STEPS, RATE, TOKENS = 3, 0.01, 170


@pytest.fixture(scope="module")
def caller(tmp_path_factory):
    return make_caller(tmp_path_factory.mktemp("caller"))


def train(caller, folder, data=PROMPTS, **more):
    keys = {
        "adapter": {"kind": "none"},
        "dataset": {"shuffle": False, "cache_folder": folder / "cache"},
        "training": {"steps": STEPS, "seq_len": 256, "global_batch_size": 2, "mixed_precision_param": "float32"},
        "optimizer": {"name": "SGD", "lr": RATE},
        "lr_scheduler": {"warmup_steps": 0, "min_lr_factor": 1},
        "grpo": {"group_size": 4, "max_new_tokens": TOKENS, "save_completions_freq": 1},
        "validation": {"enable": False},
        "result": {"answers": 0},
    }
    return rhea_llm.grpo(caller, data, folder / "run", **keys | more)


def results_of(run):
    episodes = [episode for step in range(1, STEPS + 1) for episode in completions(run, step)]
    return {message["content"] for episode in episodes for message in episode["messages"] if message["role"] == "tool"}


class Counter:
    def reset(self, number, **_):
        self.total = number
        return "!" if number % 2 else None

    def triple(self, a: int) -> int:
        """Triples a number.

        Args:
            a: The number.
        """
        self.total += a
        return triple(a)

    def get_reward(self):
        return self.total


def dots(completions, environments, **_):
    return [
        None if each.total % 3 == 0 else chat[-1]["content"].count(".")
        for chat, each in zip(completions, environments, strict=True)
    ]


async def size(completion_ids, **_):
    await asyncio.sleep(0)
    return [len(ids) for ids in completion_ids]


class Replay(GRPOTrainer):
    """Gets Rhea's sampled tokens turn by turn, and runs the tools, the template and the rewards itself."""

    def _generate(self, prompts):
        self.open, self.starts = completions(self.run, self.state.global_step + 1), None
        return super()._generate(prompts)

    def _generate_single_turn(self, prompt_ids, *_, **__):
        if self.starts is None:
            self.starts = {id(episode): (ids, 0) for episode, ids in zip(self.open, prompt_ids, strict=True)}
        self.open = [each for each in self.open if self.starts[id(each)][1] < len(each["tokens"])]
        turns = []
        for episode, ids in zip(self.open, prompt_ids, strict=True):
            prompt, end = self.starts[id(episode)]
            mask = "".join(map(str, episode["sampled"]))
            begin, end = re.compile("1+").search(mask, end).span()
            assert ids == prompt + episode["tokens"][:begin]
            self.starts[id(episode)] = prompt, end
            turns.append(episode["tokens"][begin:end])
        return turns, None, None

    def _generate_and_score_completions(self, inputs):
        batch = super()._generate_and_score_completions(inputs)
        ours = completions(self.run, self.state.global_step + 1)
        for mask, episode in zip((batch["completion_mask"] * batch["tool_mask"]).tolist(), ours, strict=True):
            assert mask == episode["sampled"] + [0] * (len(mask) - len(episode["sampled"]))
        assert np.allclose(batch["advantages"], [episode["advantage"] for episode in ours], atol=1e-5)
        return batch


def parse_calls(tokenizer, ids, **_):
    text = tokenizer.decode(ids).removesuffix("<|im_end|>").strip()
    try:
        calls = [json.loads(call) for call in re.findall("<tool_call>(.*?)</tool_call>", text, re.DOTALL)]
        calls = [{"type": "function", "function": {"name": call["name"], "arguments": call["arguments"]}} for call in calls]
    except (ValueError, KeyError):
        calls = []
    return {"role": "assistant", "content": "", "tool_calls": calls} if calls else {"role": "assistant", "content": text}


def test_masks_advantages_and_gradients_agree_with_trl(caller, tmp_path, monkeypatch):
    called = {"reward_weights": [0.5, 0.01], "environment_factory": Counter}
    with pytest.warns(UserWarning, match="the tool triple raised"):
        run = train(caller, tmp_path, reward=[dots, size], **called).folder
    assert results_of(run) >= {"3", "{'error': 'not two'}"}
    monkeypatch.setenv("TRL_EXPERIMENTAL_SILENCE", "1")
    monkeypatch.setattr(grpo_trainer, "parse_response", parse_calls)  # TRL has parsers only for published templates
    monkeypatch.setattr(grpo_trainer, "add_response_schema", lambda tokenizer: tokenizer)
    tokenizer = transformers.AutoTokenizer.from_pretrained(caller)
    tokenizer.response_template = {"fields": {}}
    model = transformers.AutoModelForCausalLM.from_pretrained(caller)
    arguments = GRPOConfig(
        output_dir=tmp_path / "trl", use_cpu=True, bf16=False, max_steps=STEPS, per_device_train_batch_size=8, num_generations=4,
        max_completion_length=TOKENS, shuffle_dataset=False, learning_rate=RATE, optim="sgd", lr_scheduler_type="constant",
        logging_steps=1, save_strategy="no", report_to=[], gradient_checkpointing=False, reward_weights=called["reward_weights"],
    )  # fmt: skip
    trainer = Replay(
        model, [dots, size], arguments, Dataset.from_list(PROMPTS), processing_class=tokenizer, environment_factory=Counter
    )
    trainer.run = run
    trainer.train()
    names = {"loss": "loss", "grad_norm": "grad_norm", "train_reward": "reward", "train_reward_Counter": "rewards/Counter/mean"}
    for ours, theirs in names.items():
        assert np.allclose(curve(run, ours), [line[theirs] for line in trainer.state.log_history[:STEPS]], 1e-4, 1e-6), ours
    assert min(curve(run, "grad_norm")) > 0
    for name, weight in exported(tmp_path, run).items():
        assert np.allclose(weight, model.state_dict()[name].numpy(), atol=1e-5), name


def length(completions, **_):
    return [len(chat[-1]["content"]) for chat in completions]


def test_a_plain_tool_may_use_signals(caller, tmp_path):
    def triple(a: int) -> str:
        """Needs the main thread."""
        signal.signal(signal.SIGALRM, signal.getsignal(signal.SIGALRM))
        return "9"

    run = train(caller, tmp_path, reward=length, tools=[triple], validation={"share": 0.3})
    assert "9" in results_of(run.folder) and not any("thread" in text for text in results_of(run.folder))
    scores = rhea_llm.evaluate(run, output=tmp_path / "scores", reward=length, tools=[triple]).scores
    assert [each["reward"] for each in scores.values()] == [each["reward"] for each in run.scores.values()]
    for without_tools in run.resume, functools.partial(rhea_llm.evaluate, run, output=tmp_path / "none"):
        with pytest.raises(rhea_llm.ConfigError, match="tools="):
            without_tools(reward=length)
    with pytest.warns(UserWarning, match="other reward"):
        rhea_llm.evaluate(run, output=tmp_path / "weighted", reward=length, reward_weights=[2], tools=[triple])


def test_evaluate_plays_the_episodes_of_a_program_with_its_own_functions(caller, tmp_path):
    def seven(completions):
        return [7] * len(completions)

    program = dict(setting.removeprefix("grpo.").split("=", 1) for setting in with_environment(tmp_path))
    run = train(caller, tmp_path, grpo=program | {"max_turns": 2, "max_new_tokens": 4}, validation={"share": 0.3})
    scores = rhea_llm.evaluate(run, output=tmp_path / "scores", reward=seven, tools=[triple]).scores
    assert [each["reward"] for each in scores.values()] == [7, 7]
    for model, tools in (run, None), (caller, [triple]):
        with pytest.raises(rhea_llm.ConfigError, match="tools="):
            rhea_llm.evaluate(model, output=tmp_path / "none", reward=seven, tools=tools)


def test_async_tools_run_together(caller, tmp_path):
    running = []

    async def triple(a: int) -> str:
        """Returns only when another call has begun."""
        running.append(a)
        async with asyncio.timeout(60):
            while len(running) < 2:
                await asyncio.sleep(0.01)
        return "9"

    run = train(caller, tmp_path, reward=length, tools=[triple])
    assert "9" in results_of(run.folder) and "{'error': ''}" not in results_of(run.folder)


def test_an_environment_may_write_the_prompts(caller, tmp_path):
    class Writer(Counter):
        def reset(self):
            self.total = 0
            return "Go 1"

    run = train(caller, tmp_path, None, environment_factory=Writer)
    assert {episode["prompt"] for episode in completions(run.folder, 1)} == {"Go 1"}


def test_each_record_may_choose_its_environment(caller, tmp_path):
    class Idle:
        def reset(self, **_):
            return None

    data = [record | {"environment": ["idle", "count"][record["number"] % 2]} for record in PROMPTS]
    run = train(caller, tmp_path, data, environment_factory={"idle": Idle, "count": Counter})
    assert [episode["reward"] is None for episode in completions(run.folder, 1)] == [True] * 4 + [False] * 4


def test_a_single_completion_has_its_calls_and_their_text(caller, tmp_path):
    seen = []
    tools = [{"type": "function", "function": {"name": "triple"}}]
    train(
        caller, tmp_path, [x | {"tools": tools} for x in PROMPTS], reward=lambda completions: seen.extend(completions) or [0] * 8
    )
    calls = [chat[0] for chat in seen if "tool_calls" in chat[0]]
    assert calls and all("<tool_call>" in message["content"] for message in calls)


def test_a_schema_is_that_of_transformers():
    def find(name: str, most: int | None = None, kind: typing.Literal["a", "b"] = "a", ids: list[int | str] = ()) -> list[str]:
        """Finds things.

        It may take long.

        Args:
            name: The name, which
                has two lines (choices: ["x", "y"])
            most: How many.
            kind: Their kind.
            ids: Their ids.

        Returns:
            What was found.
        """

    assert tool_schema(find) == transformers.utils.get_json_schema(find)
    assert tool_schema(Counter().triple) == transformers.utils.get_json_schema(Counter().triple)


def test_a_description_may_have_a_line_with_a_colon() -> None:
    def weather(day: str, unit: str) -> str:
        """Gives the forecast.

        Args:
            day: The day.
                Format: YYYY-MM-DD
                unit: days
            unit (str):
                Celsius.
        """

    assert tool_schema(weather) == transformers.utils.get_json_schema(weather)


def test_records_may_only_choose_their_environment(caller: pathlib.Path, tmp_path: pathlib.Path) -> None:
    class Asker(Counter):
        def reset(self, seed: int) -> str:
            self.total = 0
            return f"Triple {seed}."

    def logging_reward(completions: list[object], log_metric: typing.Callable[[str, float], None]) -> list[float]:
        log_metric("parsed", 0.25)
        return [0] * len(completions)

    records = ({"environment": "ask", "seed": 7} for _ in range(8))
    run = train(caller, tmp_path, records, reward=logging_reward, environment_factory={"ask": Asker}).folder
    assert {episode["prompt_messages"][-1]["content"] for episode in completions(run, 1)} == {"Triple 7."}
    assert curve(run, "train_reward_parsed") == [0.25] * STEPS
    assert curve(run, "train_reward") == curve(run, "train_reward_Asker")


def test_a_reward_of_one_or_none_is_rejected_with_advice(caller: pathlib.Path, tmp_path: pathlib.Path) -> None:
    def attempt(wrong: float | None) -> rhea_llm.Run:
        def reward(completions: list[object]) -> list[float | None]:
            return [1 if i % 2 else wrong for i in range(len(completions))]

        brief = {"training": {"steps": 11, "seq_len": 256, "global_batch_size": 1}, "grpo": {"max_new_tokens": 2}}
        return train(caller, tmp_path, reward=reward, **brief)

    with pytest.raises(rhea_llm.ConfigError, match="None in Python.*return 0"):
        attempt(None)
    assert max(curve(attempt(0).folder, "train_no_signal")) == 0


def test_a_function_gets_the_answer_of_gpt_oss_without_its_headers():
    message = {"role": "assistant", "content": "Hi.", "reasoning_content": "Greet."}
    request = {"completion": "<|channel|>final<|message|>Hi.", "messages": [message], "prompt": "Hello", "tokens": []}
    requests = [request | {"columns": columns} for columns in ({}, {"prompt": [{"role": "user", "content": "Hello"}]})]
    assert trl_arguments(requests)["completions"] == ["Hi.", [message]]
