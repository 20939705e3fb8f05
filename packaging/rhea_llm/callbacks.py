"""All that a GRPO run calls in this interpreter, and the settings that follow from it."""

from typing import Any

from rhea_llm.episodes import Environments
from rhea_llm.reward import EnvironmentFactory, Reward, Rewards, Tools

MOST_TURNS = 64  # TRL has no limit by default but the tokens


class Callbacks:
    def __init__(self, functions: list[Reward], weights: list[float], tools: Tools, factory: EnvironmentFactory | None) -> None:
        self.functions = functions
        self.weights = weights
        self.factory = factory
        self.environments = Environments(list(tools), factory)
        self.plays_episodes = bool(tools) or factory is not None

    def identity(self) -> list[Any]:
        """Returns what a run's fingerprint covers. For plain functions, stored fingerprints cover only those."""
        if self.plays_episodes or set(self.weights) != {1}:
            return [self.functions, self.weights, self.environments.tools, self.factory]
        return self.functions

    def with_defaults(self, keys: dict[str, Any]) -> dict[str, Any]:
        """Returns the keys of a new run."""
        if not self.functions and not self.environments.scoring_types and "grpo.rewards" not in keys:
            raise TypeError("pass reward=, or an environment_factory whose environments have get_reward()")
        defaults: dict[str, Any] = {"grpo.rewards": "program", "grpo.reward_timeout_seconds": 3600, "dataset.columns": "*"}
        if self.plays_episodes:
            defaults |= {"grpo.max_turns": MOST_TURNS, "grpo.turn_timeout_seconds": 600}
            if int(keys.get("grpo.max_turns", MOST_TURNS)) < 2:
                raise ValueError("tools and environments need grpo={'max_turns': 2} or more")
        if schemas := self.environments.common_schemas():
            defaults["dataset.tools"] = schemas
        return defaults | keys


def collect_callbacks(
    keys: dict[str, Any],
    reward: Rewards | None,
    reward_weights: list[float] | None = None,
    tools: Tools | None = None,
    environment_factory: EnvironmentFactory | None = None,
) -> Callbacks | None:
    """Takes grpo.reward_weights out of the keys, if it can only mean the functions."""
    functions = [reward] if callable(reward) else list(reward or [])
    if not all(map(callable, functions)):
        raise TypeError('reward takes functions. For built-in rewards, pass grpo={"rewards": [...]}')
    if not all(map(callable, tools or [])):
        raise TypeError('tools takes functions. To only show schemas to the model, pass dataset={"tools": [...]}')
    weights = reward_weights
    if weights is None and len(functions) > 1 and "grpo.rewards" not in keys and is_long_list(keys.get("grpo.reward_weights")):
        weights = keys.pop("grpo.reward_weights")
    if weights is None:
        weights = [1] * len(functions)
    if len(weights) != len(functions):
        raise ValueError(f"reward_weights has {len(weights)} numbers, but reward has {len(functions)} functions")
    if not functions and not tools and environment_factory is None:
        return None
    return Callbacks(functions, [float(weight) for weight in weights], tools or [], environment_factory)


def is_long_list(value: object) -> bool:
    """A single weight is that of the functions' sum."""
    return isinstance(value, list | tuple) and len(value) > 1
