"""A pytest plugin that selects tests by suite, name and label.

tests/AREA/FILE_test.py has the name AREA.FILE, unless a marker `named` gives another. With RHEA_LONG=1, pytest runs the long
suite instead of the short one, and names begin with "long.". long_cases.txt moves single cases there.

The short suite has three tiers, which -L selects. A test is in "full" unless it has the marker `core` or `timing`.
"""

import argparse
import functools
import pathlib
import re

from program import LONG

MARKED_TIERS = ["timing", "core"]  # a case that depends on timing leaves the core, even if its file is in it
TIERS_OF_LABEL = {tier: {tier} for tier in ("core", "full", "timing", "long")} | {"fast": {"core"}, "slow": {"full", "timing"}}


def regex(text):
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(f"{text!r} is no regular expression: {error}") from error


def pytest_addoption(parser):
    parser.addoption("-R", "--tests-regex", type=regex, help="run the tests whose name matches, such as e2e.resume")
    parser.addoption("-E", "--exclude-regex", type=regex, help="leave out the tests whose name matches")
    parser.addoption("-L", "--label", choices=list(TIERS_OF_LABEL), help="run the tests of this tier")


def name_of_file(path):
    return f"{path.parent.name}.{path.stem.removesuffix('_test')}"


def name_of_item(item):
    marker = item.get_closest_marker("named")
    return marker.args[0] if marker else name_of_file(item.path)


def tier_of(item):
    if LONG:
        return "long"
    return next((tier for tier in MARKED_TIERS if item.get_closest_marker(tier)), "full")


def possible_tiers(source):
    if LONG:
        return {"long"}
    return {"full", *(tier for tier in MARKED_TIERS if f"mark.{tier}" in source)}


def has_selected_tier(tiers, option):
    return option.label is None or bool(tiers & TIERS_OF_LABEL[option.label])


def has_selected_name(name, option):
    full_name = f"long.{name}" if LONG else name
    if option.exclude_regex and option.exclude_regex.search(full_name):
        return False
    return option.tests_regex is None or bool(option.tests_regex.search(full_name))


@functools.cache
def long_cases():
    lines = pathlib.Path(__file__).with_name("long_cases.txt").read_text().splitlines()
    return [re.compile(f"tests/{line}") for line in lines if line and not line.startswith("#")]


def is_in_suite(item):
    if item.get_closest_marker("long") or any(case.match(item.nodeid) for case in long_cases()):
        return LONG
    return not LONG or bool(item.get_closest_marker("scalable"))


def is_selected(item, option):
    return is_in_suite(item) and has_selected_tier({tier_of(item)}, option) and has_selected_name(name_of_item(item), option)


def pytest_ignore_collect(collection_path, config):
    """Skips a file that cannot hold a selected test. Its imports take up to ten seconds, or are not even installed."""
    if not collection_path.name.endswith("_test.py"):
        return None
    source = collection_path.read_text(encoding="utf-8")
    if not has_selected_tier(possible_tiers(source), config.option):
        return True
    literal_names = re.findall(r'\.named\("(.+?)"\)', source)
    computes_names = source.count(".named(") > len(literal_names)
    if computes_names or any(has_selected_name(name, config.option) for name in [name_of_file(collection_path), *literal_names]):
        return None
    return True


def pytest_collection_modifyitems(config, items):
    dropped = {item for item in items if not is_selected(item, config.option)}
    config.hook.pytest_deselected(items=list(dropped))
    items[:] = [item for item in items if item not in dropped]
