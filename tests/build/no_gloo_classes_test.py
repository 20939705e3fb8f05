"""No object of ours holds a gloo class: our headers only stand in for those of the Gloo inside libtorch, so a vtable
or constructor of ours would have another layout than the library expects.
"""
import re
import subprocess
import sys

from program import BIN


def test_no_gloo_class_is_in_our_code():
    library = BIN.parent / "lib/librhea.so"
    nm = re.search(r"CMAKE_NM:FILEPATH=(.+)", (BIN.parent / "CMakeCache.txt").read_text())[1]
    symbols = subprocess.run([nm, "--demangle", library], capture_output=True, text=True, check=True).stdout
    ours = [line for line in symbols.splitlines() if re.match(r"^[0-9a-f]+ [A-Za-z] ", line)]
    if not any("rhea::ProcessGroup" in line for line in ours):
        sys.exit(f"{library}: not one symbol of rhea::ProcessGroup; is this librhea.so?")
    classes = [line for line in ours if re.search(r"(vtable|typeinfo) for gloo::|gloo::\w+::\w+\(.*\)$", line) and "c10d::" not in line]
    if classes:
        sys.exit("these gloo classes are in our code:\n" + "\n".join(classes[:20]))
    print(f"{len(ours)} symbols, no gloo class")
