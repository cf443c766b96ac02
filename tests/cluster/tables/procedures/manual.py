"""Takes commands from the pages of docs/operate, so that a test runs what a reader would."""
import re
import textwrap
from pathlib import Path

PAGES = Path(__file__).resolve().parents[4] / 'docs/operate'
BLOCK = re.compile(r'^ *```\w*\n(.*?)^ *```$|(?<=\n\n)((?: {4}\S.*?\n(?: {6}.*?\n)*)+)',
                   re.M | re.S)


class Section:
    """The text from a heading to the next one."""

    def __init__(self, page, heading):
        found = re.search(f'^#+ {re.escape(heading)}\n(.*?)(?=^##|\\Z)',
                          (PAGES / f'{page}.md').read_text(), re.M | re.S)
        assert found, f'{page}.md has no section "{heading}"'
        self.text = found[1]
        self.blocks = [textwrap.dedent(fenced or indented).replace('\\\n', '')
                       for fenced, indented in BLOCK.findall(self.text)]

    def quote(self, words):
        """Returns words that the prose gives as code."""
        assert f'`{words}`' in ' '.join(self.text.split()), f'the manual no longer has: {words}'
        return words
