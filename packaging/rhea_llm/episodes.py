"""Answers a model's tool calls, and keeps an environment per episode, as TRL's GRPOTrainer does.

Plain tools run in the calling thread, one after the other, so they may use signals and that thread's connections. Async tools run
concurrently. Rhea goes on decoding the other episodes meanwhile.
"""

import asyncio
import concurrent.futures
import dataclasses
import inspect
import os
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from rhea_llm.data import Data, plain, records_of
from rhea_llm.event_loop import LOOP
from rhea_llm.reward import EnvironmentFactory, NamedRewards, Request, accepted_arguments, checked_rewards
from rhea_llm.tool_schema import tool_schema

# Marks the records whose prompts come from the environment alone.
PLACEHOLDER = "rhea_placeholder"


def lacks_prompt(record: object) -> bool:
    """Rhea finds prompts under many names, so only a record without other text or lists has none for certain."""
    if not isinstance(record, Mapping):
        return False
    return not any(isinstance(plain(value), str | list | dict) for name, value in record.items() if name != "environment")


def with_placeholders(data: Data | None) -> Data:
    """Gives prompts to records that only choose or seed their environment, and makes such records if there is no data."""
    if isinstance(data, str | os.PathLike):
        return data
    records: Iterable[Any] = [{}] * 1000 if data is None else records_of(data)
    if data is None or all(map(lacks_prompt, records)):
        return [{**record, "prompt": f"episode {number}", PLACEHOLDER: True} for number, record in enumerate(records)]
    return records if isinstance(data, Iterator) else data


def methods_of(environment: object) -> list[Callable[..., Any]]:
    names = [name for name, _ in inspect.getmembers(type(environment), inspect.isfunction)]
    return [getattr(environment, name) for name in names if not name.startswith("_") and name not in ("reset", "get_reward")]


def tool_message(name: str, result: object) -> dict[str, str]:
    if isinstance(result, Exception):
        result = {"error": str(result)}
    if isinstance(result, list) and result and all(isinstance(part, dict) and part.get("type") == "text" for part in result):
        result = "".join(part["text"] for part in result)
    return {"role": "tool", "name": name, "content": str(result).encode(errors="replace").decode()}


def with_observation(request: Request, observation: object) -> list[dict[str, Any]]:
    if not isinstance(observation, str):
        raise TypeError(f"reset() must return a string or None, not {observation!r:.200}")
    *earlier, last = request["prompt_messages"]
    content = "" if PLACEHOLDER in request["columns"] else last["content"]
    extended = content + observation if isinstance(content, str) else [*content, {"type": "text", "text": observation}]
    return [*earlier, last | {"content": extended}]


@dataclasses.dataclass
class OpenEpisode:
    kind: str | None  # its key in a mapping of factories
    environment: Any
    tools: dict[str, Callable[..., Any]]
    running: "concurrent.futures.Future[None] | None" = None


class Environments:
    """Instances are constructed once and reset often."""

    def __init__(self, tools: list[Callable[..., Any]], factory: EnvironmentFactory | None) -> None:
        self.tools = tools
        self.factories: dict[str | None, Callable[[], Any]] = {}
        if isinstance(factory, Mapping):
            self.factories.update(factory.items())
        elif factory is not None:
            self.factories[None] = factory
        self.idle = {kind: [make()] for kind, make in self.factories.items()}
        examples = {kind: instances[0] for kind, instances in self.idle.items()}
        if not all(callable(getattr(each, "reset", None)) for each in examples.values()):
            raise TypeError("an environment needs a method reset(**columns)")
        self.scoring_types = list(dict.fromkeys(type(each) for each in examples.values() if hasattr(each, "get_reward")))
        self.schemas = {kind: [tool_schema(tool) for tool in self.tools + methods_of(each)] for kind, each in examples.items()}

    def common_schemas(self) -> list[dict[str, Any]]:
        """Returns the tools that every episode has."""
        return self.schemas[None] if None in self.schemas else [tool_schema(tool) for tool in self.tools]

    def open(self, columns: dict[str, Any]) -> OpenEpisode:
        kind = None if None in self.factories or not self.factories else columns.get("environment")
        environment = None
        if self.factories:
            if kind not in self.factories:
                raise ValueError(f"a record has environment={kind!r}, but environment_factory has {list(self.factories)}")
            environment = self.idle[kind].pop() if self.idle[kind] else self.factories[kind]()
        return OpenEpisode(kind, environment, {tool.__name__: tool for tool in self.tools + methods_of(environment)})

    def close(self, episode: OpenEpisode) -> None:
        """An instance whose tool is still running is not used again."""
        was_running = episode.running is not None and episode.running.cancel()
        if episode.environment is not None and not was_running:
            self.idle[episode.kind].append(episode.environment)


