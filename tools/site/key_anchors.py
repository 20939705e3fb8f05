"""A Sphinx extension that gives each row of the key reference an anchor, and an entry in the search index."""

import re

from docutils import nodes
from sphinx.application import Sphinx


def add_key_anchors(app: Sphinx, doctree: nodes.document) -> None:
    if app.env.docname != "docs/config":
        return
    for row in doctree.findall(nodes.row):
        name = row[0].astext()
        if re.fullmatch(r"\w+\.\w+", name) and name not in doctree.ids:
            row["ids"].append(name)
            doctree.ids[name] = row
            app.env.domains.standard_domain.note_object("confval", name, name, location=row)


def setup(app: Sphinx) -> None:
    app.connect("doctree-read", add_key_anchors)
