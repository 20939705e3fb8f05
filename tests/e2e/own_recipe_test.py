"""Recipes and programs of one's own: what is started is always made of the files as they are now, and built only when needed."""
import os
import pathlib
import re
import shutil
import subprocess
import time

from program import BIN, require
from server import wait_for

BUILDING = re.compile(r"\bbuilding ")


def write(path, text, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
    return path


class Recipe:
    """A recipe that prints a number from a header, and a cache of its own."""

    SOURCE = '#include {}\n#include <cstdio>\nint main() {{ std::printf("%d\\n", kAnswer); }}\n'

    def __init__(self, folder, header='"answer.h"', **environment):
        self.folder = pathlib.Path(folder)
        self.source = write(self.folder / "mine.cpp", self.SOURCE.format(header))
        self.environment = dict(os.environ, XDG_CACHE_HOME=f"{folder}/cache", **environment)

    def answer(self, number, header="answer.h"):
        return write(self.folder / header, f"inline constexpr int kAnswer = {number};\n")

    def command(self, name="mine.cpp"):
        return [BIN / "rhea", "run", name]

    def start(self, name="./mine.cpp", **environment):
        return subprocess.Popen(self.command(name), cwd=self.folder, env={**self.environment, **environment}, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def expect(self, number, builds, why, **arguments):
        out, said = self.start(**arguments).communicate(timeout=120)
        require(out == f"{number}\n", f"{why}: expected {number}, got {out!r}\n{said}")
        require(len(BUILDING.findall(said)) == builds, f"{why}: expected {builds} builds\n{said}")


def test_headers_of_its_own(folder):
    recipe = Recipe(folder)
    recipe.answer(1)
    recipe.expect(1, 1, "the first start")
    recipe.expect(1, 0, "an unchanged recipe")
    recipe.expect(1, 0, "a missing folder for temporary files", TMPDIR="/nowhere")
    recipe.expect(1, 0, "the same file by another path", name=f"{folder}/../{pathlib.Path(folder).name}/mine.cpp")
    recipe.answer(2)
    recipe.expect(2, 1, "another number in the header")
    recipe.answer(2)
    recipe.expect(2, 0, "a header written again with the same bytes")
    write(recipe.folder / "answer.h", '#include "parts/more #1.h"\n')
    recipe.answer(3, "parts/more #1.h")
    recipe.expect(3, 1, "a header of a header")
    recipe.answer(4, "parts/more #1.h")
    recipe.expect(4, 1, "a change in the header's header")


def test_headers_from_elsewhere(folder):
    recipe = Recipe(folder, CPATH=f"{folder}/near:{folder}/far")
    (recipe.folder / "near").mkdir()
    recipe.answer(1, "far/answer.h")
    recipe.expect(1, 1, "a header on the search path")
    recipe.answer(2, "far/answer.h")
    recipe.expect(2, 1, "a change in a library's header")
    recipe.answer(3, "near/answer.h")
    recipe.expect(3, 1, "a new header earlier on the search path")
    recipe.answer(4, "answer.h")
    recipe.expect(4, 1, "a new header beside the recipe")
    recipe.expect(4, 0, "nothing new")
    write(recipe.source, '#if __has_include("option.h")\n#include "option.h"\n#else\n' + recipe.SOURCE.format('"answer.h"') + "#endif\n")
    recipe.expect(4, 1, "a changed recipe")
    write(recipe.folder / "option.h", recipe.SOURCE.format('"near/answer.h"'))
    recipe.expect(3, 1, "a header that the recipe looks for")


def open_once_it_is_read(pipe):
    """Returns the writing end, or None while the pipe has no reader."""
    try:
        return os.open(pipe, os.O_WRONLY | os.O_NONBLOCK)
    except OSError:
        return None


def test_a_header_that_changes_while_it_is_compiled(folder):
    """The compiler has read answer.h when it waits at gate.h, which is a pipe at first."""
    recipe = Recipe(folder)
    recipe.answer(1)
    gate, pipe, empty = recipe.folder / "gate.h", recipe.folder / "pipe", write(recipe.folder / "empty.h", "")
    os.mkfifo(pipe)
    gate.symlink_to(pipe)
    write(recipe.source, recipe.SOURCE.format('"answer.h"') + '#include "gate.h"\n')
    process = recipe.start()
    writing_end = wait_for(lambda: open_once_it_is_read(pipe), "the compiler to reach gate.h")
    recipe.answer(2)
    gate.unlink()
    gate.symlink_to(empty)
    os.close(writing_end)
    out, said = process.communicate(timeout=120)
    require(out == "1\n", f"the header did not change during the build: {out!r}\n{said}")
    recipe.expect(2, 1, "a header that changed during the last build")


def test_several_at_once(folder):
    recipe = Recipe(folder)
    recipe.answer(7)
    results = [process.communicate(timeout=120) for process in [recipe.start() for _ in range(4)]]
    require([out for out, _ in results] == ["7\n"] * 4, f"four at once: {results}")
    builds = sum(len(BUILDING.findall(said)) for _, said in results)
    require(builds == 1, f"four at once built it {builds} times")


def test_unused_programs_are_removed(folder):
    recipe = Recipe(folder)
    recipe.answer(1)
    recipe.expect(1, 1, "the first start")
    cache = recipe.folder / "cache/rhea/recipes"
    (used,) = cache.iterdir()
    month, old, recent = 30 * 86400, write(cache / "old/mine", ""), write(cache / "recent/mine", "")
    os.utime(used, (0, time.time() - 2 * month))
    os.utime(old.parent, (0, time.time() - month - 3600))
    os.utime(recent.parent, (0, time.time() - month + 3600))
    recipe.expect(1, 0, "a program that was not used for long")
    shutil.copy(recipe.source, recipe.folder / "other.cpp")
    recipe.expect(1, 1, "another recipe", name="other.cpp")
    require(not old.exists(), "a program that nobody used for a month is still there")
    require(recent.exists() and used.exists(), "a program that is in use was removed")


# Runs the command with a home of its own in the password database.
WITH_HOME = 'echo "user:x:$(id -u):0::$1:/bin/sh" >"$2/passwd"; mount --bind "$2/passwd" /etc/passwd; shift 2; exec "$@"'


def test_without_a_home(folder):
    recipe = Recipe(folder)
    recipe.answer(5)
    temporary = recipe.folder / "tmp"
    temporary.mkdir()
    environment = {key: value for key, value in recipe.environment.items() if key not in ("HOME", "XDG_CACHE_HOME")}
    environment["TMPDIR"] = str(temporary)

    def run(home):
        return subprocess.run(["unshare", "-rm", "bash", "-ec", WITH_HOME, "home", home, folder, *recipe.command()], env=environment,
                              cwd=folder, capture_output=True, text=True, timeout=120)

    (recipe.folder / "home").mkdir()
    result = run(f"{folder}/home")
    require(result.stdout == "5\n", f"with a home in the password database: {result}")
    require((recipe.folder / "home/.cache/rhea/recipes").is_dir() and not any(temporary.iterdir()), "the home is not used")
    result = run("/proc/nowhere")
    (cache,) = temporary.iterdir()
    require(result.stdout == "5\n" and cache.stat().st_mode & 0o777 == 0o700, f"without any home: {result}")
    # Somebody else was there first, and has put a program in this one's place.
    cache.rename(recipe.folder / "theirs")
    for plant in (lambda: cache.symlink_to(recipe.folder / "theirs"), lambda: write(cache, "")):
        plant()
        result = run("/proc/nowhere")
        require(result.returncode == 1 and result.stdout == "" and "XDG_CACHE_HOME=" in result.stderr, f"a planted folder: {result}")
        cache.unlink()


def test_a_cache_where_nothing_may_be_started(folder):
    recipe = Recipe(folder)
    recipe.answer(5)
    (recipe.folder / "cache").mkdir()
    mounted = ["unshare", "-rm", "bash", "-ec", 'mount -t tmpfs -o noexec none cache; exec "$@"', "mounted", *recipe.command()]
    result = subprocess.run(mounted, env=recipe.environment, cwd=folder, capture_output=True, text=True, timeout=120)
    require(result.returncode == 1 and "programs cannot be started from this folder" in result.stderr, f"noexec: {result}")


def test_programs_start_as_they_are(folder):
    recipe = Recipe(folder, LOG_RANK="all")
    script = write(recipe.folder / "train", '#!/bin/sh\necho "rank $RANK of $WORLD_SIZE: $*"\n', 0o755)

    def run(*arguments):
        result = subprocess.run([BIN / "rhea", "run", *arguments], cwd=folder, env=recipe.environment, capture_output=True, text=True, timeout=120)
        require(result.returncode == 0, f"{arguments}: {result}")
        return sorted(result.stdout.splitlines())

    for command in (["./train", "--nproc", "2"], ["--nproc", "2", "./train"]):
        said = run(*command, "a b", "--config", "x.json")
        require(said == [f"rank {rank} of 2: a b --config x.json" for rank in (0, 1)], f"a script on two ranks: {said}")
    shutil.copy("/bin/echo", recipe.folder / "echo")
    require(run("./echo", "one", "--help") == ["one --help"], "an ELF program")
    require(run(script, "x") == ["rank  of : x"], "a program by its whole path")
    recipe.answer(6)
    recipe.source.chmod(0o755)
    require(run("mine.cpp") == ["6"], "a source that is called executable")
