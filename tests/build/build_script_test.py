"""What tools/build.sh prints, and how many jobs it starts. Stand-ins play CMake, Ninja, nproc, /proc and /sys."""

import contextlib
import os
import pty
import shutil
import subprocess

import pytest
from program import ROOT

pytestmark = pytest.mark.named("build.script")

BUILD = ["tools/build.sh", "release", "programs"]
IDLE = "echo ninja: Entering directory build; echo '[0/2 0.1s] Re-checking globbed directories...'; echo ninja: no work to do."
GB = 10**9


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(f"{text}\n")


def stand_in(name, script):
    write(f"bin/{name}", f"#!/bin/sh\n{script}")
    os.chmod(f"bin/{name}", 0o755)


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    shutil.copytree(ROOT / "tools", tmp_path / "tools")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    monkeypatch.setenv("TERM", "xterm")
    for name in ("RHEA_TORCH_DIR", "RHEA_PYTHON", "RHEA_SIMD", "CMAKE_BUILD_PARALLEL_LEVEL"):
        monkeypatch.delenv(name, raising=False)
    stand_in("cmake", 'echo "$*" | tee -a calls; mkdir -p build; touch build/build.ninja; tools/count_jobs.sh >build/jobs.txt')


def build(ninja):
    stand_in("ninja", ninja)
    result = subprocess.run(BUILD, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return result.returncode, result.stdout


def build_on_a_terminal(ninja):
    """Returns the exit status, and the lines that stay on the screen."""
    stand_in("ninja", ninja)
    screen, terminal = pty.openpty()
    process = subprocess.Popen(BUILD, stdout=terminal, stderr=terminal)
    os.close(terminal)
    output = b""
    with contextlib.suppress(OSError), open(screen, "rb", buffering=0) as file:
        while chunk := file.read(4096):
            output += chunk
    lines = [line.split("\r\033[K")[-1] for line in output.decode().split("\r\n")]
    return process.wait(), [line for line in lines if line]


def test_a_failed_configuration_is_shown():
    stand_in("cmake", "echo Configuring; echo 'no compiler' >&2; exit 1")
    assert build("") == (1, "Configuring\nno compiler\n")


def test_a_warning_of_the_configuration_is_shown():
    stand_in("cmake", r"printf 'Configuring\nCMake Warning at a.cmake:\n  Cannot download\n\nDone\n'")
    assert build(IDLE) == (0, "CMake Warning at a.cmake:\n  Cannot download\n\n")


def test_nothing_is_printed_without_work():
    assert build(IDLE) == (0, "")
    assert build_on_a_terminal(IDLE) == (0, [])


def test_a_failed_build_is_shown():
    lines = "[1/2 0.2s] Building a.o\na.cpp:1: error\n"
    assert build(f"printf '{lines}'; exit 1") == (1, f"build: build\n{lines}")


@pytest.mark.timeout(60)
def test_lines_are_not_held_back():
    stand_in("ninja", "echo first; until [ -e go ]; do sleep 0.05; done; echo second")
    with subprocess.Popen(BUILD, stdout=subprocess.PIPE, text=True) as process:
        lines = [process.stdout.readline(), process.stdout.readline()]
        write("./go", "")
        assert [*lines, process.stdout.read()] == ["build: build\n", "first\n", "second\n"]


def test_a_terminal_gets_one_progress_line_and_the_errors():
    build(IDLE)
    steps = 'for i in $(seq 99); do echo "[$i/100 0.1s] Building a.o"; done'
    status, (error, progress) = build_on_a_terminal(f"{steps}; printf a.cpp:1:; sleep 1.2; echo ' error'; exit 1")
    assert (status, error) == (1, "a.cpp:1: error")
    assert progress.startswith("build: 99 of 100 steps")


def test_changed_settings_configure_again(tmp_path, monkeypatch):
    build(IDLE)
    build(IDLE)
    monkeypatch.setenv("CMAKE_BUILD_PARALLEL_LEVEL", "999")
    assert "-j 999" in build('echo "$*"')[1]
    monkeypatch.setenv("RHEA_SIMD", "all")
    build(IDLE)
    assert (tmp_path / "calls").read_text().splitlines() == ["--preset release", "-B build", "-B build -DRHEA_SIMD=all"]


@pytest.mark.parametrize(
    ("memory", "cgroup", "limits", "jobs"),
    [
        (64 * GB, "0::/", {"memory.max": "max"}, 16),
        (9 * GB, "0::/", {}, 4),
        (1 * GB, "0::/", {}, 1),
        (64 * GB, "0::/", {"memory.max": 5 * GB}, 2),
        (64 * GB, "0::/job/step", {"job/memory.max": 7 * GB, "job/step/memory.max": "max"}, 3),
        (64 * GB, "4:memory:/job", {"memory/job/memory.limit_in_bytes": 10 * GB, "memory/memory.limit_in_bytes": 2**63 - 1}, 5),
    ],
)
def test_the_jobs_fit_in_memory(memory, cgroup, limits, jobs):
    stand_in("nproc", "echo 16")
    write("proc/meminfo", f"MemTotal:   {memory // 1024} kB")
    write("proc/self/cgroup", cgroup)
    for name, limit in limits.items():
        write(f"sys/fs/cgroup/{name}", limit)
    assert int(subprocess.check_output(["tools/count_jobs.sh", "."])) == jobs
