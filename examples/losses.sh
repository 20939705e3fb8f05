# shellcheck shell=bash
# Reads and compares losses for same_loss.sh and fault_tolerance.sh.

# loss_at_step RUN STEP: prints the loss that the run has logged last for this step, or fails.
loss_at_step() {
  if ! sed -nE "/\"step\":$2,/s/.*\"loss\":([0-9][^,}]*).*/\1/p" "$1/metrics.jsonl" | tail -1 | grep .; then
    echo "$1 has no loss for step $2." >&2
    return 1
  fi
}

# require_same_loss A B: fails unless they differ only by rounding, as when gradients add up in another order.
require_same_loss() {
  if ! LC_ALL=C awk -v a="$1" -v b="$2" 'BEGIN { exit !(a - b < 1e-4 && b - a < 1e-4) }'; then
    echo "The losses $1 and $2 differ by more than rounding." >&2
    return 1
  fi
}
