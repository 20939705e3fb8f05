"""Remembers which clang-tidy runs have passed, by the content of all that they read. Clones in other folders share it."""

import functools
import hashlib
import json
import os
import shlex
import tempfile
import time
from pathlib import Path


@functools.cache
def hash_file(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else ""


class TidyCache:
    def __init__(self, root: Path, checked: set[Path]) -> None:
        self.root = root
        self.checked = checked
        self.started = time.time()
        self.folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "rhea/clang-tidy"
        self.folder.mkdir(parents=True, exist_ok=True)

    def entry(self, description: str) -> Path:
        return self.folder / hashlib.sha256(description.replace(str(self.root), "").encode()).hexdigest()

    def state(self, name: str) -> str:
        """Returns a header's hash, and whether its findings are reported."""
        path = self.root / name
        return f"{hash_file(path)} {Path(os.path.normpath(path)) in self.checked}"

    def has_passed(self, description: str) -> bool:
        entry = self.entry(description)
        return entry.exists() and all(self.state(name) == state for name, state in json.loads(entry.read_text()).items())

    def record_pass(self, description: str, depfile: Path) -> None:
        _target, _source, *headers = shlex.split(depfile.read_text().replace("\\\n", " "))
        if any(os.path.getmtime(header) >= self.started for header in headers):
            return  # it may have been edited after clang-tidy read it
        names = [header.removeprefix(f"{self.root}/") for header in headers]
        with tempfile.NamedTemporaryFile("w", dir=self.folder, delete=False) as file:
            json.dump({name: self.state(name) for name in names}, file)
        os.replace(file.name, self.entry(description))
