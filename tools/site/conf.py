"""Sphinx's settings."""

import re
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TREE / "packaging"), str(TREE / "tools/site")]

project = "Rhea"
release = re.findall(r"project\(rhea VERSION (\S+)", (TREE / "CMakeLists.txt").read_text())[0]
extensions = ["myst_parser", "sphinx.ext.autodoc", "sphinx.ext.napoleon", "sphinx_copybutton", "key_anchors"]

myst_heading_anchors = 4
smartquotes = False  # it would turn --nproc into a dash
highlight_language = "text"
copybutton_exclude = ".go, .gp"  # a console's output and prompts

default_role = "literal"
autodoc_member_order = "groupwise"
autodoc_typehints = "description"
autodoc_preserve_defaults = True
toc_object_entries_show_parents = "hide"

html_theme = "furo"
html_title = f"Rhea {release}"
html_static_path = ["static"]
html_css_files = ["rhea.css"]
html_copy_source = False
html_show_copyright = False
html_show_search_summary = False  # Sphinx's script throws for a result whose anchor has no text
html_use_index = False
html_domain_indices = False
