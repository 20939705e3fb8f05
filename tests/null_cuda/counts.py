"""Sums the events that the null runtime logs:

kernel NAME                      a launch, copy or memset
gemm FLOPS BYTES ELEMENT_BYTES   a launch through cuBLAS
op NAME LAUNCHES BYTES           the op or fused kernel that made the launches before it, and the size of its inputs and outputs
nccl NAME, sync                  a collective; the host waits for the device
gloo NAME                        a message or collective on the host
communicator                     NCCL has made one
reserved BYTES GPU, full         after cudaMalloc() or cuMemCreate(); one of them has failed
allocated BYTES                  a new peak of the caching allocator's tensors
"""

import collections

MATMULS = {"mm", "bmm", "addmm", "addmm_", "baddbmm"}
UPDATE = "_fused_adamw_"
# Clipping belongs to the optimizer step. PyTorch always rescales; Rhea does so above max_norm, which no norm here reaches.
OPTIMIZER_STEP = {"_foreach_norm", "_foreach_mul_", "_foreach_add_", UPDATE, "adamw_ranges", "adamw_8bit", "adamw_32bit"}
ATTENTION_CALLS = ("attention_forward", "decode_merge")
# The cost model: rates that are assumed for an RTX 4090.
FLOPS_BY_ELEMENT_BYTES = {2: 150e12, 4: 50e12}
BYTES_PER_SECOND = 900e9
SECONDS_PER_LAUNCH = 2e-6


class Counts:
    def __init__(self, events):
        self.events = events
        self.gemms = [tuple(map(int, event)) for event in self.of("gemm")]
        self.ops = [(name, int(launches), int(size)) for name, launches, size in self.of("op") if name not in MATMULS]
        self.launches = len(self.of("kernel")) + len(self.gemms)
        self.synchronizations = len(self.of("sync"))
        self.collectives = collections.Counter(name for (name,) in self.of("nccl"))
        self.calls = collections.Counter(name for name, _, _ in self.ops)

    def of(self, kind):
        return [event[1:] for event in self.events if event[0] == kind]

    def peak(self, kind):
        """Returns the most bytes that were "allocated" or "reserved"."""
        return max(int(event[0]) for event in self.of(kind))

    def all_bytes(self):
        return sum(size for _, size, _ in self.gemms) + sum(size for _, _, size in self.ops)

    def other_bytes_by_op(self):
        """Returns those outside matmuls, the attention kernel and the optimizer step."""
        sizes = collections.Counter()
        for name, _, size in self.ops:
            if name not in OPTIMIZER_STEP and "attention" not in name:
                sizes[name] += size
        return sizes

    def other_bytes(self):
        return self.other_bytes_by_op().total()

    def attention_calls(self):
        return {name: count for name, count in self.calls.items() if name.endswith(ATTENTION_CALLS)}

    def modelled_cost(self):
        """Gives each launch the time of its FLOPs, of its bytes or of a launch, whichever is longest. Only for ratios."""
        cost = sum(max(size / BYTES_PER_SECOND, launches * SECONDS_PER_LAUNCH) for _, launches, size in self.ops)
        for flops, size, element_bytes in self.gemms:
            cost += max(flops / FLOPS_BY_ELEMENT_BYTES[element_bytes], size / BYTES_PER_SECOND, SECONDS_PER_LAUNCH)
        return cost

    def between(self, *mark):
        """Returns the stretches between events that begin like `mark`. Marks with no matmul between them count as one."""
        ends, has_matmul = [], True
        for index, event in enumerate(self.events):
            has_matmul = has_matmul or event[0] == "gemm"
            if has_matmul and tuple(event[: len(mark)]) == mark:
                ends.append(index)
                has_matmul = False
        return [Counts(self.events[begin:end]) for begin, end in zip(ends, ends[1:], strict=False)]

    def training_step(self):
        """Returns the second step. The first one also tries kernels."""
        return self.between("op", UPDATE)[0]

    def third_step(self):
        """Also for AdamW8bit, whose first update checks its kernels."""
        return self.between("op", UPDATE if UPDATE in self.calls else "adamw_8bit")[1]

    def forward_passes(self, layers):
        """Splits inference at the attention call of the last layer."""
        calls = [index for index, event in enumerate(self.events) if event[0] == "op" and event[1].endswith(ATTENTION_CALLS)]
        ends = calls[::-layers][::-1]
        return [Counts(self.events[begin:end]) for begin, end in zip(ends, ends[1:], strict=False)]


def read_counts(path):
    return Counts([line.split() for line in path.read_text().split("\n")[:-1]])
