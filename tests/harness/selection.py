"""A pytest plugin that selects tests by suite, name and label.

tests/AREA/FILE_test.py has the name AREA.FILE, unless a marker `named` gives another. With RHEA_LONG=1, pytest runs the long
suite instead of the short one, and names begin with "long.". The labels are fast (tests/fast.txt), slow and long.
"""

import argparse
import re

from program import LONG, ROOT

FAST = (ROOT / "tests/fast.txt").read_text().splitlines()


def regex(text):
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{text!r} is no regular expression: {error}") from error


def pytest_addoption(parser):
    parser.addoption("-R", "--tests-regex", type=regex, help="run the tests whose name matches, such as e2e.resume")
    parser.addoption("-E", "--exclude-regex", type=regex, help="leave out the tests whose name matches")
    parser.addoption("-L", "--label", choices=["fast", "slow", "long"], help="run the tests with this label")


def name_of_file(path):
    return f"{path.parent.name}.{path.stem.removesuffix('_test')}"


def name_of_item(item):
    marker = item.get_closest_marker("named")
    return marker.args[0] if marker else name_of_file(item.path)


def label_of(name):
    if LONG:
        return "long"
    return "fast" if name in FAST else "slow"


def is_selected(name, option):
    if option.label and option.label != label_of(name):
        return False
    full_name = f"long.{name}" if LONG else name
    if option.exclude_regex and option.exclude_regex.search(full_name):
        return False
    return option.tests_regex is None or bool(option.tests_regex.search(full_name))


def is_in_suite(item):
    if item.get_closest_marker("long"):
        return LONG
    return not LONG or bool(item.get_closest_marker("scalable"))


def pytest_ignore_collect(collection_path, config):
    """Skips the imports of a file that cannot hold a selected test, which take up to ten seconds."""
    if not collection_path.name.endswith("_test.py"):
        return None
    source = collection_path.read_text(encoding="utf-8")
    literal_names = re.findall(r'\.named\("(.+?)"\)', source)
    computes_names = source.count(".named(") > len(literal_names)
    if computes_names or any(is_selected(name, config.option) for name in [name_of_file(collection_path), *literal_names]):
        return None
    return True


def pytest_collection_modifyitems(config, items):
    dropped = {item for item in items if not (is_in_suite(item) and is_selected(name_of_item(item), config.option))}
    config.hook.pytest_deselected(items=list(dropped))
    items[:] = [item for item in items if item not in dropped]
