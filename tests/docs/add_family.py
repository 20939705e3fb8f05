#!/usr/bin/env python3
"""Writes the table of families with a row for examples/seed_oss.cpp, as that file tells its reader to.

add_family.py TABLE OUTPUT
"""

import pathlib
import sys


def main():
    table, output = map(pathlib.Path, sys.argv[1:])
    rows = table.read_text(encoding="utf-8")
    last_row = rows.rindex("  ROW(")
    output.parent.mkdir(parents=True, exist_ok=True)
    output.write_text(rows[:last_row] + "  ROW(seed_oss_family) \\\n" + rows[last_row:], encoding="utf-8")


if __name__ == "__main__":
    main()
