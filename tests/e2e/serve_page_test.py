"""The chat page of `rhea serve` in Chromium. RHEA_SCREENSHOTS=FOLDER saves screenshots."""

import json
import re

import pytest
import tiny_base
from browser import open_page, screenshot
from playwright.sync_api import expect
from program import require
from server import edit_json, serve, user

pytestmark = pytest.mark.named("serve.page")

MARKUP = "<script>alert(1)</script><img src=x onerror=alert(2)> & <b>bold</b>"
TUNED = "<i>tuned</i>"


def send(page, text):
    page.fill("#message", text)
    page.press("#message", "Enter")
    return page.locator(".turn").last


def check_login(page):
    expect(page.locator("#send")).to_be_disabled()
    page.fill("#key", "wrong")
    page.press("#key", "Enter")
    expect(page.locator("#status")).to_have_text("That is not the API key.")
    page.fill("#key", "secret")
    page.press("#key", "Enter")
    expect(page.locator("#login")).to_be_hidden()


def chat_page(folder):
    folder = tiny_base.prepare(folder)
    edit_json(folder / "base/config.json", max_position_embeddings=1_000_000)
    tiny_base.finetune(folder)
    plain = tiny_base.make_base(folder / "plain")
    edit_json(plain / "tokenizer_config.json", chat_template=None)
    base, bodies, extra = str(folder / "base"), [], {}

    def add_parameters(route):  # makes the random models write what the test needs
        bodies.append(route.request.post_data_json)
        route.continue_(post_data=json.dumps(bodies[-1] | extra[bodies[-1]["model"]]))

    arguments = [folder / "run", plain, f"serve.names={TUNED},plain", "serve.api_key=secret"]
    with serve(*arguments) as server, open_page(server.url) as page:
        page.route("**/completions", add_parameters)
        check_login(page)

        extra = {base: {"guided_choice": ["I am the base. 🐦"]}, TUNED: {"guided_choice": [f"<think>{MARKUP}</think>{MARKUP}"]}}
        turn = send(page, MARKUP)
        expect(turn.locator(".note")).to_contain_text(["tokens in"] * 2)
        expect(turn.locator("h2")).to_have_text([f"{base} (base)", f"{TUNED} (fine-tuned)"])
        expect(turn.locator(".content")).to_have_text(["I am the base. 🐦", MARKUP])
        expect(turn.locator(".user")).to_have_text(MARKUP)
        turn.locator("summary").last.click()
        expect(turn.locator(".reasoning").last).to_have_text(MARKUP)
        expect(page.locator("body script, body img, body b, body i")).to_have_count(0)
        left, right = (card.bounding_box() for card in turn.locator(".response").all())
        require(left["y"] == right["y"] and left["x"] + left["width"] < right["x"], f"not side by side: {left} {right}")

        page.fill("#system", "Be brief.")
        extra[base] = {"top_p": 7}
        expect(send(page, "Again").locator(".note")).to_contain_text(["top_p: expected a number", "tokens in"])
        history = [{"role": "system", "content": "Be brief."}, *user(MARKUP), {"role": "assistant", "content": MARKUP}]
        require([body for body in bodies if body["model"] == TUNED][-1]["messages"] == history + user("Again"), f"{bodies}")
        screenshot(page, "chat")

        page.select_option("#models select >> nth=0", "plain")
        extra = {"plain": {"guided_choice": [" upon a time"]}, TUNED: {"ignore_eos": True, "max_tokens": 1_000_000}}
        turn = send(page, "Once")
        expect(page.locator(".turn")).to_have_count(3)
        expect(turn.locator(".note").first).to_contain_text("no chat template")
        expect(turn.locator(".content").first).to_have_text("upon a time")
        page.click("#stop")
        expect(turn.locator(".note").last).to_have_text("stopped")
        server.wait_for_load(requests=0, sequences=0, timeout=10)


def test_a_phone_keeps_its_screen_for_the_conversation(tmp_path):
    folder = tiny_base.prepare(tmp_path)
    tiny_base.finetune(folder, "dataset.system_prompt=" + "You help the customers of a bike shop. " * 2)
    with serve(folder / "run", "serve.names=tuned") as server, open_page(server.url, width=390, height=760) as page:
        expect(page.locator("#defaults")).to_be_visible()
        screenshot(page, "phone")
        assert page.locator("#turns").bounding_box()["y"] < 760 / 4
        page.click("#settings")
        page.fill("#max-tokens", "3")
        expect(send(page, "Hello").locator(".note")).to_contain_text([re.compile(r"\b[0-3] tokens? in")] * 2)
        screenshot(page, "phone_settings")
        page.click("#settings")
        expect(page.locator("#system")).to_be_hidden()


@pytest.fixture(scope="module")
def base(tmp_path_factory):
    folder = tiny_base.make_base(tmp_path_factory.mktemp("page") / "base")
    edit_json(folder / "config.json", max_position_embeddings=1_000_000)
    return folder


