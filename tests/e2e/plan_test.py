"""`rhea validate` plans for many ranks: what they send is what the network counts, and the layout that it proposes fits."""
import re
import subprocess
import time

import pytest
from program import BIN, require, rhea, small

GIB = 1 << 30
# In a network of its own, whose loopback counts only this job.
ALONE = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && "$@" >/dev/null && cat /proc/net/dev', "sh"]

# replicas, shards, and other settings. Rows of 8 tokens; the model is large enough that losses and headers do not count.
LAYOUTS = [
    (2, 1, {}),
    (1, 2, {}),
    (1, 3, dict(training__mixed_precision_param="bfloat16", training__global_batch_size=12)),
    (2, 2, dict(training__global_batch_size=16)),
    (2, 2, dict(training__global_batch_size=16, training__accumulate_unsharded="true")),
    (1, 2, dict(parallelism__fsdp_reshard_after_forward="never", model__name="gpt2", model__flavor="debugmodel", model__vocab_size=3000)),
]


def sent(command):
    """Bytes over loopback; None where we may not make networks."""
    result = subprocess.run([*ALONE, *map(str, command)], capture_output=True, text=True)
    if "unshare" in result.stderr or "ip:" in result.stderr:
        return None
    require(result.returncode == 0, result.stderr)
    return int(re.search(r"lo:\s*(\d+)", result.stdout)[1])


def traffic_is_as_planned(folder):
    for number, (replicas, shards, settings) in enumerate(LAYOUTS):
        ranks = replicas * shards

        def overrides(steps):
            return small(folder, **{"model__vocab_size": 3000, "tokenizer__vocab_size": 300, "training__seq_len": 8, **settings},
                         training__steps=steps, parallelism__data_parallel_replicate_degree=replicas, parallelism__data_parallel_shard_degree=shards,
                         checkpoint__enable="false", job__dump_folder=f"{folder}/sent-{number}-{steps}")

        planned = rhea("validate", "llama3/debugmodel", "--world", ranks, *overrides(2)).stdout
        planned = float(re.search(r"each rank sends and receives (\S+) GiB in a step", planned)[1]) * GIB
        totals = [sent([BIN / "rhea", "run", "pretrain", "--nproc", ranks, *overrides(steps)]) for steps in (1, 3)]
        if None in totals:
            print("  no networks of our own here: traffic is not measured")
            return
        measured = (totals[1] - totals[0]) / 2 / ranks
        print(f"  {replicas} x {shards}: {planned / 1e6:.2f} MB planned, {measured / 1e6:.2f} MB sent")
        require(abs(measured / planned - 1) < 0.03, f"{replicas} x {shards} {settings}: {planned:.0f} bytes planned, {measured:.0f} sent")


@pytest.mark.timing
def large_models_are_planned_at_once():
    """Without their data and tokenizers."""
    for model, memory in (("8B", 80), ("70B", 141)):
        for world in (8, 64, 512):
            arguments = ["validate", f"llama3/{model}", "--world", world, "--memory", memory, "job.device=cuda"]
            began = time.monotonic()
            said = rhea(*arguments, check=False)
            took = time.monotonic() - began
            proposal = None
            if said.returncode == 2:
                proposal = re.search(r": (\S.*) fits", said.stderr)
                require(proposal, said.stderr)
                said = rhea(*arguments, *proposal[1].split())
            traffic = re.search(r"traffic .*", said.stdout)[0]
            print(f"  {model} on {world} ranks of {memory} GiB, {took:.2f} s: {proposal[1] if proposal else 'as it is'}; {traffic}")
