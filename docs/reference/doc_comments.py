"""Doxygen input filter: turns the plain comments of a C header into documentation comments."""
import re
import sys
from pathlib import Path

COMMENT = re.compile(r'/\*(.*?)\*/', re.S)
PRIVATE_SECTION = re.compile(r'^/\* ---- private.*?(?=^/\* ----|\Z)', re.S | re.M)
SECTION_TITLE = re.compile(r' ---- (.*?) -{3,}')


def convert(comment: re.Match[str]) -> str:
    before = comment.string[:comment.start()]
    if not before:  # the overview is laid out as plain text
        overview = re.sub(r'^ \*', '', comment[1], flags=re.M)
        return f'/** \\file\n\\verbatim\n{overview}\\endverbatim */'
    # Escape what Doxygen would read as markup, except in `code`.
    text = re.sub(r'(`[^`]*`)|[\\@<>&#%]', lambda found: found[1] or '\\' + found[0], comment[1])
    if title := SECTION_TITLE.match(text):
        close = '/** @} */\n' if SECTION_TITLE.search(before) else ''
        return f'{close}/** \\name {title[1]}\n{text[title.end():]}\n@{{ */'
    code = before.rsplit('\n', 1)[-1].strip()
    if code.startswith(('#endif', '#include')):
        return ''
    return f'/**<{text}*/' if code else f'/**{text}*/'


if __name__ == '__main__':
    header = PRIVATE_SECTION.sub('', Path(sys.argv[1]).read_text(encoding='utf-8'))
    print(COMMENT.sub(convert, header) + ('/** @} */' if SECTION_TITLE.search(header) else ''))