def test_a_conversation_survives_clicks_and_reloads(base):
    bodies, extra = [], {"ignore_eos": True, "max_tokens": 1_000_000}

    def add_parameters(route):
        bodies.append(route.request.post_data_json)
        route.continue_(post_data=json.dumps(bodies[-1] | extra))

    with serve(base) as server, open_page(server.url) as page:
        page.route("**/completions", add_parameters)
        page.fill("#message", "One")
        page.dblclick("#send", delay=50)
        expect(page.locator(".response")).to_have_attribute("aria-busy", "true")
        expect(page.locator("#stop")).to_be_visible()
        page.reload()
        expect(page.locator(".note").last).to_have_text("stopped")

        extra = {"guided_choice": ["2*3*4 = 24 in __init__"]}
        held = []
        page.route("**/completions", lambda route: held.append(route), times=1)
        send(page, "Two")
        page.focus("#system")
        while not held:
            page.wait_for_timeout(10)
        held[0].fallback()
        expect(page.locator(".note").last).to_contain_text("tokens in")
        expect(page.locator("#system")).to_be_focused()
        assert [message["content"] for message in bodies[-1]["messages"][::2]] == ["One", "Two"]
        page.reload()
        expect(page.locator(".user")).to_have_text(["One", "Two"])
        expect(page.locator(".content").last).to_have_text("2*3*4 = 24 in __init__")
        page.click("#reset")
        page.reload()
        expect(page.locator("#send")).to_be_enabled()
        expect(page.locator(".turn")).to_have_count(0)


def test_the_page_says_what_went_wrong(base):
    with serve(base) as server, open_page(server.url) as page:
        expect(page.locator("#send")).to_be_enabled()
        for wrong in ("0", "2.5"):
            page.fill("#max-tokens", wrong)
            send(page, "Hello")
            expect(page.locator("#status")).to_contain_text("Max tokens: ")
            expect(page.locator("#message")).to_have_value("Hello")
        page.fill("#max-tokens", "2")
        page.route("**/completions", lambda route: route.fulfill(status=502, body="<h1>Bad Gateway</h1>"), times=1)
        expect(send(page, "Hello").locator(".error")).to_contain_text("a proxy answers with status 502")
        server.process.terminate()
        server.process.wait()
        expect(send(page, "Again").locator(".error")).to_have_text("The server does not answer. Is it still running?")


def markdown_and_history(folder):
    folder = tiny_base.prepare(folder, context=1024)
    tools = json.dumps([{"type": "function", "function": {"name": "now"}}])
    tiny_base.finetune(folder, "dataset.system_prompt=Be <b>brief</b>.", f"dataset.tools={tools}", "training.seq_len=1024")
    bodies, forced = [], []

    def force_response(route):
        bodies.append(route.request.post_data_json)
        route.continue_(post_data=json.dumps(bodies[-1] | {"guided_choice": [forced[-1]]}))

    def ask(text, response):
        forced.append(response)
        turn = send(page, text)
        expect(turn.locator(".note")).to_contain_text(["tokens in"])
        return turn

    with serve(folder / "run", "serve.names=tuned") as server, open_page(server.url) as page:
        page.route("**/completions", force_response)
        expect(page.locator("#defaults")).to_have_text("System prompt of tuned: Be <b>brief</b>.\nTools of tuned: now")
        page.select_option("#models select >> nth=1", "")
        expect(page.locator("#defaults")).to_be_hidden()
        text = "**Yes**\n- `a<b`\n\n[x](javascript:alert(1)) [y](/health) ![z](/health) <img src=x onerror=alert(2)>"
        content = ask("One", text).locator(".content")
        assert content.text_content() == text
        page.check("#markdown")
        expect(content.locator("strong, li code")).to_have_text(["Yes", "a<b"])
        expect(content.locator("img, a[href^=javascript]")).to_have_count(0)
        page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        page.click(".copy")
        require(page.evaluate("navigator.clipboard.readText()") == text, "Copy gives the Markdown source")
        screenshot(page, "markdown")

        page.uncheck("#markdown")
        forced.append('{"a": "\\"_b_\\""}')
        page.click("#regenerate")
        expect(page.locator(".content")).to_have_text([forced[-1]])
        expect(page.locator("#regenerate")).to_be_enabled()
        require(bodies[-1]["messages"] == user("One"), f"regenerated from {bodies[-1]}")

        page.select_option("#models select >> nth=0", "tuned")
        turn = ask("Two", '<tool_call>{"name": "now", "arguments": {"zone": "<i>"}}</tool_call>')
        expect(turn.locator(".calls")).to_contain_text(re.compile(r'^now\(\{"zone": ?"<i>"\}\)$'))
        history = [*user("One"), {"role": "assistant", "content": forced[-2]}, *user("Two")]
        require((bodies[-1]["model"], bodies[-1]["messages"]) == ("tuned", history), f"after changing the model: {bodies[-1]}")
        screenshot(page, "tool_call")
        page.select_option("#models select >> nth=0", str(folder / "base"))
        ask("Three", "Fine.")  # its template would reject a call in the history
        require(bodies[-1]["messages"][3]["content"].startswith("now("), f"another model's call: {bodies[-1]}")
        page.click("#reset")
        page.select_option("#models select >> nth=1", "tuned")
        expect(send(page, "Four").locator(".note")).to_contain_text(["tokens in"] * 2)
        of_base = next(body for body in bodies[-2:] if body["model"] != "tuned")
        require((of_base["messages"][0]["content"], "tools" in of_base) == ("Be <b>brief</b>.", False), f"{of_base}")
