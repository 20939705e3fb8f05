"""tools/setup.sh in a scratch checkout, with stand-ins for pip, apt and micromamba. Nothing is downloaded."""

import os
import pty
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CPU_INDEX = "--index-url https://download.pytorch.org/whl/cpu"
DRIVER_FILES = ["/proc/driver/nvidia/version", "/usr/lib/wsl/lib/libcuda.so.1"]
HAS_DRIVER = bool(shutil.which("nvidia-smi")) or any(map(os.path.exists, DRIVER_FILES))
without_driver = pytest.mark.skipif(HAS_DRIVER, reason="this machine has an NVIDIA driver")

PYTHON = """
if [ "$3" = config ]; then
  [ -z "$REAL_PYTHON" ] || exec "$REAL_PYTHON" "$@"
  echo "$SETTINGS"
  exit
fi
echo "$*" >>pip.log
if [[ $FAIL_ON && $* == *"$FAIL_ON"* ]]; then
  [ -z "$CTRL_C" ] || { trap '' INT && kill -INT 0; }
  echo "ERROR: no matching distribution" >&2
  exit 1
fi
[[ ! $* =~ --target\\ ([^ ]+) ]] || mkdir -p "${BASH_REMATCH[1]}"
[[ $* == *--quiet* ]] || echo "pip's progress"
"""
STAND_INS = {
    ".venv/bin/python": PYTHON,
    ".venv/trackers/bin/python": PYTHON,
    "bin/apt-get": '[[ $* != *Status-Fd=1* ]] || echo "dlstatus:1:42.5000:apt\'s progress"',
    "bin/dpkg-query": '[ -n "$NO_PACKAGES" ] || printf "%s installed\\n" "$@"',
    "bin/id": "echo 0",
    "bin/micromamba": 'mkdir -p .toolchain .venv/ollama; [[ $* == *--quiet* ]] || echo "conda\'s progress"',
    "bin/uname": "echo Linux x86_64",
    "tools/check_system.sh": "",
    "tools/wordnet_path.sh": "echo /dev/null",
}


class Checkout:
    def __init__(self, root):
        self.root = root
        shutil.copytree(ROOT / "tools", root / "tools")
        (root / "tools/debian-packages.txt").write_text("cmake\n")
        for name, body in STAND_INS.items():
            self.add_script(name, body)

    def add_script(self, name, body=""):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/usr/bin/env bash\n{body}\n")
        path.chmod(0o755)

    def run(self, *arguments, status=0, stdout=subprocess.PIPE, **variables):
        (self.root / "pip.log").write_text("")
        env = {"PATH": f"{self.root}/bin:{os.defpath}", "RHEA_TOOLCHAIN": "system", **variables}
        command = [self.root / "tools/setup.sh", *arguments]
        result = subprocess.run(command, env=env, stdout=stdout, stderr=subprocess.STDOUT, text=True, start_new_session=True)
        assert result.returncode == status, result.stdout
        return result.stdout

    def run_on_terminal(self, **variables):
        reader, writer = pty.openpty()
        with open(reader) as screen, open(writer, "w") as terminal:
            self.run(stdout=terminal, **variables)
            print("\nend", file=terminal, flush=True)
            return "".join(iter(screen.readline, "end\n"))

    def pip_calls(self, containing=""):
        """Returns the arguments of each `pip install` of the last run."""
        return [line for line in (self.root / "pip.log").read_text().splitlines() if containing in line]


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


@without_driver
@pytest.mark.parametrize("variables", [{}, {"RHEA_PIP_ARGS": "--no-input --prefer-binary"}, {"SETTINGS": "global.timeout='9'"}])
def test_cpu_build_without_a_driver(checkout, variables):
    output = checkout.run(**variables)
    wheel, dependencies = checkout.pip_calls("requirements.txt")
    assert CPU_INDEX in wheel and "--no-deps" in wheel
    assert CPU_INDEX not in dependencies
    assert "CPU build" in output and "tools/setup.sh --cuda" in output


