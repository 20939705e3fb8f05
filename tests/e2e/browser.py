"""Drives the headless Chromium on PATH through Playwright.

    with open_page("http://127.0.0.1:8000/") as page:    # or the path of an HTML file
        page.fill("#message", "Hello")
        page.click("button[type=submit]")
        page.wait_for_selector(".response")
        title = page.evaluate("document.title")
        screenshot(page, "chat")
"""

import contextlib
import os
import pathlib
import shutil
import urllib.parse

from playwright.sync_api import expect, sync_playwright
from program import require

# Playwright's defaults already turn off background networking, component updates and sync.
FLAGS = ["--disable-gpu", "--disable-quic"]
expect.set_options(timeout=60_000)  # on a busy machine, a long page takes more than the default 5 s to load


def origin_of(url):
    return urllib.parse.urlsplit(url)[:2]


def watch(page, url):
    """Returns a list that collects uncaught exceptions, dialogs and requests to other origins. Those requests are blocked."""
    problems = []

    def block(route):
        problems.append(f"request to {route.request.url}")
        route.abort()

    def dismiss(dialog):
        problems.append(f"{dialog.type} dialog: {dialog.message}")
        dialog.dismiss()

    page.on("pageerror", lambda error: problems.append(f"uncaught exception: {error}"))
    page.on("dialog", dismiss)
    page.route(lambda other: origin_of(other) != origin_of(url), block)
    return problems


@contextlib.contextmanager
def open_page(address, width=1200, height=900, color_scheme="light"):
    """Yields a Playwright page showing a URL or a file. On leaving, fails the test if watch() has collected a problem."""
    url = str(address) if "://" in str(address) else pathlib.Path(address).resolve().as_uri()
    chromium = shutil.which("chromium") or shutil.which("chromium-browser")
    require(chromium, "chromium is not on PATH; tools/setup.sh --tests installs it")
    with sync_playwright() as playwright:
        with contextlib.closing(playwright.chromium.launch(executable_path=chromium, args=FLAGS)) as browser:
            page = browser.new_page(viewport={"width": width, "height": height}, color_scheme=color_scheme)
            problems = watch(page, url)
            page.goto(url)
            yield page
    require(not problems, f"{url}: " + "; ".join(problems))


def screenshot(page, name):
    """Saves the full page as NAME.png in the folder RHEA_SCREENSHOTS, if that is set."""
    if folder := os.environ.get("RHEA_SCREENSHOTS"):
        page.screenshot(path=pathlib.Path(folder) / f"{name}.png", full_page=True)
