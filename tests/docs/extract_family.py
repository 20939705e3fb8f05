#!/usr/bin/env python3
"""Follows docs/new_family.md: writes its family file, and the table of families with its row.

extract_family.py PAGE TABLE OUTPUT_FOLDER
"""

import pathlib
import re
import sys


def main():
    page, table, folder = map(pathlib.Path, sys.argv[1:])
    source, row = re.findall(r"^```cpp\n(.*?)^```$", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)
    rows = table.read_text(encoding="utf-8")
    last_row = rows.rindex("  ROW(")
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "example.cpp").write_text(source, encoding="utf-8")
    (folder / "families.cpp").write_text(rows[:last_row] + row + rows[last_row:], encoding="utf-8")


if __name__ == "__main__":
    main()
