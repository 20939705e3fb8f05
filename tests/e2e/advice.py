"""Finds the settings that messages about data and evaluation advise: in what a command prints, and in the sources."""

import re
import subprocess

from program import ROOT, require

SOURCES = ["data", "eval", "chat", "train/builders", "finetune/dpo", "finetune/grpo", "finetune/base_model.cpp"]
SOURCES += ["vision/unseen_pictures.cpp"]
SOURCES += [f"serve/predict/{name}.cpp" for name in ("column_checks", "prompt_reader", "prompt_rows")]
ABOUT_PICTURES = ("rhea/data/pictures/", "rhea/vision/")
KEY = r"\b(?:dataset|task|eval|validation|training|checkpoint|model|tokenizer|job|grpo|dpo)\.\w+="
SETTING = rf"(?:'{KEY}[^']*'(?:\\''[^']*')*|{KEY}(?:'[^']*'|[^\s;)]*(?:\.\.\.|[^\s;).,:])))"
STRING = r'"(?:\\.|[^"\\\n])*"'
TOKEN = re.compile(rf"""//.*|R"\((?P<raw>(?s:.*?))\)"|'(?:\\.|[^'\\])'|(?P<strings>(?:{STRING}\s*)+)|;""")
# Code that makes a setting for a placeholder of the message.
MAKES_SETTING = re.compile(r"setting_with\(|shell_setting\(|columns_setting\(|setting_of_columns\(|options\.text_field\)")


class Advice:
    """The settings that follow some words in a message, split by bash."""

    def __init__(self, message, after, pattern=rf"{SETTING}(?: {SETTING})*"):
        found = re.search(rf"{re.escape(after)}.*?({pattern})", message)
        require(found, f"no advice after {after!r}:\n{message}")
        split = subprocess.run(["bash", "-c", f"printf '%s\\0' {found[1]}"], capture_output=True, text=True, check=True)
        self.settings = split.stdout.split("\0")[:-1]
        self.message, self.span = message, found.span(1)

    def filled(self, values):
        """Returns the settings with values in place of NAME, COLUMN, FILE or "..."."""
        values = iter(values)
        return [re.sub(r"\b(NAME|COLUMN|FILE)\b|\.\.\.", lambda _: next(values), setting) for setting in self.settings]

    def is_from(self, literal):
        """Tells whether the format string wrote some of these settings."""
        pieces = re.split(r"(\{\{|\}\}|\{[^{}]*\})", literal.removeprefix("{}").removeprefix("{0}"))
        braces = {"{{": r"\{", "}}": r"\}"}
        pattern = "".join(braces.get(piece, ".*?") if i % 2 else re.escape(piece) for i, piece in enumerate(pieces))
        matches = re.finditer(re.sub(r"\.\*\?$", ".*", pattern), self.message)
        return any(match.start() < self.span[1] and self.span[0] < match.end() for match in matches)


def statements(source):
    """Yields the code and the string literals of each C++ statement. Adjacent literals are joined."""
    begin, literals = 0, []
    for token in TOKEN.finditer(source):
        if token["raw"]:
            literals.append(token["raw"])
        elif token["strings"]:
            joined = "".join(string[1:-1] for string in re.findall(STRING, token["strings"]))
            literals.append(re.sub(r"\\(.)", lambda escape: "\n" if escape[1] == "n" else escape[1], joined))
        elif token[0] == ";":
            yield source[begin : token.start()], literals
            begin, literals = token.end(), []


def messages_with_settings():
    """Returns the file of each format string that has a setting in it."""
    messages = {}
    for name in SOURCES:
        path = ROOT / "rhea" / name
        files = [path] if path.is_file() else [*path.rglob("*.cpp"), *path.rglob("*.h")]
        require(files, f"{path} has no sources")
        for file in files:
            for code, literals in statements(file.read_text()):
                for literal in literals:
                    if " " in literal and (re.search(KEY, literal) or ("{" in literal and MAKES_SETTING.search(code))):
                        messages[literal] = file.relative_to(ROOT)
    return messages
