"""Chat templates of published models against transformers: the text, character by character, and what the assistant says.

FOLDER holds packages that ship the templates as files (tools/requirements-tokenizers.txt). Oracle: transformers'
render_jinja_template, which is what apply_chat_template calls, with its preparation of messages.
"""
import json
import subprocess

import pytest
from jinja2.exceptions import TemplateError, UndefinedError
from transformers.utils import chat_template_utils

from program import BIN, ROOT, require

SPECIAL = {"bos_token": "<s>", "eos_token": "</s>", "unk_token": "<unk>", "pad_token": "<pad>"}

WEATHER = {
    "type": "function",
    "function": {
        "name": "get_weather",
        "description": 'The weather "now" at a place, in °C & more <b>',
        "parameters": {
            "type": "object",
            "properties": {
                "city": {"type": "string", "description": "Name of the city"},
                "unit": {"type": "string", "enum": ["celsius", "fahrenheit"], "description": "Unit"},
                "days": {"type": "integer", "minimum": 1, "default": 3, "description": "How many"},
                "exact": {"type": "boolean", "description": "or not"},
                "places": {"type": "array", "items": {"type": "object", "properties": {"x": {"type": "number"}}}, "description": "a list"},
            },
            "required": ["city"],
        },
        "return": {"type": "string", "description": "A sentence"},
    },
}
CLOCK = {"type": "function", "function": {"name": "clock", "description": "The time", "parameters": {"type": "object", "properties": {}}}}


def call(name, arguments, identity="abcdefghi"):
    return {"id": identity, "type": "function", "function": {"name": name, "arguments": arguments}}


def user(text):
    return {"role": "user", "content": text}


def assistant(text, **more):
    return {"role": "assistant", "content": text, **more}


SYSTEM = {"role": "system", "content": "Be brief.\n  Be kind.  "}
PARTS = [{"type": "text", "text": "What is on it?"}, {"type": "image"}, {"type": "text", "text": " And here?"}]
CONVERSATIONS = {
    "one turn": [user("Hello")],
    "several turns": [user("Hello"), assistant("Hi! 你好 👋🏽"), user("  spaces \n\n"), assistant("Line one\nline two\n")],
    "system": [SYSTEM, user("Hello"), assistant("Hi"), user("Bye")],
    "only quotes": [user("'single' \"double\" {{ braces }} {% tag %} <|im_end|> \\n \x7f"), assistant("é\u00a0\u200d")],
    "think in the text": [user("1+1?"), assistant("<think>\nOne and one.\n</think>\n\nTwo."), user("2+2?"), assistant("<think>hm</think>Four")],
    "reasoning": [user("1+1?"), assistant("Two", reasoning_content="One and one"), user("2+2?"), assistant("Four", thinking="Two and two")],
    "empty": [user(""), assistant("")],
    "nothing said": [user("Call it"), assistant(None, tool_calls=[call("clock", {})])],
    "tool calls": [SYSTEM, user("Weather?"), assistant("", tool_calls=[call("get_weather", {"city": "Köln", "days": 2, "exact": True, "list": [1, 2.5, None]})]),
                   {"role": "tool", "name": "get_weather", "tool_call_id": "abcdefghi", "content": "{\"temperature\": 21}"}, assistant("It is 21 °C."), user("Thanks")],
    "two calls at once": [user("Both"), assistant("Well:", tool_calls=[call("get_weather", {"city": "Bonn"}, "aaaaaaaaa"), call("clock", {}, "bbbbbbbbb")]),
                          {"role": "tool", "name": "get_weather", "tool_call_id": "aaaaaaaaa", "content": "rain"},
                          {"role": "tool", "name": "clock", "tool_call_id": "bbbbbbbbb", "content": "noon"}, assistant("Rain at noon.")],
    "arguments as text": [user("Go"), assistant("", tool_calls=[call("clock", "{\"a\": 1}")]), {"role": "tool", "name": "clock", "tool_call_id": "abcdefghi", "content": "noon"}],
    "parts": [user(PARTS), assistant([{"type": "text", "text": "A cat."}]), user("Sure?")],
    "developer": [{"role": "developer", "content": "Rules"}, user("Hi"), assistant("Yes")],
    "two users": [user("a"), user("b")],
    "assistant first": [assistant("I begin"), user("ok")],
    "unknown role": [{"role": "narrator", "content": "Once"}, user("Hi")],
    "long": [message for i in range(30) for message in (user(f"question {i}"), assistant(f"answer {i}"))],
}
OPTIONS = [{}, {"enable_thinking": False}, {"enable_thinking": True, "reasoning_effort": "low"}]


