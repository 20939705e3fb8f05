#!/usr/bin/env bash
# Prints how many compilers or tests may run at once: one per CPU, but no more than fit in memory. CMAKE_BUILD_PARALLEL_LEVEL
# overrides it. The optional argument is a folder with stand-ins for /proc and /sys.
set -euo pipefail
root=${1:-}
bytes_per_job=2000000000

# Prints the memory limits of a cgroup and its ancestors, as a container or a Slurm job sets them.
cgroup_limits() {
  local mount=$1 group=$2/ file=$3
  while [[ $group == */* ]]; do
    group=${group%/*}
    cat "$root$mount$group/$file" 2>/dev/null || true
  done
}

memory_limits() {
  local kib controllers group
  read -r _ kib _ < <(grep ^MemTotal: "$root/proc/meminfo")
  echo $((kib * 1024))
  [ -r "$root/proc/self/cgroup" ] || return 0
  while IFS=: read -r _ controllers group; do
    case $controllers in
      "") cgroup_limits /sys/fs/cgroup "$group" memory.max ;;
      memory) cgroup_limits /sys/fs/cgroup/memory "$group" memory.limit_in_bytes ;;
    esac
  done <"$root/proc/self/cgroup"
}

if [ -n "${CMAKE_BUILD_PARALLEL_LEVEL:-}" ]; then
  if [[ ! $CMAKE_BUILD_PARALLEL_LEVEL =~ ^[1-9][0-9]*$ ]]; then
    echo "CMAKE_BUILD_PARALLEL_LEVEL must be a positive number, not $CMAKE_BUILD_PARALLEL_LEVEL" >&2
    exit 2
  fi
  echo "$CMAKE_BUILD_PARALLEL_LEVEL"
  exit 0
fi
jobs=$(env -u OMP_NUM_THREADS -u OMP_THREAD_LIMIT nproc)
for bytes in $(memory_limits | grep -v max); do
  if ((bytes / bytes_per_job < jobs)); then
    jobs=$((bytes / bytes_per_job))
  fi
done
echo $((jobs > 0 ? jobs : 1))