class EpisodeHost:
    """Holds the episodes of one rank."""

    def __init__(self, environments: Environments, send: Callable[[Request, dict[str, Any]], None]) -> None:
        self.environments = environments
        self.send = send
        self.episodes: dict[int, OpenEpisode] = {}
        self.reported: set[tuple[str, type]] = set()

    def message_of(self, episode: OpenEpisode, name: str, result: object) -> dict[str, str]:
        """Warns of the first exception of each kind, which may be a bug in the tool instead of a mistake of the model."""
        if isinstance(result, Exception) and name in episode.tools and (name, type(result)) not in self.reported:
            self.reported.add((name, type(result)))
            warnings.warn(f"the tool {name} raised {result!r:.200}. The model gets such errors as results", stacklevel=1)
        return tool_message(name, result)

    def answer_turn(self, request: Request) -> None:
        if request["turn"] == 0:
            self.send(request, self.begin(request))
        else:
            self.call_tools(request)

    def begin(self, request: Request) -> dict[str, Any]:
        episode = self.episodes[request["episode"]] = self.environments.open(request["columns"])
        if episode.environment is None:
            return {}
        hidden = {PLACEHOLDER, "prompt"} if PLACEHOLDER in request["columns"] else set()
        if episode.kind is not None:
            hidden.add("environment")
        columns = {name: value for name, value in request["columns"].items() if name not in hidden}
        reset = episode.environment.reset
        (observation,) = LOOP.wait_for_all([reset(**accepted_arguments(reset, columns))])
        answer: dict[str, Any] = {} if episode.kind is None else {"tools": self.environments.schemas[episode.kind]}
        if observation is not None or PLACEHOLDER in request["columns"]:
            answer["prompt"] = with_observation(request, observation)
        return answer

    def call_tools(self, request: Request) -> None:
        """The results of plain tools come before those of async ones. An exception goes to the model as a result."""
        episode = self.episodes[request["episode"]]
        messages, started = [], []
        for call in request["messages"][-1].get("tool_calls", []):
            name = call["function"]["name"]
            try:
                if name not in episode.tools:
                    raise ValueError(f"Tool {name} not found.")
                result = episode.tools[name](**call["function"]["arguments"])
            except Exception as error:
                result = error
            if inspect.isawaitable(result):
                started.append((name, result))
            else:
                messages.append(self.message_of(episode, name, result))
        if started:
            episode.running = LOOP.start(self.send_when_done(request, messages, started))
        else:
            self.send(request, {"messages": messages})

    async def send_when_done(self, request: Request, messages: list[dict[str, str]], started: list[tuple[str, Any]]) -> None:
        episode = self.episodes[request["episode"]]
        results = await asyncio.gather(*(awaitable for _, awaitable in started), return_exceptions=True)
        later = [self.message_of(episode, name, result) for (name, _), result in zip(started, results, strict=True)]
        self.send(request, {"messages": messages + later})

    def instances(self, requests: list[Request]) -> list[Any]:
        return [self.episodes[request["episode"]].environment for request in requests]

    def own_rewards(self, requests: list[Request]) -> list[NamedRewards]:
        rewards = []
        for kind in self.environments.scoring_types:
            results = [each.get_reward() if type(each) is kind else None for each in self.instances(requests)]
            rewards.append(NamedRewards(kind.__name__, 1, checked_rewards(LOOP.wait_for_all(results), len(requests))))
        return rewards

    def close(self, requests: list[Request]) -> None:
        for request in requests:
            self.environments.close(self.episodes.pop(request["episode"]))