def requests(source):
    for name, messages in CONVERSATIONS.items():
        for tools in (None, [WEATHER, CLOCK]):
            for prompt in (False, True):
                for options in OPTIONS if name in ("reasoning", "system", "tool calls") else OPTIONS[:1]:
                    yield {"template": source, "messages": messages, "tools": tools, "documents": None, "add_generation_prompt": prompt, "variables": {**SPECIAL, **options}}
    documents = [{"title": "A", "text": "First"}, {"title": "B", "text": "Second"}]
    yield {"template": source, "messages": CONVERSATIONS["system"], "tools": None, "documents": documents, "add_generation_prompt": True, "variables": SPECIAL}


def in_parts_if_needed(source, messages):
    """Idefics3's and LLaVA-NeXT's templates drop a content that is a string, so Rhea gives it a text part, as their processors expect."""
    if "<end_of_utterance>" not in source and "message['content'][0]['" not in source:
        return messages
    (probe,), _ = chat_template_utils.render_jinja_template(conversations=[[user("Hello")]], chat_template=source)
    if "Hello" in probe:
        return messages
    return [each | {"content": [{"type": "text", "text": each["content"]}]} if isinstance(each["content"], str) else each for each in messages]


def expected(request):
    messages = in_parts_if_needed(request["template"], chat_template_utils._normalize_chat_messages(request["messages"]))
    rendered, spans = chat_template_utils.render_jinja_template(
        conversations=[messages], tools=request["tools"], documents=request["documents"], chat_template=request["template"],
        return_assistant_tokens_mask=True, add_generation_prompt=request["add_generation_prompt"], **request["variables"])
    return rendered[0], [[len(rendered[0][:at].encode()) for at in span] for span in spans[0]]


