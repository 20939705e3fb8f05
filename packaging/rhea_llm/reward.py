"""Calls reward functions as TRL's GRPOTrainer does."""

import dataclasses
import functools
import inspect
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, TypeAlias

from rhea_llm.event_loop import LOOP

# As in TRL: f(prompts, completions, completion_ids, **columns) returns a number or None per completion. It may be async.
Reward: TypeAlias = Callable[..., Any]
Rewards: TypeAlias = Reward | Sequence[Reward]
Tools: TypeAlias = Sequence[Callable[..., Any]]
EnvironmentFactory: TypeAlias = Callable[[], Any] | Mapping[str, Callable[[], Any]]
Request: TypeAlias = dict[str, Any]  # a line of rhea/finetune/grpo/reward_program.h

# A run saves this command, so it names no path. Without the variables, the shell prints the advice.
COMMAND = 'exec "${RHEA_REWARD_PYTHON:?the reward is a function that only Python can pass}" -I "$RHEA_REWARD_SCRIPT"'


def name_of(function: Callable[..., Any]) -> str:
    while isinstance(function, functools.partial):
        function = function.func
    return str(getattr(function, "__name__", type(function).__name__)).strip("<>")


def accepted_arguments(function: Callable[..., Any], arguments: dict[str, Any]) -> dict[str, Any]:
    parameters = inspect.signature(function).parameters
    if any(parameter.kind == parameter.VAR_KEYWORD for parameter in parameters.values()):
        return arguments
    return {name: value for name, value in arguments.items() if name in parameters}


def single_completion(request: Request, prompt: object) -> object:
    """The content keeps the text of its tool calls, so that a function can search it for them."""
    if "<|message|>" in request["completion"]:  # gpt-oss writes headers, between which its answer stands
        return request["messages"][:1] if isinstance(prompt, list) else request["messages"][0]["content"]
    if not isinstance(prompt, list):
        return request["completion"]
    calls = request["messages"][0].get("tool_calls")
    return [{"role": "assistant", "content": request["completion"]} | ({"tool_calls": calls} if calls else {})]


def trl_arguments(requests: list[Request]) -> dict[str, list[Any]]:
    records = [request["columns"] for request in requests]
    arguments = {name: [record.get(name) for record in records] for name in dict.fromkeys(key for r in records for key in r)}
    arguments.pop("prompt", None)
    if "episode" in requests[0]:
        arguments["prompts"] = [request["prompt_messages"] for request in requests]
        arguments["completions"] = [request["messages"] for request in requests]
    else:
        arguments["prompts"] = [request["columns"].get("prompt") or request["prompt"] for request in requests]
        arguments["completions"] = list(map(single_completion, requests, arguments["prompts"]))
    arguments["completion_ids"] = [request["tokens"] for request in requests]
    return arguments


def checked_rewards(result: object, count: int) -> list[float | None]:
    rewards = [None if reward is None else float(reward) for reward in result] if isinstance(result, Iterable) else []
    if len(rewards) != count or not all(reward is None or math.isfinite(reward) for reward in rewards):
        raise ValueError(f"a reward function must return {count} finite numbers, one per completion, not {result!r:.200}")
    return rewards


@dataclasses.dataclass
class NamedRewards:
    name: str
    weight: float | None  # None: it is only logged
    values: list[float | None]


class LoggedMetrics:
    """TRL's log_metric. Only a function that names it gets it, since others may take every keyword argument for a column."""

    def __init__(self) -> None:
        self.values: dict[str, list[float]] = {}

    def log(self, name: str, value: float) -> None:
        if math.isfinite(value):
            self.values.setdefault(name, []).append(float(value))

    def argument_for(self, function: Reward) -> dict[str, Any]:
        return {"log_metric": self.log} if "log_metric" in inspect.signature(function).parameters else {}

    def means(self, count: int) -> list[NamedRewards]:
        return [NamedRewards(name, None, [sum(values) / len(values)] * count) for name, values in self.values.items()]


def call_rewards(
    functions: list[Reward], weights: list[float], requests: list[Request], extra: dict[str, Any]
) -> list[NamedRewards]:
    """Async functions run concurrently, after the others."""
    logged = LoggedMetrics()
    results = [
        function(**accepted_arguments(function, logged.argument_for(function) | trl_arguments(requests) | extra))
        for function in functions
    ]
    named = zip(functions, weights, LOOP.wait_for_all(results), strict=True)
    count = len(requests)
    rewards = [NamedRewards(name_of(function), weight, checked_rewards(result, count)) for function, weight, result in named]
    return rewards + logged.means(count)


def answer_of(index: int, rewards: list[NamedRewards]) -> dict[str, Any]:
    weighted = [each.weight * value for each in rewards if each.weight is not None and (value := each.values[index]) is not None]
    named: dict[str, float | None] = {}
    for each in rewards:
        name = each.name if each.name not in named else f"{each.name}_{len(named) + 1}"
        named[name] = each.values[index]
    return {"reward": sum(weighted) if weighted else None} | ({"rewards": named} if len(named) > 1 else {})
