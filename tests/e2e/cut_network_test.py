"""Four replica groups whose network is cut 3:1 and 2:2. Each has a network namespace of its own.

Groups 0 and 1 and the lighthouse share a switch, groups 2 and 3 another one, and a cable joins the two.
"""
import contextlib
import os
import subprocess

import pytest
from program import require, scratch, write_texts
from replica_job import LONG, Job

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

HUB = f"rhea-{os.getpid()}-hub"
GROUPS = [f"rhea-{os.getpid()}-{number}" for number in range(4)]


def ip(*arguments):
    subprocess.run(["ip", *arguments], check=True, capture_output=True, text=True)


def build_network():
    for switch in ("near", "far"):
        ip("-n", HUB, "link", "add", switch, "type", "bridge")
        ip("-n", HUB, "link", "set", switch, "up")
    ip("-n", HUB, "address", "add", "10.77.0.100/24", "dev", "near")
    ip("-n", HUB, "link", "set", "lo", "up")
    ip("-n", HUB, "link", "add", "cable", "type", "veth", "peer", "name", "cable-end")
    ports = [("cable", "near"), ("cable-end", "far")]
    for number, group in enumerate(GROUPS):
        ip("-n", HUB, "link", "add", f"port{number}", "type", "veth", "peer", "name", "eth0", "netns", group)
        ip("-n", group, "address", "add", f"10.77.0.{number + 1}/24", "dev", "eth0")
        for link in ("lo", "eth0"):
            ip("-n", group, "link", "set", link, "up")
        ports.append((f"port{number}", "near" if number < 2 else "far"))
    for port, switch in ports:
        ip("-n", HUB, "link", "set", port, "master", switch)
        ip("-n", HUB, "link", "set", port, "up")


class NetworkJob(Job):
    host = "10.77.0.100"
    prefixes = {None: ["ip", "netns", "exec", HUB], **{number: ["ip", "netns", "exec", group] for number, group in enumerate(GROUPS)}}


def cut(job, port, lost):
    """Those that reach the lighthouse go on; the others do nothing, and get the state when the network is whole again."""
    there = [number for number in range(4) if number not in lost]
    job.wait_for(lambda: min(map(job.step, range(4))) > 5, "the first steps")
    ip("-n", HUB, "link", "set", port, "down")
    job.wait_for_steps(there)  # one step may have been on its way
    stopped = [job.step(number) for number in lost]
    job.wait_for_steps(there, steps=20)
    require([job.step(number) for number in lost] == stopped, "groups that do not reach the lighthouse went on")
    healed = {number: job.log(number).count("got the state") for number in lost}
    ip("-n", HUB, "link", "set", port, "up")
    job.wait_for(lambda: all(job.log(number).count("got the state") > healed[number] for number in lost), f"the return of the groups {lost}")
    job.wait_for_steps()
    job.require_equal_weights()


@contextlib.contextmanager
def namespaces():
    """Builds the network, and yields whether the system allows it."""
    made = []
    try:
        for name in (HUB, *GROUPS):
            result = subprocess.run(["ip", "netns", "add", name], capture_output=True, text=True)
            if result.returncode:
                print(f"no network namespaces here: {result.stderr.strip()}")
                yield False
                return
            made.append(name)
        build_network()
        yield True
    finally:
        for name in made:
            subprocess.run(["ip", "netns", "delete", name])


def test_a_cut_network_heals():
    with namespaces() as has_network, scratch() as folder:
        if not has_network:
            pytest.skip("no network namespaces here")
        write_texts(folder)
        job = NetworkJob(folder, "cut", 4)
        if LONG:
            cut(job, "port3", [3])
        cut(job, "cable", [2, 3])
        job.end()
