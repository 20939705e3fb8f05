"""`rhea lighthouse` beside torchft's own lighthouse, and with torchft's programs as its replica groups."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import time
import types
import urllib.request
from datetime import timedelta

# c10d looks up the host name of every connection. Sending no DNS queries keeps the tests independent of the name server.
import pytest
from torchft.coordination import LighthouseClient, LighthouseServer
from program import repeats

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("RHEA_BIN", ROOT / "build" / "bin")).resolve()
HOUR = 3_600_000


@pytest.fixture
def histories():
    return repeats(short=12, long=100)


def require(condition, message):
    if not condition:
        sys.exit(message)


class Lighthouse:
    """Ours, with its status page."""

    def __init__(self, **options):
        options = {"bind": "localhost:0", "status_port": 0, "min_replicas": 1, "quorum_tick_ms": 10, **options}
        self.process = subprocess.Popen([BIN / "rhea", "lighthouse", *(f"--{name}={value}" for name, value in options.items())], stderr=subprocess.PIPE, text=True)
        line = self.process.stderr.readline()
        found = re.search(r"listening at \S*:(\d+); status page: (\S+)", line)
        require(found, f"rhea lighthouse: {line}")
        self.address, self.page = f"http://localhost:{found[1]}", found[2]
        concurrent.futures.ThreadPoolExecutor(1).submit(self.process.stderr.read)

    def status(self):
        with urllib.request.urlopen(self.page + "status.json", timeout=5) as answer:
            return json.load(answer)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(10)


@contextlib.contextmanager
def torchfts(**options):
    server = LighthouseServer("127.0.0.1:0", quorum_tick_ms=10, **options)
    yield types.SimpleNamespace(address=re.sub("//.*:", "//localhost:", server.address()))
    server.shutdown()


def random_history(seed):
    """Groups that ask, one after the other, or only say that they live."""
    choose = random.Random(seed)
    policy = dict(min_replicas=choose.randint(1, 3), join_timeout_ms=choose.choice([1, HOUR]), heartbeat_timeout_ms=HOUR)
    # If nobody waits for the members of the last quorum, torchft's lighthouse can make one of nobody, and never another one.
    may_shrink = policy["join_timeout_ms"] == HOUR
    events = [(f"group{choose.randrange(5)}", may_shrink and choose.random() < 0.3, choose.random() < 0.2) for _ in range(choose.randint(3, 12))]
    return policy, events


def quorums_of(start, policy, events, settled):
    """[(who asked, members of the quorum, which id, counted from the first)] in the order of asking; None for those that still wait."""
    pool = concurrent.futures.ThreadPoolExecutor(len(events))
    with start(**policy) as lighthouse:
        asked, waiting = [], {}

        def ask(name, shrink_only):
            try:
                quorum = LighthouseClient(lighthouse.address, timedelta(seconds=10)).quorum(name, timedelta(seconds=60), shrink_only=shrink_only)
            except RuntimeError:  # the lighthouse has ended
                return None
            return quorum.quorum_id, [member.replica_id for member in quorum.participants]

        for name, shrinks, only_lives in events:
            if name in waiting and not waiting[name].done():
                continue
            if only_lives:
                LighthouseClient(lighthouse.address, timedelta(seconds=10)).heartbeat(name)
            else:
                waiting[name] = pool.submit(ask, name, shrinks)
                asked.append((name, waiting[name]))
            time.sleep(settled)
        time.sleep(2 * settled)
        done = [(name, future.result() if future.done() else None) for name, future in asked]
        first = min((result[0] for _, result in done if result), default=0)
    pool.shutdown(wait=False)  # those that still wait find out that the lighthouse has ended
    return [(name, result and (result[0] - first, result[1])) for name, result in done]


def random_histories_give_the_same_quorums(histories):
    def compare(seed):
        policy, events = random_history(seed)
        for settled in (0.05, 0.3, 1.5):  # on a busy machine an answer may come late
            ours, theirs = (quorums_of(side, policy, events, settled) for side in (Lighthouse, torchfts))
            if ours == theirs:
                return sum(result is not None for _, result in ours)
        sys.exit(f"history {seed}, {policy}, {events}:\nours   {ours}\ntheirs {theirs}")

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        answered = list(pool.map(compare, range(histories)))
    require(sum(answered) > histories, f"only {sum(answered)} requests in {histories} histories were answered")
    print(f"  {histories} histories, {sum(answered)} answers")


def who_hangs_up_is_left_out():
    policy = dict(min_replicas=2, join_timeout_ms=1, heartbeat_timeout_ms=HOUR)
    with Lighthouse(**policy) as lighthouse, concurrent.futures.ThreadPoolExecutor(2) as pool:
        def ask(name, seconds):
            return LighthouseClient(lighthouse.address, timedelta(seconds=10)).quorum(name, timedelta(seconds=seconds))

        # The client's deadline passes before the lighthouse learns of it, and on a busy machine even before the request arrives.
        deadline = time.monotonic() + 30
        while not lighthouse.status()["groups"]:
            require(time.monotonic() < deadline, "no request has arrived")
            with pytest.raises(TimeoutError):
                ask("ghost", 0.2)
        while lighthouse.status()["groups"][0]["is_asking"]:
            require(time.monotonic() < deadline, "the lighthouse still counts the request")
            time.sleep(0.01)
        members = [future.result().participants for future in [pool.submit(ask, "a", 20), pool.submit(ask, "b", 20)]]
        require([member.replica_id for member in members[0]] == ["a", "b"], f"the quorum is {[member.replica_id for member in members[0]]}")


def ids_do_not_come_again():
    ids = []
    for _ in range(2):
        with Lighthouse() as lighthouse:
            ids.append(LighthouseClient(lighthouse.address, timedelta(seconds=10)).quorum("a", timedelta(seconds=10)).quorum_id)
        time.sleep(1)
    require(ids[1] > ids[0], f"quorum ids after a restart: {ids}")


def groups_of_torchft_survive_each_other():
    """One is killed; the other goes on without a heartbeat timeout, and the new one gets its weights."""
    def start(name, lighthouse, steps):
        return subprocess.Popen([sys.executable, ROOT / "tests/parity/torchft_trainer.py", name, str(steps)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                text=True, env=dict(os.environ, TORCHFT_LIGHTHOUSE=lighthouse.address, OMP_NUM_THREADS="1"))

    def steps_until(process, condition):
        for line in process.stdout:
            step = json.loads(line)
            if condition(step):
                return step
        sys.exit(f"a replica group ended with {process.wait()}")

    victims = (1, 0) if os.environ.get("RHEA_LONG") == "1" else (0,)
    with Lighthouse(heartbeat_timeout_ms=HOUR) as lighthouse:
        groups = [start("one", lighthouse, 10**6), start("two", lighthouse, 10**6)]
        for victim in victims:
            survivor = groups[1 - victim]
            steps_until(survivor, lambda step: step["groups"] == 2)
            groups[victim].kill()
            killed = time.monotonic()
            alone = steps_until(survivor, lambda step: step["groups"] == 1)
            print(f"  killed; the other's next step ended after {alone['time'] - killed:.2f} s")
            groups[victim] = start("again", lighthouse, 10**6)
            steps_until(survivor, lambda step: step["groups"] == 2)
        steps = [steps_until(group, lambda step: step["groups"] == 2) for group in groups]
        while steps[0]["step"] != steps[1]["step"]:
            behind = int(steps[0]["step"] > steps[1]["step"])
            steps[behind] = steps_until(groups[behind], lambda step: True)
        require(steps[0]["weights"] == steps[1]["weights"], f"different weights after a step of both: {steps}")
        status = lighthouse.status()
        require(status["losses"] == len(victims) and len(status["groups"]) == 2, f"the status page says {status}")
        for group in groups:
            group.kill()


@pytest.mark.long
@pytest.mark.named("parity.lighthouse_wait")
def long_wait():
    """gRPC hangs up on clients that ping it too often, as torchft's do after 300 s of waiting, unless it is told otherwise."""
    with Lighthouse(min_replicas=2) as lighthouse:
        began = time.monotonic()
        try:
            LighthouseClient(lighthouse.address, timedelta(seconds=10)).quorum("a", timedelta(seconds=330))
        except TimeoutError:
            pass
        require(time.monotonic() - began > 329, "the client was cut off")
