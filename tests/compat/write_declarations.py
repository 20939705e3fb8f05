#!/usr/bin/env python3
"""Writes a C++ program that names the public declarations of a release, with a file per module, to be frozen as COMMIT/api/.

    write_declarations.py RELEASE_CHECKOUT FOLDER HEADER...

HEADER is a public header, such as core/log.h. The checkout must be built, and this script needs `pip install libclang`.
The program has one section per header. It names what the header declares, and the types of internal headers that those
declarations mention, such as the sections of a config. Private members are left out, and templates are checked only by name.
A section that another release beside COMMIT already has becomes a comment, so that it is compiled once.

Declarations that are marked internal are left out too. The marker is a `//` comment on lines of its own whose first word is
"Internal". It covers every declaration that begins below it, up to the next blank line, and all members of a covered type.
A pure virtual function stays, because derived classes must define it.
"""
import functools
import pathlib
import re
import shlex
import subprocess
import sys

from clang.cindex import AccessSpecifier, CursorKind, Diagnostic, Index, TypeKind

RECORDS = (CursorKind.STRUCT_DECL, CursorKind.CLASS_DECL)
ALIASES = (CursorKind.TYPE_ALIAS_DECL, CursorKind.TYPEDEF_DECL)
TYPES = (*RECORDS, *ALIASES, CursorKind.ENUM_DECL)
TEMPLATES = (CursorKind.FUNCTION_TEMPLATE, CursorKind.CLASS_TEMPLATE, CursorKind.TYPE_ALIAS_TEMPLATE_DECL)
METHODS = (CursorKind.CXX_METHOD, CursorKind.CONVERSION_FUNCTION)
# Needs Arrow's headers. Its functions cannot be linked: librhea_arrow.so exports none of them.
ARROW_HEADER = "arrow/append_json.h"

PREAMBLE = """\
// The public declarations of this release, written by write_declarations.py. A declaration that is removed or changed fails to
// compile or link. With -DSECTION=N, only that header is included and checked.
#include <type_traits>
#include <utility>

template <class T> T value();
template <class T> using Pointer = T*;
template <class Class, class T> using Member = T Class::*;
template <class T, class... Arguments>
T* construct(Arguments... arguments) { return new T(std::forward<Arguments>(arguments)...); }
#define SAME(...) static_assert(std::is_same_v<__VA_ARGS__>)
#define VALID(...) static_assert(!std::is_void_v<std::add_pointer_t<decltype(__VA_ARGS__)>>)
#define JOIN(a, b) a##b
#define UNIQUE(line) JOIN(check_, line)
#define LINKS(...) [[gnu::used]] static inline const auto UNIQUE(__COUNTER__) = __VA_ARGS__

int main() {}
"""


def parse(checkout, headers):
    compiler, *flags = shlex.split((checkout / "build/recipe_command.txt").read_text().splitlines()[0])
    builtin = subprocess.check_output([compiler, "-print-file-name=include"], text=True).strip()
    (arrow,) = checkout.glob(".venv/lib/*/site-packages/pyarrow/include")
    flags = [flag for flag in flags if flag != "-fopenmp"] + ["-isystem", builtin, "-isystem", str(arrow), "-ferror-limit=0"]
    source = "".join(f"#include <rhea/{header}>\n" for header in headers)
    unit = Index.create().parse("all.cpp", flags, [("all.cpp", source)])
    for problem in unit.diagnostics:
        if problem.severity >= Diagnostic.Error and "intrin.h" not in str(problem.location.file):  # GCC's own builtins
            sys.exit(str(problem))
    return unit


def header_name(file):
    """Returns the file's path below rhea/, or None for other files."""
    found = re.search(r".*/rhea/(.+\.h)$", str(file))
    return found[1] if found and "site-packages" not in found[1] else None


def header_of(cursor):
    return header_name(cursor.location.file)


@functools.cache
def internal_lines(path):
    """Returns the numbers of the lines that the markers of a header cover."""
    covered, is_covered, previous = set(), False, ""
    for number, line in enumerate(map(str.strip, pathlib.Path(path).read_text().split("\n")), 1):
        is_marker = bool(re.match(r"// *Internal\b", line)) and not previous.startswith("//")
        is_covered = bool(line) and (is_covered or is_marker)
        if is_covered:
            covered.add(number)
        previous = line
    return covered


def is_internal(cursor):
    if not header_of(cursor) or cursor.is_pure_virtual_method():
        return False
    return cursor.extent.start.line in internal_lines(cursor.location.file.name)


def top_level(parent):
    for cursor in parent.get_children():
        if cursor.kind == CursorKind.NAMESPACE and header_of(cursor) and cursor.spelling != "detail":
            yield from top_level(cursor)
        elif parent.kind == CursorKind.NAMESPACE and (cursor.kind not in TYPES or cursor.is_definition()):
            if not is_internal(cursor):
                yield cursor


def qualified(cursor):
    parent = cursor.semantic_parent
    return cursor.spelling if parent.kind == CursorKind.TRANSLATION_UNIT else f"{qualified(parent)}::{cursor.spelling}"