class Runner:
    def __init__(self, path):
        self.process = subprocess.Popen([path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, encoding="utf-8")

    def answer(self, request):
        self.process.stdin.write(json.dumps(request, ensure_ascii=False) + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        require(line, f"the runner died of {request}")
        return json.loads(line)


def compare(runner, name, request):
    """1 if both rendered the same, 0 if both refused."""
    answer = runner.answer(request)
    try:
        text, spans = expected(request)
    except (TemplateError, UndefinedError, TypeError, ValueError, KeyError, AttributeError, ZeroDivisionError, OverflowError) as error:
        require("error" in answer, f"{name}: transformers refuses with {error!r}, we render {answer}\n{request}")
        return 0
    require("error" not in answer, f"{name}: {answer.get('error')}\nexpected {text!r}\n{ {k: v for k, v in request.items() if k != 'template'} }")
    require(answer["text"] == text, f"{name}:\n{answer['text']!r}\nexpected\n{text!r}\n{ {k: v for k, v in request.items() if k != 'template'} }")
    require(answer["spans"] == spans, f"{name}: spans {answer['spans']}, expected {spans} in {text!r}")
    return 1


def check_published(runner, folder):
    files = sorted(file for package in ("axolotl", "trl") for file in (folder / package).rglob("*.jinja"))
    require(len(files) >= 100, f"only {len(files)} templates in {folder}")
    total = refused = 0
    for file in files:
        source = file.read_text(encoding="utf-8")
        same = [compare(runner, f"{file.parent.parent.name}/{file.name}", request) for request in requests(source)]
        require(sum(same) > 0, f"{file.name}: refuses every conversation")
        total += len(same)
        refused += len(same) - sum(same)
    print(f"{len(files)} templates, {total} renderings equal, {refused} of them refusals on both sides")


# Corners of the language that published templates hardly touch: each is rendered by both.
CORNERS = """
{{ 7 // 2 }} {{ -7 // 2 }} {{ -7 % 3 }} {{ 7 % -3 }} {{ 7 // -1 }} {{ 2 * 3 - 1 }} {{ true + 1 }} {{ -2 }}
{{ [1, 'a', "it's", 'q"q', none, true, {'k': (1,)}, (1, 2)] }} {{ ['a\\n\\t\\\\', 'é\\x07\\u200b'] }}
{{ 'abc'[1] }}{{ 'abc'[-1] }}{{ 'abcdef'[::2] }}{{ 'abcdef'[4:1:-1] }}{{ [1,2,3][1:] }}{{ [1,2,3][-1] }}{{ 'äöü'[1:] }}{{ 'abc'[5] is undefined }}{{ [1][1] is undefined }}
{{ 1 < 2 }} {{ 2 >= 3 }} {{ 'a' in 'abc' }} {{ 1 not in [2] }} {{ 'k' in {'k': 1} }} {{ 1 == true }} {{ 'a' ~ 1 ~ none ~ missing }} {{ 'a' * 3 }} {{ [1] * 2 }}
{% set d = {512: 'a', 64: 'b', '64': 'c'} %}{{ d }} {{ d[64] }}{{ d['64'] }}{{ d[1] }}{{ d.get(512) }} {{ 64 in d }} {{ d | list }} {{ {512: 1, 64: 2} | dictsort }} {{ d | tojson }}
{{ (1, 2) + (3,) }} {{ [1] + [2] }} {{ 'x' if false }} {{ 1 if missing else 2 }} {{ missing or 'z' }} {{ '' and 1 }} {{ not missing }}
{%- for a, b in {'x': 1, 'y': 2}.items() %} {{ loop.index }}{{ loop.revindex }}{{ a }}{{ b }}{{ loop.previtem is defined }}{{ loop.first }}{{ loop.last }}{% endfor %}
{% for x in [1, 2, 3, 4] if x % 2 == 0 %}{{ x }}{{ loop.length }}{% endfor %}{% for x in missing %}{% else %}empty{% endfor %}
{% for x in range(10) %}{% if x == 2 %}{% continue %}{% endif %}{% if x > 4 %}{% break %}{% endif %}{{ x }}{% endfor %}
{% set ns = namespace(n=0, s='') %}{% for x in 'abc' %}{% set ns.n = ns.n + loop.index %}{% set y = x %}{% endfor %}{{ ns.n }}{{ y is defined }}
{% macro m(a, b='d', c=a) %}[{{ a }}{{ b }}{{ c }}]{% endmacro %}{{ m(1) }}{{ m(1, c=3) }}{{ m() }}{{ m(*[7, 8], c=9) }}{% set later = 5 %}{% macro n() %}{{ later }}{% endmacro %}{% set later = 6 %}{{ n() }}
{% set block %} in {{ 'side' }} {% endset %}[{{ block }}]{# comment #}
{{ ' a b '.strip() }}|{{ 'a,b,,c'.split(',') }}|{{ ' a  b c '.split() }}|{{ 'a.b.c'.split('.', 1) }}|{{ 'a  b c'.split(none, 1) }}|{{ 'aXbX'.replace('X', '-') }}|{{ 'xxabxx'.strip('x') }}|{{ ' a '.lstrip() }}|{{ 'a--'.rstrip('-') }}
{{ "it's a dOG".title() }} {{ 'hELLO'.capitalize() }} {{ 'a-b cD' | title }} {{ 'abc'.startswith('a') }} {{ 'abc'.endswith('a') }} {{ 'aB'.upper() }} {{ 'aB'.lower() }} {{ 'aB' | upper }} {{ 'aB' | lower }} {{ 'aB' | capitalize }}
{{ {'b': 1, 'A': 2} | dictsort }} {{ [3, 1, 2] | sort }} {{ ['b', 'A'] | sort }} {{ [{'a': 2}, {'a': 1}] | sort(attribute='a') }}
{{ [{'r': 'u', 'c': {'d': 1}}, {'r': 'a'}] | selectattr('r', 'equalto', 'u') | list }} {{ [{'c': {'d': 1}}] | map(attribute='c.d') | list }} {{ ['a', 'b'] | map('upper') | join('+') }} {{ [1, none, 2] | select | list }} {{ [1, none, 3] | reject('none') | list }} {{ [{'a': 1}, {}] | rejectattr('a') | list }}
{{ {'a': [1, true, none, 'é"\\n\\t'], 'b': {}} | tojson }} {{ {'b': [], 'a': [1]} | tojson(indent=2) }} {{ {'b': 1, 'a': 'é'} | tojson(sort_keys=true, ensure_ascii=false, separators=(',', ':')) }}
{{ '12' | int + 1 }} {{ ' 7 ' | int }} {{ [] | first is undefined }} {{ 'abc' | last }} {{ 'abc' | length }} {{ ['a', 1] | join }} {{ 'aXb' | replace('X', '') }} {{ '  a ' | trim }}
{{ missing | default('d') }} {{ '' | default('e', true) }} {{ none | default('f') }} {{ 'ab' | list }} {{ 1 is number }}{{ '1' is number }}{{ {} is mapping }}{{ 'a' is sequence }}{{ [] is iterable }}{{ none is none }}{{ 1 is integer }}{{ 1 is float }}{{ true is boolean }}{{ x is not defined }}{{ true is true }}{{ 0 is false }}{{ 'a' is in('abc') }}
{{ messages[0].role }} {{ messages[0]['content'] }} {{ messages | length }} {{ messages[-1].get('none') }} {{ messages[-1].get('none', 'n') }} {{ messages[0].keys() | list }} {{ '<b>' | safe }} {{ '<' + ('&' | safe) }} {{ "a" "b" }} {{ {'items': 1}['items'] }} {{ {'x': 1}['items'] is defined }} {{ {'x': 1}.items is mapping }}
{{ dict({'a': 1}, c=3, **{'b': 2}) }} {{ 0 is sameas false }}{{ false is sameas false }}{{ none is not sameas none }}
{%- set a = 'xy' %}{{ a }}   {%- if true -%}   trimmed   {%- endif +%}
   {%+ if true %}kept{% endif %}
"""
REFUSED = ["{{ missing.x }}", "{{ 1 + 'a' }}", "{{ none.x.y }}", "{% for x in 5 %}{% endfor %}", "{{ raise_exception('no') }}", "{{ 'a'() }}", "{{ messages.append(1) }}", "{% set ns = namespace() %}{% set ns._x = 1 %}",
           "{% set x = 1 %}{% set x.y = 2 %}", "{% for a, b in [[1]] %}{% endfor %}", "{{ 1 // 0 }}", "{{ [] | tojson(indent=1, nope=2) }}", "{{ range(1000000) }}", "{{ missing + 1 }}", "{{ {} < 1 }}", "{{ 'a' | nofilter }}", "{% nope %}",
           "{% if %}{% endif %}", "{% if true %}", "{{ 'a", "{{ (1 }}", "{{ 1 2 }}", "{% macro m(a) %}{% endmacro %}{{ m(1, 2) }}", "{# open", "{{ messages.__class__.x }}", "{{ 5 | items | list }}", "{{ undefined_function() }}", "{{ 012 }}", "{{ missing | tojson }}", "{{ 'abc'[:::1] }}", "{{ 'abc'[:::] }}", "{{ missing | int }}", "{{ [1] | map('int') | last }}"]
# What transformers renders and we refuse by name: no published template needs it.
UNSUPPORTED = {
    "{{ 'a' | center }}": 'the filter "center"', "{{ 4 is sameas 4 }}": "sameas", "{{ 'a'.zfill(2) }}": "str.zfill", "{{ 'a' | safe | upper }}": "safe",
    "{% for x in [1] %}{{ loop.changed(1) }}{% endfor %}": "loop.changed", "{% macro m() %}{{ varargs }}{% endmacro %}{{ m() }}": '"varargs"',
}
CORNERS += (ROOT / "tests/parity/templates.jinja").read_text(encoding="utf-8") + r"""
{% set ns = namespace({'k': 1}) %}{% for x in [7] %}{% with y = 2 %}{% macro inner(z) %}{{ x }}{{ y }}{{ z }}{% endmacro %}{{ inner(3) }}{% endwith %}{% endfor %}{{ ns.k }}{{ ns == ns }}
{% set ns = namespace() %}{% macro outer(v) %}{% macro closure() %}{{ v }}{% endmacro %}{% set ns.f = closure %}{% endmacro %}{{ outer('kept') }}{{ ns.f() }}{{ kwargs is defined }}
{% for (p, q), r in [((1, 2), 3)] %}{{ p, q, r }}{{ loop.depth }}{{ loop.nope }}{% endfor %}{% for x in 1, 2 %}{% with %}{{ x }}{% break %}{% endwith %}{% endfor %}
a {%- raw -%} {% if %}{% endrawer %} {%- endraw -%} b{% filter replace('a', 'b', 1) | upper %}aa{% endfilter %}{{ '\101\8' }}{{ [[1, 2]].0.1 }}{{ 0b11 }}{{ 0o17 }}{{ +1 }}{{ -0.0 }}
{{ 2 ** -1 }} {{ 2 ** 3 ** 2 }} {{ 7.5 // 2 }} {{ -7.5 % 2 }} {{ 2 * 'ab' }} {{ [1, 2] < [1, 3] }} {{ 3 > 2 > 2 }} {{ 1e15 }} {{ 0.00001 }} {{ ('<' | safe) * 2 + '<' }}
{{ 'äb'.replace('', '-') }} {{ 'ab'.replace('', '-', 2) }} {{ ' ä b  c '.rsplit(none, 1) }} {{ 'aaa'.rsplit('aa') }} {{ 'a\r\nb\n'.splitlines(true) }} {{ 'abc'.removeprefix('a').removesuffix('c') }}
{{ [1, 2, 1].count(1) }}{{ (1, 2).index(2) }}{{ {'a': 1, 'b': 2}.values() | last }}{{ 'xax' | trim('x') }}{{ 'äb' | reverse }}{{ 'a\n\nb' | indent('>', true, true) }}{{ 'ǆ' | upper }}
{{ messages | join(',', 'role') }}{{ [[1], [2]] | sum(0, 5) }}{{ [{}] | map(attribute='a', default=3) | list }}{{ ['a', 'B'] | max(true) }}{{ ['a', 'A'] | max }}{{ [[2], [1]] | min(attribute='0') }}
{{ ['😀', 'inf' | float] | tojson(ensure_ascii=true, indent='\t') }}{{ [1, 2, 3] | select('>=', 2) | list }}{{ 1 is ne 2 }}{{ 'a' is lower }}{{ 'trim' is filter }}{{ 'odd' is test }}{{ range is callable }}
"""
REFUSED += ["{{ 1 / 0 }}", "{{ 0_1 }}", "{{ 0b2 }}", "{% raw %}a", "{% with a %}{% endwith %}", "{% filter %}{% endfilter %}", "{{ [1].index(2) }}", "{% set a, b = [1] %}"]


def check_corners(runner):
    base = {"messages": CONVERSATIONS["system"], "tools": None, "documents": None, "add_generation_prompt": False, "variables": SPECIAL}
    for line in CORNERS.splitlines():
        require(compare(runner, line, {**base, "template": line + "\n x\n"}) == 1, f"transformers refuses {line}")
    require(compare(runner, "all corners", {**base, "template": CORNERS}) == 1, "transformers refuses the corners together")
    for source in REFUSED:
        require(compare(runner, source, {**base, "template": source}) == 0, f"transformers renders {source}")
        require("template:1: " in runner.answer({**base, "template": source})["error"], f"no line in the refusal of {source}")
    for source, what in UNSUPPORTED.items():
        refusal = runner.answer({**base, "template": "\n" + source}).get("error", "nothing")
        require(refusal.startswith("template:2: ") and what in refusal, f"{source}: expected a refusal of {what}, not {refusal}")
    print(f"{len(CORNERS.splitlines())} lines of corners equal, {len(REFUSED)} templates refused on both sides")


@pytest.fixture
def runner():
    return Runner(BIN / "chat_template_runner")


def test_published(runner, packages):
    check_published(runner, packages)
