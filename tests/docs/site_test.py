"""The site of tools/site.sh: its links, references, search and width on a phone. RHEA_SCREENSHOTS=FOLDER saves pages."""

import functools
import html
import http.server
import re
import subprocess
import threading
import urllib.parse

import pytest
import rhea_llm
from browser import open_page, screenshot
from playwright.sync_api import expect
from program import ROOT

PHONE_PAGES = ["index", "docs/getting_started", "docs/performance", "docs/config", "docs/limits", "benchmarks/README"]
PHONE_PAGES += ["reference/python", "reference/cpp/train", "files/cmake/public_headers.txt"]


def build(folder):
    return subprocess.run([ROOT / "tools/site.sh", folder], capture_output=True, text=True)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    result = build(folder)
    assert result.returncode == 0 and "WARNING" not in result.stderr, result.stderr
    return folder / "html"


@pytest.fixture(scope="module")
def url(site):
    """Serves the site below the root, as GitHub Pages does."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site.parent)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/{site.name}"
        server.shutdown()


@functools.cache
def ids_of(page):
    return {"", *re.findall(r' id="([^"]*)"', page.read_text())}


def text_of(pages):
    return html.unescape(re.sub(r"<[^>]*>", "", "".join(page.read_text() for page in pages)))


@functools.cache
def leads_somewhere(site, folder, path, anchor):
    target = (folder / urllib.parse.unquote(path)).resolve()
    return target.is_relative_to(site) and target.is_file() and (not anchor or anchor in ids_of(target))


def test_every_link_and_anchor_exists_and_nothing_loads_from_another_host(site):
    broken = []
    for page in site.rglob("*.html"):
        for tag, address in set(re.findall(r'<(\w+)[^<>]* (?:href|src)="([^"]*)"', page.read_text())):
            link = urllib.parse.urlsplit(html.unescape(address))
            is_fine = tag == "a" if link.netloc else leads_somewhere(site, page.parent, link.path or page.name, link.fragment)
            if not is_fine:
                broken.append(f"{page.relative_to(site)}: {address}")
    assert broken == []
    styles = [*site.rglob("*.css"), *site.rglob("*.svg")]
    assert [style.name for style in styles if re.search(r"(url\(|@import )['\"]?(https?:)?//", style.read_text())] == []


def test_the_sidebar_has_every_page_of_the_manual(site):
    sidebar = (site / "search.html").read_text()
    pages = [f"docs/{page.stem}" for page in ROOT.glob("docs/*.md")] + ["CHANGELOG", "CONTRIBUTING", "benchmarks/README"]
    assert [page for page in [*pages, "reference/python", "reference/cpp/train"] if f'"{page}.html"' not in sidebar] == []


def test_the_python_reference_has_every_public_name(site):
    names = [name for name in rhea_llm.__all__ if callable(getattr(rhea_llm, name))] + ["Run.predict"]
    assert [name for name in names if f"rhea_llm.{name}" not in ids_of(site / "reference/python.html")] == []


def test_the_cpp_reference_has_every_function_of_the_public_headers(site):
    words = set(re.findall(r"\w+", text_of(site.glob("reference/cpp/*.html"))))
    headers = re.findall(r"^\w.*", (ROOT / "cmake/public_headers.txt").read_text(), re.MULTILINE)
    code = re.sub(r"//.*", "", "".join((ROOT / "rhea" / header).read_text() for header in headers))
    functions = set(re.findall(r"^[A-Za-z][^(\n=]* (\w+)\(.*;$", code, re.MULTILINE))
    assert len(functions) > 100
    assert functions - words == set()


def test_the_cpp_reference_has_the_types_that_public_declarations_use(site):
    text = text_of(site.glob("reference/cpp/*.html"))
    assert "struct OptimizerConfig" in text and "struct Initializer" in text


def test_the_cpp_reference_has_comments_but_nothing_private(site):
    text = text_of(site.glob("reference/cpp/*.html"))
    assert "Returns the index of each example, as [examples] int64 on the CPU." in text
    assert [hidden for hidden in ("free_copy", "trained_modules_") if hidden in text] == []


@pytest.mark.parametrize(
    ("query", "place"),
    [("DiLoCo", "fault_tolerance.html"), ("batch_objective", "train.html#"), ("finetune", "python.html#rhea_llm.finetune")],
)
def test_search_leads_to_the_right_place(url, query, place):
    with open_page(f"{url}/index.html") as page:
        page.fill(".sidebar-search", query)
        page.press(".sidebar-search", "Enter")
        expect(page.locator(f'#search-results a[href*="{place}"]').first).to_be_visible()


def test_a_search_for_a_key_lands_on_it(url):
    with open_page(f"{url}/search.html?q=adapter.rank") as page:
        first = page.locator("#search-results a").first
        expect(first).to_have_text("adapter.rank")
        first.click()
        expect(page.locator("tr:target code").first).to_have_text("adapter.rank")
        expect(page.locator("tr:target")).to_be_in_viewport()


def test_no_page_scrolls_sideways_on_a_phone(url):
    """Furo hides what overflows its content, so the article must fit too."""
    overflow = "Math.max(...['html', 'article'].map(tag => document.querySelector(tag)).map(e => e.scrollWidth - e.clientWidth))"
    with open_page(f"{url}/index.html", width=390, height=844) as page:
        for name in PHONE_PAGES:
            page.goto(f"{url}/{name}.html")
            screenshot(page, "site-" + name.replace("/", "-"))
            assert page.evaluate(overflow) <= 8, name  # a heading's highlight reaches 8 px into the margin


def test_a_folder_with_other_files_is_left_alone(tmp_path):
    (tmp_path / "notes.txt").touch()
    result = build(tmp_path)
    assert result.returncode == 1 and "holds other files" in result.stderr
    assert (tmp_path / "notes.txt").exists()
