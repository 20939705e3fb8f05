"""Answers the requests of a run's reward programs, whose pipes reward_relay.py hands over."""

import contextlib
import functools
import json
import os
import selectors
import socket
import sys
import tempfile
import threading
from typing import IO, Any

from rhea_llm import reward_relay
from rhea_llm.callbacks import Callbacks
from rhea_llm.episodes import EpisodeHost
from rhea_llm.reward import Request, answer_of, call_rewards


class RankConnection:
    def __init__(self, callbacks: Callbacks, answers: IO[str]) -> None:
        self.callbacks = callbacks
        self.answers = answers
        self.lock = threading.Lock()  # async tools answer from their own thread
        self.host = EpisodeHost(callbacks.environments, self.send)
        self.received = b""
        self.to_score: list[Request] = []

    def send(self, request: Request, answer: dict[str, Any]) -> None:
        with self.lock:
            self.answers.write(json.dumps({"request": request["request"]} | answer) + "\n")
            self.answers.flush()

    def feed(self, chunk: bytes) -> None:
        *lines, self.received = (self.received + chunk).split(b"\n")
        for line in lines:
            request = json.loads(line.decode(errors="replace"))
            if "batch_size" not in request:
                self.host.answer_turn(request)
                continue
            self.to_score.append(request)
            if len(self.to_score) == request["batch_size"]:
                self.score(self.to_score)
                self.to_score = []

    def score(self, requests: list[Request]) -> None:
        has_episodes = "episode" in requests[0]
        has_environments = has_episodes and self.callbacks.factory is not None
        extra = {"environments": self.host.instances(requests)} if has_environments else {}
        rewards = call_rewards(self.callbacks.functions, self.callbacks.weights, requests, extra)
        if has_episodes:
            rewards += self.host.own_rewards(requests)
            self.host.close(requests)
        for index, request in enumerate(requests):
            self.send(request, answer_of(index, rewards))


class RewardServer(contextlib.ExitStack):
    """Calls the functions in the thread that watches the selector. `error` is what one of them has raised."""

    def __init__(self, callbacks: Callbacks | None, selector: selectors.BaseSelector) -> None:
        super().__init__()
        self.selector = selector
        self.error: Exception | None = None
        self.variables: dict[str, str] = {}
        self.ranks = contextlib.ExitStack()
        if callbacks is not None:
            address = os.path.join(self.enter_context(tempfile.TemporaryDirectory(prefix="rhea-")), "reward")
            listener = self.enter_context(socket.create_server(address, family=socket.AF_UNIX))
            selector.register(listener, selectors.EVENT_READ, functools.partial(self.accept, listener, callbacks))
            self.variables = {
                "RHEA_REWARD_PYTHON": sys.executable,
                "RHEA_REWARD_SCRIPT": reward_relay.__file__,
                "RHEA_REWARD_SOCKET": address,
            }

    def hang_up(self) -> None:
        """Ends the reward programs, at which Rhea saves its last complete step."""
        with contextlib.suppress(BrokenPipeError):
            self.ranks.close()

    def accept(self, listener: socket.socket, callbacks: Callbacks) -> None:
        rank = self.ranks.enter_context(contextlib.ExitStack())
        link = rank.enter_context(listener.accept()[0])
        reader, writer = socket.recv_fds(link, 1, 2)[1]
        requests = rank.enter_context(open(reader, "rb", buffering=0))
        answers = rank.enter_context(open(writer, "w", encoding="utf-8"))
        connection = RankConnection(callbacks, answers)
        self.selector.register(requests, selectors.EVENT_READ, functools.partial(self.read, rank, requests, connection))
        rank.callback(self.selector.unregister, requests)

    def read(self, rank: contextlib.ExitStack, requests: IO[bytes], connection: RankConnection) -> None:
        if requests.closed:
            return
        chunk = requests.read(1 << 20)
        if not chunk:  # the rank has ended
            rank.close()
            return
        try:
            connection.feed(chunk)
        except Exception as error:
            self.error = error
            self.hang_up()
