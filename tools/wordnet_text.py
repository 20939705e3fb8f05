"""Writes WordNet's database as the dictionary text of Debian's dict-wn: wordnet_text.py DATABASE_FOLDER OUTPUT.gz"""

import gzip
import re
import sys
import textwrap
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

PARTS_OF_SPEECH = {"noun": "n", "verb": "v", "adj": "adj", "adv": "adv"}


class Synset(NamedTuple):
    words: list[str]
    antonyms: list[tuple[str, str]]  # part of speech and offset
    gloss: str


def entries(path: Path) -> list[str]:
    """Returns the lines after the license, which is indented."""
    return [line for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith(" ")]


def read_synsets(folder: Path) -> dict[tuple[str, str], Synset]:
    parts = {"n": "noun", "v": "verb", "a": "adj", "s": "adj", "r": "adv"}
    synsets = {}
    for part in PARTS_OF_SPEECH:
        for line in entries(folder / f"data.{part}"):
            head, _, gloss = line.partition(" | ")
            fields = head.split()
            words = [re.sub(r"\(\w+\)$", "", word).replace("_", " ") for word in fields[4 : 4 + 2 * int(fields[3], 16) : 2]]
            antonyms = [(parts[kind], offset) for offset, kind in re.findall(r" ! (\d{8}) (\w)", head)]
            synsets[part, fields[0]] = Synset(words, antonyms, gloss.strip())
    return synsets


def word_list(label: str, words: list[str]) -> str:
    return f" [{label}: {', '.join('{' + word + '}' for word in words)}]" if words else ""


def sense_text(prefix: str, synset: Synset, synsets: dict[tuple[str, str], Synset]) -> str:
    synonyms = word_list("syn", synset.words if len(synset.words) > 1 else [])
    antonyms = word_list("ant", sorted({word for key in synset.antonyms for word in synsets[key].words}))
    return textwrap.fill(synset.gloss + synonyms + antonyms, 68, initial_indent=prefix, subsequent_indent=" " * len(prefix))


def dictionary(folder: Path) -> str:
    synsets = read_synsets(folder)
    articles: dict[str, list[str]] = defaultdict(list)
    for part, label in PARTS_OF_SPEECH.items():
        for line in entries(folder / f"index.{part}"):
            fields = line.split()
            word = fields[0].replace("_", " ")
            senses = [synsets[part, offset] for offset in fields[-int(fields[2]) :]]
            if word not in articles:
                articles[word].append(next((name for name in senses[0].words if name.lower() == word), word))
            for number, sense in enumerate(senses, 1):
                articles[word].append(sense_text(f"    {label} 1: " if number == 1 else f"    {number}: ", sense, synsets))
    return "".join(f"{line}\n" for word in sorted(articles) for line in articles[word])


if __name__ == "__main__":
    Path(sys.argv[2]).write_bytes(gzip.compress(dictionary(Path(sys.argv[1])).encode(), compresslevel=1))
