#!/usr/bin/env python3
"""A replica group as people write it with torchft, beside one of `rhea run pretrain_torchft`: Llama on random rows.

  torchft_group.py NAME STEPS_FILE RESULT     TORCHFT_LIGHTHOUSE in the environment

STEPS_FILE holds the last step; the group pauses while the file is empty.
Prints the number of groups after each step that was committed; writes the weights to RESULT (safetensors).
"""
import os
import pathlib
import sys
import time
import zlib
from datetime import timedelta

import torch
import torch.nn.functional as F
from safetensors.torch import save_file
from torch.distributed import TCPStore
from torchft import Manager, ProcessGroupGloo

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "parity"))
import parity  # noqa: E402

name, steps_file, result = sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3]
os.environ["RANK"], os.environ["WORLD_SIZE"] = "0", "1"
torch.set_num_threads(1)
parity.VOCAB = 300
rows = torch.Generator().manual_seed(zlib.crc32(name.encode()))
weights = {name: torch.nn.Parameter(tensor) for name, tensor in sorted(parity.llama_weights(32, 2, 2, 2, 96, tied=False, qk_norm=False).items())}
optimizer = torch.optim.AdamW(weights.values(), lr=1e-3, betas=(0.9, 0.95), weight_decay=0.1, fused=True)


def load(state):
    with torch.no_grad():
        for name, weight in weights.items():
            weight.copy_(state["model"][name])
    optimizer.load_state_dict(state["optim"])


def last_step():
    while not (text := steps_file.read_text()):
        print("paused", flush=True)
        time.sleep(0.05)
    return int(text)


last_step()
store = TCPStore("localhost", 0, is_master=True, wait_for_workers=False)
manager = Manager(pg=ProcessGroupGloo(timeout=timedelta(seconds=10)), load_state_dict=load,
                  state_dict=lambda: {"model": {name: weight.data for name, weight in weights.items()}, "optim": optimizer.state_dict()},
                  min_replica_size=1, replica_id=name, store_addr="localhost", store_port=store.port, rank=0, world_size=1, hostname="localhost",
                  timeout=timedelta(seconds=20))
while manager.current_step() < last_step():
    optimizer.zero_grad()
    manager.start_quorum()
    tokens = torch.randint(0, 300, (2, 33), generator=rows)
    logits = parity.llama(weights, tokens[:, :-1], torch.zeros(2, 32, dtype=torch.long), 2, 2, 2, qk_norm=False)
    F.cross_entropy(logits.flatten(0, 1), tokens[:, 1:].flatten()).backward()
    for weight in weights.values():
        manager.allreduce(weight.grad).wait()
    if manager.should_commit():
        optimizer.step()
        print(manager.num_participants(), flush=True)
        time.sleep(0.2 if manager.num_participants() == 1 else 0)  # leaves steps for a group that rejoins
save_file({name: weight.data for name, weight in weights.items()}, result)
os._exit(0)