def members(record):
    return [each for each in record.get_children() if each.access_specifier != AccessSpecifier.PRIVATE and not is_internal(each)]


def mentioned_types(cursor):
    """Yields the namespace-level types that a declaration refers to, outside of function bodies and private members."""
    for child in members(cursor) if cursor.kind in RECORDS else cursor.get_children():
        if child.kind == CursorKind.TYPE_REF and (target := child.referenced.get_definition()):
            while target.semantic_parent.kind in RECORDS:
                target = target.semantic_parent
            if target.kind in TYPES and header_of(target) and not is_internal(target):
                yield target
        elif child.kind != CursorKind.COMPOUND_STMT:
            yield from mentioned_types(child)


def spell(type_, cursor):
    """Returns the type as it is written at the cursor, with the names of nested types qualified."""
    text, scope = type_.spelling, cursor.semantic_parent
    while scope.kind in RECORDS:
        for nested in (each for each in scope.get_children() if each.kind in TYPES):
            text = re.sub(rf"(?<![:\w]){nested.spelling}\b", qualified(nested), text)
        scope = scope.semantic_parent
    return text


def parameters(function):
    return [spell(each, function) for each in function.type.argument_types()]


def required_parameters(function):
    defaults = sum(any(token.spelling == "=" for token in each.get_tokens()) for each in function.get_arguments())
    return parameters(function)[: len(parameters(function)) - defaults]


def qualifiers(function):
    reference = {"LVALUE": " &", "RVALUE": " &&"}.get(function.type.get_ref_qualifier().name, "")
    return " const" * function.is_const_method() + reference


def signature(function):
    return f"{spell(function.result_type, function)}({', '.join(parameters(function))}){qualifiers(function)}"


def values(types):
    return ", ".join(f"value<{each}>()" for each in types)


def check_function(function, owner=None):
    """`owner` names a method's class: the class itself, or one derived from it if the method is protected."""
    name = f"{owner}::{function.spelling}" if owner else qualified(function)
    if owner and not function.is_static_method():
        pointer, callee = f"Member<{qualified(function.semantic_parent)}, {signature(function)}>", f"value<{owner}&>().{name}"
    else:
        pointer, callee = f"Pointer<{signature(function)}>", name
    yield f"{'VALID' if header_of(function) == ARROW_HEADER else 'LINKS'}(static_cast<{pointer}>(&{name}));"
    if required_parameters(function) != parameters(function):
        yield f"VALID({callee}({values(required_parameters(function))}));"


def owns_opaque_type(parameter):
    types = [each.referenced for each in parameter.get_children() if each.kind == CursorKind.TYPE_REF]
    return "unique_ptr" in parameter.type.spelling and any(each.get_definition() is None for each in types)


def check_constructor(constructor):
    name = qualified(constructor.semantic_parent)
    if any(owns_opaque_type(each) for each in constructor.get_arguments()):
        return  # only the library can call it
    yield f"LINKS(&construct<{', '.join([name, *parameters(constructor)])}>);"
    if required_parameters(constructor) != parameters(constructor):
        yield f"VALID(new {name}({values(required_parameters(constructor))}));"


def check_field_order(record):
    """Designated initializers need an aggregate whose fields keep their order."""
    children = list(record.get_children())
    fields = [each for each in children if each.kind == CursorKind.FIELD_DECL]
    is_aggregate = all(each.access_specifier == AccessSpecifier.PUBLIC for each in fields) and not any(
        each.kind in (CursorKind.CONSTRUCTOR, CursorKind.CXX_BASE_SPECIFIER) or each.is_virtual_method() for each in children
    )
    fields = [each for each in fields if not is_internal(each)]
    if fields and is_aggregate and all(each.type.kind != TypeKind.CONSTANTARRAY for each in fields):
        initializers = ", ".join(f".{each.spelling} = value<{spell(each.type, each)}>()" for each in fields)
        yield f"VALID({qualified(record)}{{{initializers}}});"


def check_subclass(record):
    """Checks what a derived class uses: virtual functions, protected members, and that no pure virtual function is added."""
    visible = [each for each in members(record) if not each.is_deleted_method()]
    virtual = [each for each in visible if each.kind in METHODS and each.is_virtual_method()]
    protected = [each for each in visible if each.access_specifier == AccessSpecifier.PROTECTED]
    if not (virtual or protected) or any(each.kind == CursorKind.CXX_FINAL_ATTR for each in record.get_children()):
        return
    subclass = f"SubclassOf{record.spelling}"
    yield f"struct {subclass} : {qualified(record)} {{"
    for method in virtual:
        result = spell(method.result_type, method)
        yield f"  {result} {method.spelling}({', '.join(parameters(method))}){qualifiers(method)} override;"
    for each in protected:
        if each.kind == CursorKind.CONSTRUCTOR:
            declared = ", ".join(f"{type_} p{i}" for i, type_ in enumerate(parameters(each)))
            passed = ", ".join(f"std::forward<decltype(p{i})>(p{i})" for i in range(len(parameters(each))))
            yield f"  {subclass}({declared}) : {qualified(record)}({passed}) {{}}"
        elif each not in virtual:
            yield from (f"  {line}" for line in check(each, subclass))
    yield "};"
    yield f"static_assert(!std::is_abstract_v<{subclass}>);"


