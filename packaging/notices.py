"""Third-party notices. Versions and sources come from the packages that the build has used.

notices.py OUTPUT FILE... writes those of the Debian packages. Each FILE is a header or a static
library whose code is compiled into them.
"""
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

COPYRIGHT = Path(__file__).with_name('copyright')


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], text=True, check=True,
                          stdout=subprocess.PIPE).stdout


def debian_entry(source: str, version: str, licence: str) -> str:
    return (f'{source} {version}\n  licence: {licence}\n'
            f'  source, with Debian\'s patches: apt-get source {source}={version}\n'
            '  Debian\'s snapshot archive keeps superseded versions.\n')


def deb_entry(archive: Path, licence: str) -> str:
    source, version = output_of('dpkg-deb', '--show', '--showformat',
                                '${source:Package} ${source:Version}', archive).split()
    return debian_entry(source, version, licence)


def debian_source_entry(tree: Path, licence: str) -> str:
    source, version = re.split(r' \(|\)', (tree / 'debian/changelog').read_text(), maxsplit=2)[:2]
    return debian_entry(source, version, licence)


def conda_entry(record_file: Path, notices: Path) -> str:
    """Copies a conda-forge package's licences and patches, and quotes its recipe's sources."""
    record = json.loads(record_file.read_text())
    package = Path(record['extracted_package_dir'])
    folder = notices / f'{record["name"]}-{record["version"]}'
    licences = package / 'info/licenses'
    shutil.copytree(licences if licences.exists() else package / 'share/licenses', folder)
    recipe = package / 'info/recipe'
    rendered = ''.join(path.read_text() for path in (recipe / 'rendered_recipe.yaml',
                                                     recipe / 'meta.yaml') if path.exists())
    found = re.search(r'^(?:finalized_sources|source):\n((?:[ -].*\n)+)', rendered, re.M)
    sources = found[1] if found else ''
    if 'url' not in sources and re.search(r'\bLGPL', record['license']):
        sys.exit(f'{recipe} names no source, which the licence of {record["name"]} requires')
    for patch in recipe.rglob('*.patch'):
        if patch.name in sources:
            shutil.copy(patch, folder)
    return (f'{record["name"]} {record["version"]}\n'
            f'  licence: {record["license"]}, in {folder.name}\n'
            f'  source: conda-forge\'s recipe for build {record["build"]}\n' +
            ''.join(f'    {line}\n' for line in sources.splitlines()))


def installed_entry(file: Path, notices: Path) -> str:
    try:
        owner = output_of('dpkg-query', '--search', file.resolve()).split(': ')[0]
    except subprocess.CalledProcessError:
        print(f'warning: no Debian package has {file}; add its licence by hand', file=sys.stderr)
        return f'{file.name}\n  not from a Debian package: its version and licence are unknown\n'
    name, source, version = output_of('dpkg-query', '--show', '--showformat',
                                      '${Package} ${source:Package} ${source:Version}',
                                      owner).split()
    shutil.copy(f'/usr/share/doc/{name}/copyright', notices / source)
    return debian_entry(source, version, f'licenses/{source}')


def main(output: Path, files: list[Path]) -> None:
    notices = output / 'licenses'
    shutil.rmtree(output, ignore_errors=True)
    notices.mkdir(parents=True)
    (output / 'copyright').write_text('\n'.join([
        COPYRIGHT.read_text(),
        'The library, programs and plugins of raftcs contain code of these projects. Their\n'
        'licences are in the documentation directory of the libraftcs package.\n',
        *(installed_entry(file, notices) for file in files)]))


if __name__ == '__main__':
    main(Path(sys.argv[1]), [Path(name) for name in sys.argv[2:]])
