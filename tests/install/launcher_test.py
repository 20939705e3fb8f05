"""The wheel's `rhea` command, with a script in place of the native program, and the versions in pyproject.toml."""
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import tomllib
import unittest

import pytest
from program import rhea

pytestmark = pytest.mark.named("build.launcher")

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Launcher(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "packaging/rhea_llm", self.folder / "venv/rhea_llm")
        self.write("venv/rhea_llm/native/share/rhea/torch_version.txt", "2.13.0\n")

    def write(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def install_torch(self, site, version):
        self.write(f"{site}/torch/__init__.py", "raise RuntimeError('importing torch takes seconds')")
        self.write(f"{site}/torch/version.py", f"__all__ = ['__version__']\n__version__ = '{version}'\n")

    def launch(self, script, *arguments, **variables):
        self.write("venv/rhea_llm/native/bin/rhea", f"#!/bin/sh\n{script}\n")
        command = [sys.executable, "-S", "-P", "-c", "from rhea_llm.launcher import main; main()", *arguments]
        environment = {"PYTHONPATH": f"{self.folder}/venv:{self.folder}/system"} | variables
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    def test_passes_arguments_and_exit_status(self):
        self.install_torch("venv", "2.13.0+cu130")
        result = self.launch('echo "$1|$LD_LIBRARY_PATH"; exit 2', "a b")
        self.assertEqual((result.returncode, result.stdout), (2, "a b|\n"))

    def test_restores_sigpipe(self):
        self.install_torch("venv", "2.13.0")
        self.assertEqual(self.launch("kill -PIPE $$").returncode, -signal.SIGPIPE)

    def test_finds_torch_in_another_site_packages(self):
        self.install_torch("system", "2.13.0+cpu")
        torch = self.folder / "system/torch"
        self.assertEqual(self.launch("echo $LD_LIBRARY_PATH $RHEA_TORCH_DIR").stdout, f"{torch}/lib {torch}\n")

    def test_prefers_its_own_torch_to_the_environments(self):
        self.install_torch("venv", "2.13.0+cpu")
        self.install_torch("system", "2.11.0+cu128")
        paths = {"PYTHONPATH": f"{self.folder}/system:{self.folder}/venv"}
        paths["LD_LIBRARY_PATH"] = "/driver"
        result = self.launch("echo $LD_LIBRARY_PATH $RHEA_TORCH_DIR", **paths)
        self.assertEqual(result.stdout, f"/driver {self.folder}/venv/torch\n")

    def test_rejects_a_missing_or_different_torch(self):
        self.assertIn("has no torch. Run: pip install torch==2.13.0", self.launch("true").stderr)
        self.install_torch("venv", "2.14.1")
        self.assertIn("has torch 2.14.1", self.launch("true").stderr)


class Metadata(unittest.TestCase):
    def test_versions_match_the_source_build(self):
        settings = tomllib.loads((ROOT / "pyproject.toml").read_text())
        pins = [(ROOT / "tools" / name).read_text().strip() for name in ("requirements.txt", "requirements-arrow.txt")]
        self.assertEqual(settings["project"]["dependencies"], pins)
        self.assertLess(set(pins), set(settings["build-system"]["requires"]))
        source = settings["tool"]["scikit-build"]["metadata"]["version"]
        version = re.search(source["regex"], (ROOT / source["input"]).read_text())["value"]
        self.assertIn(f"rhea {version} ", rhea("--version").stdout)