@without_driver
def test_falls_back_on_pypi_after_one_attempt(checkout):
    output = checkout.run(FAIL_ON=CPU_INDEX)
    attempt, fallback = checkout.pip_calls("requirements.txt")
    assert "--retries 0" in attempt and "--index-url" not in fallback
    assert "PyPI" in output and "ERROR" not in output
    assert "no matching distribution" in output


@without_driver
def test_ctrl_c_does_not_fall_back(checkout):
    checkout.run_on_terminal(FAIL_ON=CPU_INDEX, CTRL_C="1", status=130)
    assert len(checkout.pip_calls("requirements.txt")) == 1


@pytest.mark.parametrize(
    ("gpus", "file", "index"),
    [
        ("", "requirements-cuda.txt", None),
        ("580.65.06, 12.0", "requirements-cuda.txt", None),
        ("580.65.06, 8.9\n580.65.06, 7.0", "requirements-cuda12.txt", "cu126"),
        ("535.183.01, 9.0", "requirements-cuda12.txt", "cu126"),
        ("470.256.02", "requirements.txt", "cpu"),
        ("570.86.10, 12.0", "requirements.txt", "cpu"),
    ],
)
def test_the_build_fits_the_driver_and_gpus(checkout, gpus, file, index):
    checkout.add_script("bin/nvidia-smi", f"echo '{gpus}'")
    assert ("Update the driver" in checkout.run()) == (index == "cpu")
    call = checkout.pip_calls(file)[0]
    assert f"whl/{index}" in call if index else "index" not in call
    (checkout.root / "bin/nvidia-smi").unlink()  # as on a login node
    checkout.run()
    assert not checkout.pip_calls()


@pytest.mark.parametrize(
    "arguments", ["-i URL", "--pre --index-url=URL", "--extra-index-url URL", "-f DIR", "--find-links DIR", "--no-index"]
)
def test_index_in_pip_args_is_kept(checkout, arguments):
    checkout.run(RHEA_PIP_ARGS=arguments)
    (call,) = checkout.pip_calls("requirements.txt")
    assert arguments in call


@pytest.mark.parametrize("key", ["global.index-url", "install.extra-index-url", "global.find-links", ":env:.no-index"])
def test_index_in_pip_config_is_kept(checkout, key):
    checkout.run(SETTINGS=f"global.timeout='9'\n{key}='1'")
    assert not checkout.pip_calls(CPU_INDEX)


def test_index_is_read_from_the_real_pip(checkout):
    checkout.run(REAL_PYTHON=sys.executable, PIP_CONFIG_FILE=os.devnull, PIP_INDEX_URL="file:///wheels", PIP_QUIET="1")
    assert not checkout.pip_calls(CPU_INDEX)


def test_an_old_gpu_without_its_index_trains_on_the_cpu_until_asked(checkout):
    checkout.add_script("bin/nvidia-smi", "echo 550.54, 7.0")
    assert "RHEA_PIP_ARGS=" in checkout.run(FAIL_ON="cuda12") and checkout.pip_calls("requirements.txt")
    (checkout.root / ".venv/lib/python3.11/site-packages/nvidia_nccl_cu13-2.29.7.dist-info").mkdir(parents=True)
    checkout.run("--cuda", FAIL_ON="cuda12", status=1)
    assert not checkout.pip_calls("uninstall")
    checkout.run("--cuda")
    assert checkout.pip_calls("--yes torch nvidia_nccl_cu13")
    checkout.add_script("bin/nvidia-smi")
    checkout.run("--cuda")
    assert not checkout.pip_calls()


