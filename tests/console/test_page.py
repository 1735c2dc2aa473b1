"""test_page.py -- a node serves the console's files. The other tests here need a browser."""

import re
from pathlib import Path

SOURCES = Path(__file__).parents[2] / "src/console"


def test_the_page_leads_to_its_script(cluster):
    node = cluster.running(2)
    script = re.search(r'<script[^>]* src="([^"]+)"', node.open("/", Accept="text/html").read().decode())[1]
    assert node.open(f"/{script}").read() == (SOURCES / Path(script).name).read_bytes()
