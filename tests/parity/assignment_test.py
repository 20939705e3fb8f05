"""What a quorum means for each of its groups, beside torchft's own manager."""
import random
import subprocess
import sys
from datetime import timedelta

import pytest
from torchft.coordination import ManagerClient, ManagerServer
from program import BIN, LONG

pytestmark = pytest.mark.scalable

SECONDS = timedelta(seconds=20)


def test_assignments_equal_those_of_torchft():
    quorums = 10_000 if LONG else 1000
    runner = subprocess.Popen([BIN / "assignment_runner"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    port, choose, healed = int(runner.stdout.readline()), random.Random(1), 0
    manager = ManagerServer(replica_id="group_5:self", lighthouse_addr=f"http://127.0.0.1:{port}", hostname="localhost", bind="127.0.0.1:0", store_addr="store-of-self",
                            world_size=1, heartbeat_interval=timedelta(seconds=10), connect_timeout=SECONDS, quorum_retries=0)
    client = ManagerClient(f"http://127.0.0.1:{manager.address().rpartition(':')[2]}", SECONDS)
    for number in range(quorums):
        theirs = client._quorum(group_rank=0, step=choose.randrange(3), checkpoint_metadata="", shrink_only=False, timeout=SECONDS, init_sync=True, commit_failures=0)
        source = theirs.recover_src_replica_rank if theirs.heal else -1
        expected = [theirs.replica_rank, theirs.replica_world_size, theirs.max_step, theirs.max_world_size, int(theirs.max_replica_rank is not None), theirs.store_address,
                    source, ",".join(map(str, theirs.recover_dst_replica_ranks))]
        ours = runner.stdout.readline().rstrip("\n").split(" ")
        if ours != [str(value) for value in expected]:
            sys.exit(f"quorum {number}:\nours   {ours}\ntheirs {expected}")
        healed += theirs.heal
    if not 0.1 < healed / quorums < 0.9:
        sys.exit(f"only {healed} of {quorums} quorums bring another state")
    print(f"{quorums} quorums, {healed} of them with another state: all the same")
