"""A run keeps its recipe's headers, and a resume and replicas compare them. Compiling is slow, so one test has many steps."""

import pathlib
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest
from indexed_test import SETTINGS, train
from program import BIN, ROOT, losses, rhea, tiny, write_texts
from replica_job import lighthouse_for
from tiny_base import require_error, warnings_of

HEADER = "inline constexpr int kUnused = {};\n"


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "programs"))


def write_project(number):
    source, header = pathlib.Path("project/src/mine.cpp"), pathlib.Path("project/common/loss.h")
    for path in source, header:
        path.parent.mkdir(parents=True, exist_ok=True)
    source.write_text('#include "../common/loss.h"\n' + (ROOT / "tests/e2e/indexed_runner.cpp").read_text())
    header.write_text(HEADER.format(number))
    return source


def together(recipes, settings, env=None):
    def start(number):
        return rhea("run", recipes[number], *settings, *job, f"fault_tolerance.replica_id={number}", env=env, check=False)

    with lighthouse_for(2) as job, ThreadPoolExecutor() as pool:
        return list(pool.map(start, range(2)))


def recipe_warnings(result):
    return warnings_of(result, "recipe's") + warnings_of(result, "source")


@pytest.mark.long
def test_headers_are_kept_and_compared_by_their_text():
    source = write_project(1)
    rhea("run", source, *SETTINGS, "training.steps=2")
    kept = pathlib.Path("run/recipe_files.txt").read_text()
    assert HEADER.format(1) in kept and "namespace rhea {" not in kept and "/usr/" not in kept

    shutil.rmtree("project")
    assert not recipe_warnings(rhea("resume", "run", "training.steps=3")) and 3 in losses("run")
    (unpacked,) = pathlib.Path("run").rglob("mine.cpp")
    write_project(1)
    replicas = [*SETTINGS, "training.steps=2", "job.dump_folder=job"]
    assert [result.returncode for result in together([source, unpacked], replicas, {"AS_REPLICA": "1"})] == [0, 0]

    write_project(2)
    rhea("run", source, "--help", check=False)
    for result in together([source, unpacked], [*replicas, "job.dump_folder=mixed"], {"AS_REPLICA": "1"}):
        require_error(result, "the recipe's source and headers = hash")
    require_error(rhea("run", source, *SETTINGS, "training.steps=4", check=False), "--recipe FILE")
    rhea("resume", "run", "--recipe", source, "training.steps=4")
    assert pathlib.Path("run/recipe_files-until-step-3.txt").read_text() == kept
    assert HEADER.format(2) in pathlib.Path("run/recipe_files.txt").read_text()
    require_error(train("training.steps=5", check=False), "another recipe")


def test_a_built_in_recipe_agrees_with_its_copy(tmp_path):
    write_texts(tmp_path)
    rhea("cp", "pretrain_fault_tolerant", "mine.cpp")
    rhea("run", "mine.cpp", "--help")
    for result in together(["pretrain_fault_tolerant", "mine.cpp"], tiny(tmp_path, training__steps=2)):
        assert result.returncode == 0 and not recipe_warnings(result), result.stderr


def test_a_program_of_unknown_source_says_so():
    with lighthouse_for(1) as job:
        assert warnings_of(train(*job, "training.steps=2", env={"AS_REPLICA": "1"}), "cannot compare its source")


def test_a_rebuilt_program_is_another_recipe():
    program = pathlib.Path(shutil.copy(BIN / "indexed_runner", "mine")).resolve()
    libraries = {"LD_LIBRARY_PATH": str(BIN.parent / "lib")}
    for steps in 2, 3:
        rhea("run", program, *SETTINGS, f"training.steps={steps}", env=libraries)
    program.write_bytes(program.read_bytes() + b"rebuilt")
    require_error(rhea("resume", "run", "training.steps=4", env=libraries, check=False), "--recipe FILE")
    rhea("resume", "run", "--recipe", program, "training.steps=4", env=libraries)
    assert 4 in losses("run")
