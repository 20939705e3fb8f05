"""Machines for tests: network namespaces on one switch, without a route to anywhere else."""

import contextlib
import os
import subprocess
from unittest import mock

import pytest


def command(*words):
    subprocess.run(words, check=True, capture_output=True)


class Hosts:
    def __init__(self, count):
        self.switch, *self.names = [f"rhea-{os.getpid()}-host{number}" for number in range(-1, count)]
        self.addresses = [f"10.78.0.{number + 1}" for number in range(count)]

    def connect(self, rate):
        command("ip", "-n", self.switch, "link", "add", "switch", "up", "type", "bridge")
        for number, name in enumerate(self.names):
            command(*f"ip -n {self.switch} link add port{number} up master switch type veth peer name eth0 netns {name}".split())
            self.run(number, f"ip address add {self.addresses[number]}/24 dev eth0")
            self.run(number, "ip link set lo up")
            self.run(number, "ip link set eth0 up")
            self.run(number, f"tc qdisc add dev eth0 root tbf rate {rate} burst 32kb latency 50ms")
            self.run(number, "nft add table inet faults ; add chain inet faults arriving { type filter hook input priority 0 ; }")

    def prefix(self, number):
        return ["ip", "netns", "exec", self.names[number]]

    def run(self, number, line):
        command(*self.prefix(number), *line.split())

    def drop(self, number, match=""):
        """Makes a host lose the arriving packets that match, in nftables' syntax."""
        self.run(number, f"nft add rule inet faults arriving iifname eth0 {match} drop")

    def mend(self):
        for number in range(len(self.names)):
            self.run(number, "nft flush chain inet faults arriving")


@contextlib.contextmanager
def make_hosts(count, rate="8mbit"):
    hosts = Hosts(count)
    with contextlib.ExitStack() as made:
        for name in [hosts.switch, *hosts.names]:
            if subprocess.run(["ip", "netns", "add", name], check=False).returncode:
                pytest.skip("no network namespaces here")
            made.callback(command, "ip", "netns", "delete", name)
        try:
            hosts.connect(rate)
        except subprocess.CalledProcessError as error:
            pytest.skip(f"the kernel lacks bridges, traffic control or nftables: {error.stderr}")
        with mock.patch.dict(os.environ, RHEA_JOB_TOKEN="a secret"):  # a lighthouse off loopback needs one
            yield hosts
