"""With RHEA_TOOLCHAIN=system, tools/setup.sh rejects an unsuitable system before it installs anything.

Scripts play the system's programs.
"""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
APT = {"apt-get": "echo apt-get was run", "dpkg-query": "true", "apt-cache": "true"}


def run_on(programs, script="setup.sh"):
    with tempfile.TemporaryDirectory() as folder:
        for name in ("bash", "dirname", "grep", "head", "sort"):
            pathlib.Path(folder, name).symlink_to(shutil.which(name))
        for name, body in ({"uname": "echo Linux aarch64"} | programs).items():
            pathlib.Path(folder, name).write_text(f"#!/bin/sh\n{body}\n")
            pathlib.Path(folder, name).chmod(0o755)
        environment = {"PATH": folder, "RHEA_TOOLCHAIN": "system"}
        return subprocess.run([ROOT / "tools" / script], env=environment, capture_output=True, text=True, check=False)


class CheckSystem(unittest.TestCase):
    def assert_rejected(self, programs, *messages):
        result = run_on(programs)
        self.assertEqual((result.returncode, result.stdout), (1, ""))
        for message in messages:
            self.assertIn(message, result.stderr)

    def test_rejects_other_operating_systems(self):
        self.assert_rejected({"uname": "echo Darwin arm64"}, "Darwin arm64 is not supported")

    def test_lists_old_versions_whether_installed_or_offered_by_apt(self):
        programs = APT | {"cmake": "echo cmake version 3.9.1", "apt-cache": '[ $2 = g++ ] && echo " Candidate: 4:11.2.0-1"'}
        self.assert_rejected(programs, "cmake 3.9 is too old", "g++ 11.2 is too old")

    def test_lists_missing_dependencies_without_apt(self):
        self.assert_rejected({}, "cmake is missing", "ninja is missing", "simdjson are missing")

    def test_accepts_a_fresh_system_with_apt(self):
        self.assertEqual(run_on(APT, "check_system.sh").returncode, 0)
