"""A group that comes back gets its state over a slow connection. In a network namespace of its own, where only that is slow."""
import http.client
import os
import shutil
import subprocess

import pytest
from program import require, run_pytest, scratch, write_texts
from replica_job import Job

pytestmark = pytest.mark.timing

SLOW, FAST = "100kbit", "1gbit"  # the state takes 45 s, or no time


def ports(process):
    """That it listens at."""
    lines = subprocess.run(["ss", "-ltnpH"], check=True, capture_output=True, text=True).stdout.splitlines()
    return [line.split()[3].rpartition(":")[2] for line in lines if f"pid={process.pid}," in line]


def serves_checkpoints(port):
    connection = http.client.HTTPConnection("127.0.0.1", int(port), timeout=1)
    try:
        connection.request("GET", "/step-0")
        return connection.getresponse().status == 404
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def tc(*arguments):
    return subprocess.run(["tc", *arguments], capture_output=True, text=True)


def slow_down(processes):
    """Whatever comes from the ports that serve checkpoints."""
    for process in processes:
        for port in ports(process):
            if serves_checkpoints(port):
                result = tc("filter", "add", "dev", "lo", "protocol", "ip", "parent", "1:0", "prio", "1", "u32", "match", "ip", "sport", port, "0xffff", "flowid", "1:20")
                require(result.returncode == 0, result.stderr)


def set_rate(rate):
    result = tc("class", "change", "dev", "lo", "parent", "1:", "classid", "1:20", "htb", "rate", rate)
    require(result.returncode == 0, result.stderr)


def begin_slow_transfer(job):
    """Restarts group 2, and returns while it is still fetching the state."""
    job.kill(2)
    job.wait_for_steps([0, 1])  # a kill during the commit may leave one of them in need of the other's state
    set_rate(SLOW)
    asked, healed = job.log(2).count("fetching the state"), job.log(2).count("got the state")
    job.restart(2)
    job.wait_for(lambda: job.log(2).count("fetching the state") > asked, "group 2 to come back")
    job.wait_for_steps([0, 1], steps=10)
    require(job.log(2).count("got the state") == healed, "the others waited for the state")


def others_train_on(folder):
    job = Job(folder, "slow", 3)
    job.wait_for_steps()
    slow_down(job.processes[:2])
    begin_slow_transfer(job)
    set_rate(FAST)
    job.wait_for_steps()

    begin_slow_transfer(job)  # once more, and now a group that sends the state is killed
    job.kill(0)
    job.wait_for_steps([1])
    set_rate(FAST)
    job.wait_for_steps([1, 2])
    require("replica-0" not in job.log(2).rpartition("got the state")[2].partition("\n")[0], "the state is that of the group that was killed")
    job.require_equal_weights()
    job.end()


def test_others_train_while_the_state_is_slow():
    if "RHEA_OWN_NETWORK" not in os.environ:
        inside = ["unshare", "-n" if os.geteuid() == 0 else "-rn"]
        if subprocess.run([*inside, "true"], capture_output=True).returncode:
            pytest.skip("no network namespaces here")
        if subprocess.run([*inside, "tc", "qdisc", "add", "dev", "lo", "root", "htb"]).returncode in (1, 2):
            pytest.skip("no traffic control here")
        run_pytest(__file__, under=inside, RHEA_OWN_NETWORK="1")
        return
    require(shutil.which("tc"), "tc is not on PATH; tools/setup.sh --tests installs it")
    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "up"], check=True)
    classes = [("qdisc", "add", "dev", "lo", "root", "handle", "1:", "htb", "default", "10"), ("class", "add", "dev", "lo", "parent", "1:", "classid", "1:10", "htb", "rate", "10gbit"),
               ("class", "add", "dev", "lo", "parent", "1:", "classid", "1:20", "htb", "rate", SLOW)]
    for arguments in classes:
        tc(*arguments).check_returncode()
    with scratch() as folder:
        write_texts(folder)
        others_train_on(folder)
