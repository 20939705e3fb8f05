"""A pytest plugin that makes it cheaper for each worker to import all test files, and with them torch and transformers."""

import fcntl
import gc
import pathlib

import pytest


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Imports create millions of objects and little garbage."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    """Workers take turns with each file, so that only the first compiles what it imports to bytecode."""
    if not isinstance(collector, pytest.Module) or not hasattr(collector.config, "workerinput"):
        return (yield)
    shared_folder = pathlib.Path(collector.config.option.basetemp).parent
    with open(shared_folder / f"{collector.path.stem}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return (yield)
