"""Each kind of process listens only where SECURITY.md says. Each starts on a host of its own, in a network namespace."""

import contextlib
import os
import re
import subprocess
from pathlib import Path

import pytest
from hosts import make_hosts
from program import BIN, ROOT, logged_step, tiny, wait_until, write_texts
from tiny_base import make_base

pytestmark = pytest.mark.timing

LOOPBACK = {"127.0.0.1", "::1"}
TRAINING = tiny(".", training__steps=10**6, metrics__log_freq=5)
FIRST, SECOND = "10.78.0.1", "10.78.0.2"


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        write_texts(".")
        yield


@pytest.fixture
def hosts():
    with make_hosts(2, rate="1gbit") as made:
        del os.environ["RHEA_JOB_TOKEN"]
        os.environ["no_proxy"] = "*"
        yield made


def start(hosts, host, *arguments, **variables):
    log = Path(f"{arguments[0]}-{host}.log")
    with open(log, "w") as file:
        subprocess.Popen([*hosts.prefix(host), BIN / "rhea", *arguments], stderr=file, env=os.environ | variables)
    return log


def wait_for_line(log, pattern):
    wait_until(lambda: re.search(pattern, log.read_text()), log.read_text)
    return re.search(pattern, log.read_text())


def listening(hosts, host):
    lines = subprocess.check_output([*hosts.prefix(host), "ss", "-ltunH"], text=True).splitlines()
    return {line.split()[4].rpartition(":")[0].strip("[]").removeprefix("::ffff:") for line in lines}


def documented(process):
    return re.search(rf"^\| {re.escape(process)}.*? \| (.+?) \|", (ROOT / "SECURITY.md").read_text(), re.MULTILINE)[1]


def status_of(hosts, url, *options):
    """Asks from the second host."""
    command = ["curl", "--silent", "--output", "/dev/null", "--write-out", "%{http_code}", *options, url]
    return int(subprocess.run([*hosts.prefix(1), *command], capture_output=True, check=False).stdout)


def test_one_rank_listens_nowhere(hosts):
    log = start(hosts, 0, "pretrain", *TRAINING)
    wait_until(lambda: logged_step("run"), log.read_text)
    assert (documented("one rank"), listening(hosts, 0)) == ("nothing", set())


def test_launched_ranks_listen_on_loopback(hosts):
    log = start(hosts, 0, "pretrain", "--nproc=2", *TRAINING)
    wait_until(lambda: logged_step("run"), log.read_text)
    assert (documented("ranks of `--nproc`"), listening(hosts, 0)) == ("loopback", {"127.0.0.1"})


@pytest.mark.parametrize("master", [FIRST, "127.0.0.1", "localhost"])
def test_ranks_listen_at_the_address_of_the_master(hosts, master):
    variables = {"WORLD_SIZE": "2", "MASTER_ADDR": master, "MASTER_PORT": "29500"}
    log = start(hosts, 0, "pretrain", *TRAINING, RANK="0", **variables)
    start(hosts, int(master == FIRST), "run", "pretrain", *TRAINING, RANK="1", **variables)
    wait_until(lambda: logged_step("run"), log.read_text)
    assert "the address of `MASTER_ADDR`" in documented("ranks on several hosts")
    assert [listening(hosts, 0), listening(hosts, 1)] == ([{FIRST}, {SECOND}] if master == FIRST else [{"127.0.0.1"}, set()])


def test_the_server_needs_a_key_of_its_own_off_loopback(hosts):
    make_base("base")
    wait_for_line(start(hosts, 1, "serve", "base", RHEA_API_KEY="provider"), "http://")
    assert documented("`rhea serve`").startswith("loopback") and listening(hosts, 1) == {"127.0.0.1"}
    assert status_of(hosts, "http://127.0.0.1:8000/v1/models") == 200
    log = start(hosts, 0, "serve", "base", "serve.host=0.0.0.0", RHEA_API_KEY="provider")
    wait_for_line(log, "http://")
    keys = ["", "provider", wait_for_line(log, r"API key (\w{32})")[1]]
    found = [status_of(hosts, f"http://{FIRST}:8000/v1/models", "--header", f"Authorization: Bearer {key}") for key in keys]
    assert found == [401, 401, 200]


def test_the_lighthouse_listens_on_loopback(hosts):
    wait_for_line(start(hosts, 1, "lighthouse", "--min_replicas=1"), "status page: ")
    assert documented("`rhea lighthouse`").startswith("loopback") and set() < listening(hosts, 1) <= LOOPBACK
    assert status_of(hosts, "http://localhost:29511/status.json") == 200


def test_a_lighthouse_off_loopback_admits_only_its_token(hosts):
    lighthouse = start(hosts, 0, "lighthouse", "--min_replicas=1", f"--bind={FIRST}:29510", "--join_timeout_ms=100")
    wait_for_line(lighthouse, "listening at")
    token = wait_for_line(lighthouse, r"RHEA_JOB_TOKEN=(\w{32})")[1]
    logins = [[], ["--user", "rhea:wrong"], ["--user", f"rhea:{token}"], ["--oauth2-bearer", token]]
    for page in "", "status.json", "metrics", "end":
        assert [status_of(hosts, f"http://{FIRST}:29511/{page}", *login) for login in logins] == [401, 401, 200, 200]

    replica = ["run", "pretrain_fault_tolerant", *TRAINING, f"fault_tolerance.lighthouse=http://{FIRST}:29510"]
    wait_for_line(start(hosts, 1, *replica), "rejects this replica group")
    log = start(hosts, 1, *replica, RHEA_JOB_TOKEN=token)
    wait_until(lambda: logged_step("run/replica-0"), log.read_text)
    assert documented("a replica") == "its address towards the lighthouse"
    assert [listening(hosts, 0), listening(hosts, 1)] == [{FIRST}, {SECOND}]
