"""Python functions as GRPO's reward program. That program (main() below) only hands its pipes to the calling interpreter."""
import contextlib
import functools
import inspect
import json
import math
import os
import selectors
import socket
import sys
import tempfile
from collections.abc import Callable, Iterable, Sequence
from typing import IO, Any, TypeAlias

# As in TRL: f(prompts, completions, completion_ids, **columns) returns a number or None per completion.
Reward: TypeAlias = Callable[..., Iterable[Any]]
Rewards: TypeAlias = Reward | Sequence[Reward]

# A run saves this command, so it names no path. Without the variables, the shell prints the advice.
COMMAND = 'exec "${RHEA_REWARD_PYTHON:?the reward is a function that only Python can pass}" -I "$RHEA_REWARD_SCRIPT"'


def trl_arguments(rollouts: list[dict[str, Any]]) -> dict[str, list[Any]]:
    records = [rollout["columns"] for rollout in rollouts]
    arguments = {name: [record.get(name) for record in records] for name in dict.fromkeys(key for r in records for key in r)}
    arguments["prompts"] = [rollout["columns"].get("prompt") or rollout["prompt"] for rollout in rollouts]
    arguments.pop("prompt", None)
    arguments["completions"] = [
        [{"role": "assistant", "content": rollout["completion"]}] if isinstance(prompt, list) else rollout["completion"]
        for rollout, prompt in zip(rollouts, arguments["prompts"], strict=True)
    ]
    arguments["completion_ids"] = [rollout["tokens"] for rollout in rollouts]
    return arguments


def call(function: Reward, rollouts: list[dict[str, Any]]) -> list[float]:
    arguments = trl_arguments(rollouts)
    parameters = inspect.signature(function).parameters
    if all(parameter.kind != parameter.VAR_KEYWORD for parameter in parameters.values()):
        arguments = {name: values for name, values in arguments.items() if name in parameters}
    result = function(**arguments)
    rewards = [0.0 if reward is None else float(reward) for reward in result] if isinstance(result, Iterable) else []
    if len(rewards) != len(rollouts) or not all(map(math.isfinite, rewards)):
        raise ValueError(f"a reward function must return {len(rollouts)} finite numbers, one per completion, not {result!r:.200}")
    return rewards


class RewardServer(contextlib.ExitStack):
    """Calls the functions in the thread that watches the selector. `error` is what one of them has raised."""

    def __init__(self, reward: Rewards | None, selector: selectors.BaseSelector) -> None:
        super().__init__()
        self.functions = [reward] if callable(reward) else list(reward or [])
        if not all(map(callable, self.functions)):
            raise TypeError('reward takes functions. For built-in rewards, pass grpo={"rewards": [...]}')
        self.selector = selector
        self.error: Exception | None = None
        self.variables: dict[str, str] = {}
        self.ranks = contextlib.ExitStack()
        if self.functions:
            address = os.path.join(self.enter_context(tempfile.TemporaryDirectory(prefix="rhea-")), "reward")
            listener = self.enter_context(socket.create_server(address, family=socket.AF_UNIX))
            selector.register(listener, selectors.EVENT_READ, functools.partial(self.accept, listener))
            self.variables = {"RHEA_REWARD_PYTHON": sys.executable, "RHEA_REWARD_SCRIPT": __file__, "RHEA_REWARD_SOCKET": address}

    def hang_up(self) -> None:
        """Ends the reward programs, at which Rhea saves its last complete step."""
        with contextlib.suppress(BrokenPipeError):
            self.ranks.close()

    def accept(self, listener: socket.socket) -> None:
        rank = self.ranks.enter_context(contextlib.ExitStack())
        connection = rank.enter_context(listener.accept()[0])
        reader, writer = socket.recv_fds(connection, 1, 2)[1]
        requests = rank.enter_context(open(reader, encoding="utf-8", errors="replace"))
        answers = rank.enter_context(open(writer, "w", encoding="utf-8"))
        self.selector.register(requests, selectors.EVENT_READ, functools.partial(self.answer, rank, requests, answers))
        rank.callback(self.selector.unregister, requests)

    def answer(self, rank: contextlib.ExitStack, requests: IO[str], answers: IO[str]) -> None:
        if requests.closed:
            return
        try:
            rollouts = [json.loads(requests.readline())]
            rollouts += [json.loads(requests.readline()) for _ in range(rollouts[0]["batch_size"] - 1)]
        except json.JSONDecodeError:  # the rank has ended
            rank.close()
            return
        try:
            rewards = zip(*(call(function, rollouts) for function in self.functions), strict=True)
            answers.writelines(f"{sum(parts)!r}\n" for parts in rewards)
            answers.flush()
        except Exception as error:
            self.error = error
            self.hang_up()


def main() -> None:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(os.environ["RHEA_REWARD_SOCKET"])
        socket.send_fds(connection, [b"."], [sys.stdin.fileno(), sys.stdout.fileno()])
        connection.recv(1)


if __name__ == "__main__":
    main()