def test_switch_to_cuda(checkout):
    checkout.run()
    (checkout.root / ".venv/lib/python3.11/site-packages/torch-2.13.0+cpu.dist-info").mkdir(parents=True)
    checkout.add_script("bin/nvidia-smi")
    assert "tools/setup.sh --cuda" in checkout.run()
    checkout.run("--cuda")
    assert checkout.pip_calls("requirements-cuda.txt")


def test_cuda_is_kept_when_the_pin_changes(checkout):
    checkout.run("--cuda")
    (checkout.root / "tools/requirements-cuda.txt").write_text("torch===99\n")
    checkout.run()
    (call,) = checkout.pip_calls()
    assert "requirements-cuda.txt" in call


@pytest.mark.parametrize("name", ["RHEA_TORCH_DIR", "RHEA_PYTHON"])
def test_own_torch(checkout, name):
    variables = {name: "elsewhere"}
    checkout.run(**variables)
    assert not checkout.pip_calls("requirements.txt")
    assert name in checkout.run("--cuda", status=2, **variables)
    checkout.run("--tests", **variables)
    assert checkout.pip_calls("requirements.txt")


def test_test_packages_are_installed_once_without_bytecode(checkout):
    assert "==" not in checkout.run("--tests")
    for name in "tests", "tokenizers", "models", "trackers":
        (call,) = checkout.pip_calls(f"requirements-{name}.txt")
        assert "--no-compile" in call
    assert checkout.run("--tests") == ""
    assert not checkout.pip_calls()


def test_the_core_tests_install_little(checkout):
    checkout.run()
    checkout.run("--core-tests")
    assert [call.rpartition("requirements-")[2].split()[0] for call in checkout.pip_calls()] == [
        "core-tests.txt",
        "templates.txt",
    ]


def test_changed_and_reverted_pins_are_installed(checkout):
    for version in 1, 2, 1:
        (checkout.root / "tools/requirements.txt").write_text(f"torch=={version}\n")
        checkout.run()
        assert checkout.pip_calls("requirements.txt")


@pytest.mark.parametrize(
    "file",
    [
        "requirements.txt",
        pytest.param("requirements-tests.txt", marks=pytest.mark.long),
        pytest.param("requirements-models.txt", marks=pytest.mark.long),
    ],
)
def test_failure_is_reported_and_retried(checkout, file):
    output = checkout.run("--tests", FAIL_ON=file, status=1)
    assert "ERROR" in output and file in output
    checkout.run("--tests")
    assert checkout.pip_calls(file)


def test_pyarrow_is_optional_and_tried_without_pip_args(checkout):
    assert "Parquet" in checkout.run(FAIL_ON="requirements-arrow.txt", RHEA_PIP_ARGS="-i URL")
    assert ["-i URL" in call for call in checkout.pip_calls("requirements-arrow.txt")] == [True, False]


@pytest.mark.parametrize("on_terminal", [True, False])
@pytest.mark.parametrize(("toolchain", "progress"), [("system", "42% apt's progress"), ("conda", "conda's progress")])
def test_progress_only_on_a_terminal(checkout, on_terminal, toolchain, progress):
    run = checkout.run_on_terminal if on_terminal else checkout.run
    output = run(RHEA_TOOLCHAIN=toolchain, NO_PACKAGES="1")
    assert (progress in output) == on_terminal
    assert ("pip's progress" in output) == on_terminal


def test_line_endings_of_a_windows_checkout(tmp_path):
    names = ["run_train.sh", ".ci/run", "tools/debian-packages.txt", "tools/check_layers.py", "tests/data/lf.txt"]
    files = dict.fromkeys(names, b"a\nb\n") | {"tests/data/crlf.txt": b"a\r\nb\r\n"}
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)
    for command in ["init"], ["add", "."], ["checkout-index", "--all", "--prefix=clone/"]:
        subprocess.run(["git", "-c", "core.autocrlf=true", *command], cwd=tmp_path, env={"PATH": os.environ["PATH"]}, check=True)
    assert {name: (tmp_path / "clone" / name).read_bytes() for name in files} == files
