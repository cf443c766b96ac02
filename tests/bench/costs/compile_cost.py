#!/usr/bin/env python3
"""compile_cost.py: bounds the work that the headers give the compiler for the tutorial's plugin.

  compile_cost.py COMPILER [FLAG...]

Time varies, so this counts what causes it. The bounds are about 5 % above the counts of GCC 16 on
x86-64.
"""
import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
BOUNDS = {'preprocessed characters': 3_020_000,
          'functions before inlining': 630,
          'machine instructions': 5_950}


def measure(compiler: list[str], folder: Path) -> dict[str, int]:
    tutorial = (ROOT / 'docs/extend/table-services.md').read_text().split('\n## In C++\n')[1]
    header, plugin = re.findall(r'```cpp\n(.*?)```', tutorial, re.DOTALL)[:2]
    (folder / 'bank.hpp').write_text(header)
    (folder / 'bank.cpp').write_text(plugin)

    def output(*flags: str) -> str:
        command = [*compiler, '-std=c++23', '-O2', '-fPIC', f'-I{ROOT}/include', *flags, 'bank.cpp']
        return subprocess.check_output(command, cwd=folder, text=True)

    assembly = output('-S', '-o', '-', '-fdump-tree-cfg=functions.txt')
    functions = (folder / 'functions.txt').read_text()
    return {'preprocessed characters': len(''.join(output('-E', '-P').split())),
            'functions before inlining': functions.count(';; Function'),
            'machine instructions': len(re.findall(r'^\t[a-z]', assembly, re.MULTILINE))}


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        counts = measure(sys.argv[1:], Path(folder))
    for name, count in counts.items():
        print(f'{name}: {count:,} of at most {BOUNDS[name]:,}')
    if all(count <= BOUNDS[name] for name, count in counts.items()):
        return 0
    print('The plugin has become slower to compile. Look for a new #include, standard container or '
          'inlined std::string operation in the headers. Raise BOUNDS if the change is worth it.')
    return 1


if __name__ == '__main__':
    sys.exit(main())
