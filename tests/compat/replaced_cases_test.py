"""Each line of replaced_cases.txt names a test that exists: `OLD -> MODULE Suite.Case` or `OLD -> FILE::case`."""

import re

from program import ROOT


def exists(test):
    if "::" in test:
        file, case = test.partition("[")[0].split("::")
        return (ROOT / file).exists() and f"\ndef {case}(" in (ROOT / file).read_text()
    module, suite, case = re.split("[ .]", test)
    definition = re.compile(rf"^TEST(_[FP])?\({suite},\s+{case}\)", re.MULTILINE)
    return any(definition.search(path.read_text()) for path in ROOT.glob(f"tests/unit/{module}/*_test.cpp"))


def test_each_replacement_exists():
    lines = (ROOT / "tests/compat/replaced_cases.txt").read_text().splitlines()
    assert lines
    assert not [line for line in lines if not exists(line.rpartition(" -> ")[2])]
