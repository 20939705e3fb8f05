"""A pytest plugin that keeps the cases of a file on one worker, except for the GoogleTest programs, which share nothing."""

from xdist.scheduler import LoadFileScheduling


class SpreadUnitTests(LoadFileScheduling):
    def _split_scope(self, nodeid):
        return nodeid if nodeid.startswith("tests/unit/") else super()._split_scope(nodeid)


def pytest_xdist_make_scheduler(config, log):
    return SpreadUnitTests(config, log)
