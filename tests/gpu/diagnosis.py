"""Finds the part that fails a check, and the setting that avoids it, by running the check again without that part."""

import dataclasses
import re

from program import BIN
from side import CaseError

# The names that RHEA_DISABLE_KERNELS takes.
KERNELS = [
    "flash_attention",
    "efficient_attention",
    "decode_attention",
    "grouped_matmul",
    "rms_norm",
    "swiglu",
    "dropout",
    "dequantization",
    "adamw_8bit",
]
WITHOUT_NCCL = "comm.collectives=ordered"


@dataclasses.dataclass(frozen=True)
class Cause:
    part: str
    setting: str  # with which the check passes; empty: only the CPU helps


class Diagnosis:
    """A check is a Comparison or the Doctor of acceptance.py."""

    def __init__(self, device):
        self.device = device
        self.faulty_kernels = []
        self.causes_by_reason = {}  # one fault in the self-check fails every run alike

    def cause_of(self, check, reason):
        if reason not in self.causes_by_reason:
            self.causes_by_reason[reason] = self.nccl_cause(check) or self.kernel_cause(check) or self.other_cause(check, reason)
        cause = self.causes_by_reason[reason]
        return Cause(cause.part, cause.setting or f"{check.device_key}=cpu")

    def passes(self, check, disabled=(), setting=""):
        try:
            check.attempt(self.device.with_variables(RHEA_DISABLE_KERNELS=",".join(disabled)), [setting] if setting else [])
        except CaseError:
            return False
        return True

    def kernel_cause(self, check):
        """Disables all kernels, and then enables each one with which the check still passes."""
        disabled = self.faulty_kernels
        if not (disabled and self.passes(check, disabled)):
            if not self.passes(check, KERNELS):
                return None
            disabled = KERNELS
            for kernel in KERNELS:
                others = [each for each in disabled if each != kernel]
                disabled = others if self.passes(check, others) else disabled
        if not disabled:
            return Cause(f"{check.name}, which passed when it was repeated", "")
        self.faulty_kernels = disabled
        return Cause(f"the kernel {' and '.join(disabled)}", f"RHEA_DISABLE_KERNELS={','.join(disabled)}")

    def nccl_cause(self, check):
        return Cause("NCCL", WITHOUT_NCCL) if check.gpus > 1 and self.passes(check, setting=WITHOUT_NCCL) else None

    def other_cause(self, check, reason):
        has_alternative = check.alternative and self.passes(check, setting=check.alternative)
        return Cause(self.differing_op(check) or self.unknown_part(check, reason), check.alternative if has_alternative else "")

    @staticmethod
    def unknown_part(check, reason):
        return "the self-check at the start of every run" if "self-check" in reason else check.name

    def differing_op(self, check):
        preloaded = f"{self.device.variables.get('LD_PRELOAD', '')} {BIN.parent}/lib/libop_checker.so"
        try:
            check.attempt(self.device.with_variables(LD_PRELOAD=preloaded.strip()), [])
        except CaseError as error:
            if found := re.search(r"the first op that differs from the CPU: (\S+)", error.output):
                return f"libtorch's {found[1]}"
        return None
