"""Follows the links of an explorer's pages as a visitor, and searches for what they show."""

import collections
import html
import os
import re
from urllib.parse import quote, urldefrag, urljoin, urlsplit

from network import get

# Of pages that differ only in a number or an id, a plain run opens this many, beside those that a test names.
PAGES_OF_A_KIND = 300 if os.environ.get("SYNOD_ALL_ENGINES") else 3
# A shortened id: its whole text, what every screen shows first, what wide ones add on each side, and what all show last.
SHORT = re.compile(r'class="mono short" title="(\w+)">(\w*)<i>(\w*)</i><span>.*?</span><i>(\w*)</i>(\w*)</span>')
HEADING_ID = re.compile(r'<p class="name mono wrap" data-copy>(\w{26,})</p>')
MERKLE_PATH = re.compile(r'<ol class="merkle">.*?</ol>', re.DOTALL)
NAMED_LINK = re.compile(r'<a href="/(?:address|validator|owner)/(\w+)" title="\1">([^<]+)</a>')
REFERENCE = re.compile(r"Payer&#39;s reference</span> <bdi[^>]*>([^<]+)</bdi>")
RECORD_KEY = re.compile(r'<a href="/store/([^/"]+)/record\?key=[^"]*"><bdi[^>]*>([^<]+)</bdi>')
MEMBER = re.compile(r'<tr id="([0-9a-f]{64})">')


def kind_of(path):
    """Replaces the ids, numbers and query values in a path."""
    return re.sub(r"=[^&]*", "=", re.sub(r"\b(\d+|\w{26,})\b", "*", path))


class Crawl:
    """The pages that can be reached from the home page and from `named`, with what is wrong with their links."""

    def __init__(self, root, named):
        self.root, self.pages, self.faults = root, {}, []
        self.opened, self.anchors = set(), {}
        counts = collections.Counter()
        waiting = collections.deque((path, "the test") for path in ("/", *named))
        while waiting:
            link, referrer = waiting.popleft()
            path, anchor = urldefrag(link)
            if anchor:
                self.anchors[path, anchor] = referrer
            if path not in self.opened and (path in named or counts[kind_of(path)] < PAGES_OF_A_KIND):
                counts[kind_of(path)] += path not in named
                waiting.extend((it, path) for it in self.open(path, referrer))
        for (path, anchor), referrer in self.anchors.items():
            if path in self.pages and f'id="{anchor}"' not in self.pages[path]:
                self.faults.append(f"{referrer} links to {path}#{anchor}, which has no such element")

    def open(self, path, referrer):
        """Returns the links of a page."""
        self.opened.add(path)
        response = get(self.root + path)
        if response.status != 200 or not response.body:
            self.faults.append(f"{referrer} links to {path}: {response.status}, {len(response.body)} bytes")
            return []
        if not response.headers["Content-Type"].startswith("text/html") or path.startswith("/docs"):
            return []
        self.pages[path] = response.text
        urls = [urljoin(self.root + path, html.unescape(it)) for it in re.findall(r'href="([^"]*)"', response.text)]
        # The links that change language and theme lead back to their page.
        return [it.removeprefix(self.root) for it in urls if it.startswith(self.root + "/") and urlsplit(it).path != "/preferences"]

    def queries(self):
        """Returns what a visitor might type, each with the id that must be found; None for a reference."""
        found = set()
        for page in self.pages.values():
            ids = [*HEADING_ID.findall(page), *MEMBER.findall(page)]
            for whole, head, more, less, tail in SHORT.findall(MERKLE_PATH.sub("", page)):
                ids.append(whole)
                found |= {(f"{head}…{tail}", whole), (f"{head}{more}…{less}{tail}", whole)}
            for whole, name in NAMED_LINK.findall(page):
                ids.append(whole)
                found.add((html.unescape(name), whole))
            found |= {(it[:length], it) for it in ids for length in (12 if it.startswith("bcrt1") else 6, len(it))}
            found |= {(html.unescape(it), None) for it in REFERENCE.findall(page)}
            found |= {(html.unescape(key), f"{store}/{html.unescape(key)}") for store, key in RECORD_KEY.findall(page)}
        return found

    def search(self, query, whole):
        """Notes a fault unless the search lists the id, or the wallet or validator that the name or key belongs to."""
        items = get(f"{self.root}/v1/search?q={quote(query, safe='')}").json["items"]
        for item in items:
            if item["kind"] == "payment" if whole is None else item["id"] == whole or item["kind"] in ("wallet", "validator"):
                path, anchor = urldefrag(item["page"])
                if anchor and f'id="{anchor}"' not in (self.pages.get(path) or get(self.root + path).text):
                    self.faults.append(f"a search for {query} leads to {item['page']}, which has no such element")
                return
        self.faults.append(f"a search for {query} does not find {whole or 'its payment'}: {[it['id'] for it in items]}")


def check(root, named, searched):
    """Crawls and searches, except for the queries in `searched`, to which it adds. Returns the pages by path."""
    crawl = Crawl(root, named)
    for query in crawl.queries() - searched:
        crawl.search(*query)
        searched.add(query)
    assert not crawl.faults, "\n".join(sorted(crawl.faults))
    return crawl.pages
