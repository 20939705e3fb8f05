"""`rhea --version` names the commit. A small project with Rhea's cmake/ folder goes through the states of a source tree."""
import pathlib
import re
import shutil

import pytest
from commands import run

from program import ROOT, require, rhea

pytestmark = pytest.mark.named("build.commit")

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(probe LANGUAGES CXX)
include(cmake/commit.cmake)
add_executable(probe main.cpp)
target_link_libraries(probe PRIVATE rhea_commit)
"""
MAIN = "#include <cstdio>\nnamespace rhea::cli { const char* commit(); }\nint main() { std::puts(rhea::cli::commit()); }\n"


def git(tree, *arguments):
    options = ["-c", "user.name=Test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    return run("git", *options, *arguments, cwd=tree).strip()


def commit(tree):
    git(tree, "add", "--all")
    git(tree, "commit", "--allow-empty", "--message=Change")
    return git(tree, "rev-parse", "HEAD")[:7]


def make_checkout(folder):
    tree = pathlib.Path(folder, "my checkout")
    shutil.copytree(ROOT / "cmake", tree / "cmake")
    shutil.copy(ROOT / ".gitattributes", tree)
    (tree / "cmake/archive_commit.txt").write_text("$Format:%H$\n")  # already filled in if ROOT is an archive
    for name, text in {"CMakeLists.txt": PROJECT, "main.cpp": MAIN, "read me.txt": "", ".gitignore": "/build\n"}.items():
        (tree / name).write_text(text)
    git(tree, "init")
    return tree, commit(tree)


def build(tree, expected):
    """Builds the tree, requires that its program names `expected`, and returns ninja's output."""
    if not (tree / "build").exists():
        run("cmake", "-S", tree, "-B", tree / "build", "-G", "Ninja")
    output = run("ninja", "-C", tree / "build")
    found = run(tree / "build/probe").strip()
    require(found == expected, f"{tree.name} names {found!r} instead of {expected!r}")
    return output


def the_program_names_a_commit():
    found = rhea("--version").stdout
    named = re.fullmatch(r"rhea \d+\.\d+\.\d+ \((?:([0-9a-f]{7})(-dirty)?|unknown commit)\)\n", found)
    require(named, f"rhea --version printed {found!r}")
    if (ROOT / ".git").exists():
        require(named[1] and git(ROOT, "cat-file", "-t", named[1]) == "commit", f"{found!r} is no commit of this checkout")


def a_checkout_follows_commits_and_edits(folder):
    tree, first = make_checkout(folder)
    build(tree, first)
    require("no work to do" in build(tree, first), "an unchanged tree was built again")
    (tree / "read me.txt").touch()
    (tree / "untracked.txt").touch()
    require("Building" not in build(tree, first), "a file was compiled although the commit is the same")
    (tree / "read me.txt").write_text("edited")
    build(tree, f"{first}-dirty")
    git(tree, "pack-refs", "--all")
    output = build(tree, commit(tree))
    require(output.count("Building") == 1 and "Re-running CMake" not in output, f"a commit must recompile one file:\n{output}")
    git(tree, "switch", "--detach", first)
    build(tree, first)
    (tree / "read me.txt").unlink()
    build(tree, f"{first}-dirty")


def a_worktree_names_its_own_commit(folder):
    tree, first = make_checkout(folder)
    worktree = pathlib.Path(folder, "worktree")
    git(tree, "worktree", "add", worktree)
    build(worktree, first)
    build(worktree, commit(worktree))


def copies_ignore_the_repository_around_them(folder):
    tree, first = make_checkout(folder)
    shutil.copytree(tree, tree / "copy", ignore=shutil.ignore_patterns(".git", "copy"))
    git(tree, "archive", "--prefix=archive/", "--output=source.tar", "HEAD")
    run("tar", "xf", "source.tar", cwd=tree)
    commit(tree)
    build(tree / "archive", first)
    build(tree / "copy", "unknown commit")
