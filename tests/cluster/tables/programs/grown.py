"""Adds a second module and a dependency to a project of `raftcs new`.

The query owner('late') then loads both for the first time and returns 'etal'. owner('exit') exits.
"""
import zipfile
from pathlib import Path


def insert(file: Path, before: str, text: str) -> None:
    head, tail = file.read_text().split(before)
    file.write_text(head + text + before + tail)


def python(project: Path) -> None:
    with zipfile.ZipFile(project / 'mirror-1-py3-none-any.whl', 'w') as wheel:
        wheel.writestr('mirror/__init__.py', 'def reverse(text): return text[::-1]')
        for name, text in (('METADATA', 'Metadata-Version: 2.1\nName: mirror\nVersion: 1\n'),
                           ('WHEEL', 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\n'),
                           ('RECORD', '')):
            wheel.writestr(f'mirror-1.dist-info/{name}', text)
    (project / 'requirements.txt').write_text('--no-index\n./mirror-1-py3-none-any.whl\n')
    (project / 'app/word.txt').write_text('late')
    (project / 'app/second.py').write_text('''import importlib.metadata, importlib.resources
import pkgutil, mirror
assert importlib.metadata.version("mirror") == "1"
assert pkgutil.get_data("app", "word.txt") == b"late"
WORD = mirror.reverse((importlib.resources.files("app") / "word.txt").read_text())
''')
    insert(project / 'app/service.py', 'return self.owners.get', '''if item == "exit":
            import os
            os._exit(1)
        if item == "late":
            from .second import WORD
            return WORD
        ''')


def typescript(project: Path) -> None:
    package = project / 'node_modules/mirror'
    package.mkdir(parents=True)
    (package / 'index.js').write_text("exports.reverse = (text) => [...text].reverse().join('');")
    (package / 'index.d.ts').write_text('export function reverse(text: string): string;')
    (project / 'src/second.ts').write_text(
        "import { reverse } from 'mirror';\nexport const word = reverse('late');\n")
    insert(project / 'src/service.ts', 'this.owners.get',
           "item === 'exit' ? process.exit(1) : item === 'late' ? require('./second').word : ")


def java(project: Path) -> None:
    insert(project / 'pom.xml', '</dependencies>', '''<dependency>
      <groupId>org.apache.commons</groupId><artifactId>commons-lang3</artifactId>
      <version>debian</version></dependency>''')
    service, = project.glob('src/main/java/org/example/*.java')
    service.with_name('Second.java').write_text('''package org.example;
        class Second {
            static String word() { return org.apache.commons.lang3.StringUtils.reverse("late"); }
        }''')
    insert(service, 'return Optional.ofNullable', '''
        if (item.equals("exit")) Runtime.getRuntime().halt(1);
        if (item.equals("late")) return Optional.of(Second.word());''')


GROW = {'python': python, 'typescript': typescript, 'java': java}
REBUILD = {
    'python': 'python3 build.py',
    'typescript': 'npm run bundle && mv plugins/seat-map.new plugins/seat-map.run',
    'java': 'rm -r target && mvn -q package -Dmaven.test.skip && ./deploy.sh plugins',
}
