"""Reads a header's public declarations with tree-sitter, together with the plain comments above them."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

import tree_sitter_cpp
from tree_sitter import Language, Node, Parser

PARSER = Parser(Language(tree_sitter_cpp.language()))
RECORDS = ("struct_specifier", "class_specifier")
TYPES = (*RECORDS, "enum_specifier")
SKIPPED = ("friend_", "static_assert", "using_declaration", "namespace_alias")


@dataclass
class Entry:
    """A comment and the declarations that it covers: a type, or those up to the next comment or blank line."""

    comment: list[str] = field(default_factory=list)
    names: list[str] = field(default_factory=list)
    code: list[str] = field(default_factory=list)
    members: list["Entry"] = field(default_factory=list)


def text_of(node: Node | None) -> str:
    return (node.text or b"").decode() if node else ""


def subject_of(node: Node) -> Node:
    """Looks through a template, and through the field that a nested type is parsed as."""
    if node.type == "template_declaration":
        return subject_of(node.named_children[-1])
    inner = node.child_by_field_name("type")
    return inner if inner and inner.type in TYPES and not node.child_by_field_name("declarator") else node


def name_of(node: Node) -> str:
    if node.type in ("reference_declarator", "parenthesized_declarator"):
        return name_of(node.named_children[-1])
    inner = node.child_by_field_name("declarator") or node.child_by_field_name("name")
    return name_of(inner) if inner else text_of(node)


def code_of(node: Node) -> str:
    """Leaves out the body of a function or a class."""
    subject = subject_of(node)
    body = subject.child_by_field_name("body") if subject.type != "enum_specifier" else None
    end = next((child for child in subject.children if child.type == "field_initializer_list"), body)
    code = (node.text or b"")[: end.start_byte - node.start_byte if end else None].decode().rstrip("; \n")
    return code.replace("\n" + " " * node.start_point.column, "\n") + ("" if subject.type in RECORDS else ";")


def is_shown(node: Node) -> bool:
    subject = subject_of(node)
    is_forward = subject.type in TYPES and not subject.child_by_field_name("body")
    return not (node.type.startswith(SKIPPED) or is_forward)


def visible_children(body: Node) -> Iterator[Node]:
    is_private = body.parent is not None and body.parent.type == "class_specifier"
    for node in body.named_children:
        if node.type == "access_specifier":
            is_private = text_of(node) == "private"
        elif not is_private:
            yield node


def paragraphs(body: Node) -> Iterator[list[Node]]:
    """Splits at blank lines, before a comment on its own line, and around types and namespaces."""
    group: list[Node] = []
    for node in visible_children(body):
        if group and begins_entry(group, node):
            yield group
            group = []
        group.append(node)
    yield group


def is_scope(node: Node) -> bool:
    return subject_of(node).type in (*TYPES, "namespace_definition")


def begins_entry(group: list[Node], node: Node) -> bool:
    distance = node.start_point.row - group[-1].end_point.row
    declarations = [each for each in group if each.type != "comment"]
    if distance != 1 or not declarations:
        return bool(distance > 1)
    continues_comment = node.type == group[-1].type == "comment" and node.start_point.column > declarations[-1].start_point.column
    return not continues_comment and (node.type == "comment" or is_scope(node) or is_scope(declarations[-1]))


def read_entry(nodes: list[Node], prefix: str) -> Entry:
    entry, comments_code = Entry(), False
    for node in nodes:
        if node.type != "comment" and (comments_code := is_shown(node)):
            add_declaration(entry, node, prefix)
        elif node.type == "comment" and comments_code:
            entry.code[-1] += f"  {text_of(node)}"
        elif node.type == "comment" and not entry.code:
            entry.comment.append(text_of(node)[3:])
    return entry


def add_declaration(entry: Entry, node: Node, prefix: str) -> None:
    subject = subject_of(node)
    entry.names.append(prefix + name_of(subject))
    entry.code.append(code_of(node))
    if subject.type in RECORDS and (body := subject.child_by_field_name("body")):
        entry.members = list(read_entries(body))


def read_entries(body: Node, prefix: str = "") -> Iterator[Entry]:
    for nodes in paragraphs(body):
        namespace = next((node for node in nodes if node.type == "namespace_definition"), None)
        if namespace and (inner := namespace.child_by_field_name("body")):
            name = f"{prefix}{text_of(namespace.child_by_field_name('name'))}::".removeprefix("rhea::")
            if "detail::" not in name and is_shown(namespace):
                yield from read_entries(inner, name)
        elif (entry := read_entry(nodes, prefix)).code or (entry.comment and nodes[-1].type == "comment"):
            yield entry


def read_header(header: str) -> list[Entry]:
    """The first entry is the comment at the top."""
    top, _, rest = header.partition("#pragma once\n")
    rest = re.sub(r"^(//.*\n)*#.*", "", rest, flags=re.MULTILINE)
    entries = read_entries(PARSER.parse(rest.encode()).root_node)
    return [Entry(comment=[line[3:] for line in top.splitlines()]), *entries]
