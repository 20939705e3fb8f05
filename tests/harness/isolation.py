"""A pytest plugin that runs each test file in a fork of the worker.

The worker imports torch and transformers once. But llama.cpp's and torchft's threads cannot be stopped, and a native crash or
hang must fail only its own case, so no test runs in the worker itself. With --pdb, all do.
"""

import gc
import multiprocessing
import os
import signal
import traceback

import psutil
import pytest
from _pytest.runner import runtestprotocol
from processes import kill_with_descendants


def serve_cases(session, connection):
    """Runs the cases that the worker names, and sends their reports back."""
    # A background job or nohup ignores these signals, and the tested programs would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    config = session.config
    items = {item.nodeid: item for item in session.items}
    while True:
        current, following = connection.recv()
        reports = runtestprotocol(items[current], log=False, nextitem=items.get(following))
        connection.send([config.hook.pytest_report_to_serializable(config=config, report=report) for report in reports])


class Fork:
    def __init__(self, session):
        session.config._tmp_path_factory.getbasetemp()  # or each fork would make its own
        gc.freeze()  # a collection in the fork would copy the whole heap
        self.connection, other_end = multiprocessing.Pipe()
        self.pid = os.fork()
        if self.pid == 0:
            try:
                self.connection.close()
                # torch replaces its thread pool at the first use after a fork, and transformers' loading threads race for that.
                os.environ["HF_DEACTIVATE_ASYNC_LOAD"] = "1"
                serve_cases(session, other_end)
            except Exception:
                traceback.print_exc()
            finally:
                kill_with_descendants(psutil.Process().children())
                os._exit(1)
        other_end.close()

    def run(self, item, following):
        """Returns the item's reports. Fixtures stay if the case with the id `following` needs them."""
        self.connection.send((item.nodeid, following))
        return [item.ihook.pytest_report_from_serializable(config=item.config, data=data) for data in self.connection.recv()]

    def end(self):
        """Returns the exit status."""
        kill_with_descendants([psutil.Process(self.pid)])
        self.connection.close()
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])


def failure_reports(item, message):
    output = item.config.pluginmanager.getplugin("capturemanager").read_global_capture()
    failure = f"{message}\n{output.out}{output.err}"
    return [
        pytest.TestReport(item.nodeid, item.location, {}, "failed", failure, "call"),
        pytest.TestReport(item.nodeid, item.location, {}, "passed", None, "teardown"),
    ]


class Isolation:
    def __init__(self):
        self.fork = None

    def end_fork(self):
        fork, self.fork = self.fork, None
        return fork and fork.end()

    def run(self, item, nextitem):
        self.fork = self.fork or Fork(item.session)
        ends_file = nextitem is None or nextitem.path != item.path
        try:
            reports = self.fork.run(item, None if ends_file else nextitem.nodeid)
        except (EOFError, ConnectionError):
            return failure_reports(item, f"the test's process ended with status {self.end_fork()}")
        except pytest.fail.Exception as timeout:
            self.end_fork()
            return failure_reports(item, timeout)
        if ends_file:
            self.end_fork()
        return reports

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item, nextitem):
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        for report in self.run(item, nextitem):
            item.ihook.pytest_runtest_logreport(report=report)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True

    def pytest_sessionfinish(self):
        self.end_fork()


def pytest_configure(config):
    if not config.option.usepdb:
        config.pluginmanager.register(Isolation())
