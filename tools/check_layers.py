#!/usr/bin/env python3
"""Checks the layers of rhea/: a module includes lower layers only, and two modules of one layer never include each other.

Also: files stay readable (700 lines; recipes 150), and only rhea/ft knows about fault tolerance. Exit 1 with a line for each problem.
"""
import re
import subprocess
import sys
from collections import defaultdict

LAYERS = [
    ["core"],
    ["config"],
    ["ops", "tokenizers", "hub", "metrics"],
    ["chat"],
    ["models", "data", "optim", "distributed"],
    ["arrow", "checkpoint", "peft", "parallel", "inference", "vision"],
    ["pretrained"],
    ["train", "eval"],
    ["finetune"],
    ["ft", "serve"],
]
LEVEL = {module: level for level, modules in enumerate(LAYERS) for module in modules}
INCLUDE = re.compile(r'#include\s+[<"]rhea/([a-z_]+)/')
# They convert the keys of earlier runs and of another trainer, whatever their recipe.
READERS_OF_ANY_CONFIG = {"rhea/config/spec/bundled_configs.cpp", "rhea/config/spec/migrate.cpp", "rhea/config/translate/torchtitan.cpp"}
FAULT_TOLERANCE = re.compile(r"\b(lighthouse|quorum|torchft|fault_tolerance)\b", re.IGNORECASE)


def main():
    listed = subprocess.run(["git", "ls-files", "rhea", "recipes", "cli"], capture_output=True, text=True, check=True)
    problems, uses = [], defaultdict(set)
    for path in listed.stdout.splitlines():
        if not path.endswith((".h", ".cpp")):
            continue
        with open(path, encoding="utf-8") as file:
            text = file.read()
        lines = text.count("\n")
        limit = 150 if path.startswith("recipes/") else 700
        if lines > limit:
            problems.append(f"{path}: {lines} lines, more than {limit}")
        if not path.startswith("rhea/"):
            continue
        module = path.split("/")[1]
        if module not in LEVEL:
            problems.append(f"{path}: '{module}' is not a module")
            continue
        if module != "ft" and path not in READERS_OF_ANY_CONFIG and FAULT_TOLERANCE.search(re.sub(r"//.*", "", text)):
            problems.append(f"{path}: names fault tolerance, which only rhea/ft knows about")
        for other in INCLUDE.findall(text):
            if other != module:
                uses[module, other].add(path)
    for (module, other), paths in sorted(uses.items()):
        where = ", ".join(sorted(paths)[:3])
        if LEVEL.get(other, -1) > LEVEL[module]:
            problems.append(f"{module} includes {other}, which is in a higher layer: {where}")
        elif LEVEL.get(other) == LEVEL[module] and (other, module) in uses:
            problems.append(f"{module} and {other} include each other: {where}")
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