def check_record(record):
    name = qualified(record)
    yield f"static_assert(sizeof({name}) > 0);"
    for member in members(record):
        if member.kind == CursorKind.CXX_BASE_SPECIFIER:
            yield f"static_assert(std::is_convertible_v<{name}*, {member.type.spelling}*>);"
        elif member.access_specifier == AccessSpecifier.PUBLIC:
            yield from check(member, name)
    yield from check_field_order(record)
    yield from check_subclass(record)


def check(cursor, owner=None):
    """Yields the lines that check one declaration."""
    kind = cursor.kind
    if cursor.is_deleted_method() or (not owner and cursor.semantic_parent.kind != CursorKind.NAMESPACE):
        return
    name = f"{owner or qualified(cursor.semantic_parent)}::{cursor.spelling}"
    if kind == CursorKind.FUNCTION_DECL or kind in METHODS:
        yield from check_function(cursor, owner)
    elif kind == CursorKind.CONSTRUCTOR and not cursor.semantic_parent.is_abstract_record():
        yield from check_constructor(cursor)
    elif kind in RECORDS and cursor.is_definition():
        yield from check_record(cursor)
    elif kind in (CursorKind.FIELD_DECL, CursorKind.VAR_DECL):
        yield f"SAME(decltype({name}), {spell(cursor.type, cursor)});"
    elif kind in ALIASES:
        yield f"SAME({name}, {spell(cursor.underlying_typedef_type, cursor)});"
    elif kind == CursorKind.ENUM_DECL:
        yield from (f"VALID({name}::{each.spelling});" for each in members(cursor) if each.kind.is_declaration())
    elif kind in TEMPLATES and owner:
        yield f"struct UNIQUE(__COUNTER__) : {owner} {{ using {name}; }};"
    elif kind in TEMPLATES:
        yield f"namespace by_name {{ using {name}; }}"


def sections(unit, headers):
    """Maps each public header to its declarations. A type of an internal header goes with a header that includes it."""
    paths = {header_name(each.include): pathlib.Path(each.include.name) for each in unit.get_includes()}
    declarations, seen, result = list(top_level(unit.cursor)), set(), {}
    for header in headers:
        included = included_headers(header, paths)
        own = {header, *(each for each in direct_includes(paths[header]) if each.startswith("deprecated/"))}
        result[header] = [each for each in declarations if header_of(each) in own]
        for cursor in result[header]:  # grows in the loop
            for type_ in mentioned_types(cursor):
                if header_of(type_) in included - own - set(headers) and type_.get_usr() not in seen:
                    seen.add(type_.get_usr())
                    result[header].append(type_)
    return result


def direct_includes(path):
    return re.findall(r'^#include ["<]rhea/(.+)[">]', path.read_text(), re.MULTILINE)


def included_headers(header, paths):
    found = [header]
    for each in found:  # grows in the loop
        found += [name for name in direct_includes(paths[each]) if name not in found]
    return set(found)


def section_text(number, header, declarations):
    is_available = " && __has_include(<arrow/type_fwd.h>)" if header == ARROW_HEADER else ""
    lines = [f"#if (!defined(SECTION) || SECTION == {number}){is_available}", f"#include <rhea/{header}>"]
    namespaces = {}
    for cursor in declarations:
        if cursor.semantic_parent.kind == CursorKind.NAMESPACE:
            namespaces.setdefault(qualified(cursor.semantic_parent), []).extend(check(cursor))
    for namespace, checks in namespaces.items():
        lines += [f"namespace {namespace} {{", *checks, "}"]
    return "\n".join([*lines, "#endif\n"])


def frozen_sections(folder):
    """Maps the sections of the other releases, without their numbered first line, to the release."""
    parts = [part for part in sorted(folder.parents[1].glob("*/api/*.inc")) if part.parent != folder]
    section = re.compile(r"^#include .*?^#endif\n", re.MULTILINE | re.DOTALL)
    return {text: part.parents[1].name for part in parts for text in section.findall(part.read_text())}


def main(checkout, folder, headers):
    modules, frozen = {}, frozen_sections(folder.resolve())
    for number, (header, declarations) in enumerate(sections(parse(checkout, headers), headers).items()):
        text = section_text(number, header, declarations)
        if release := frozen.get(text.partition("\n")[2]):
            text = f"// rhea/{header}: as in {release}\n"
        modules.setdefault(header.split("/")[0].removesuffix(".h"), []).append(text)
    for module, texts in modules.items():
        (folder / f"{module}.inc").write_text("\n".join(texts))
    (folder / "declarations.cpp").write_text(PREAMBLE + "\n" + "".join(f'#include "{module}.inc"\n' for module in modules))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(sys.argv[2]), sys.argv[3:])
