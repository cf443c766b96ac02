"""bundle.py WORK: the last step of scripts/package.sh.

Makes the installation in WORK/prefix self-contained, and packs it in four formats into WORK/dist.
"""
import base64
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
import zipfile
from pathlib import Path

from notices import conda_entry, deb_entry, debian_source_entry

SOURCE = Path(__file__).resolve().parents[1]
PROJECT = tomllib.loads((SOURCE / 'pyproject.toml').read_text())['project']
VERSION = PROJECT['version']
NAME = f'raftcs-{VERSION}'
LIBRARY = f'lib/libraftcs.so.{VERSION.split(".")[0]}'
BUNDLED = 'lib/raftcs'
NOTICES = 'share/doc/raftcs/licenses'
SYSTEM_LIBRARY = re.compile(r'(lib(c|m|dl|rt|pthread|gcc_s)|ld-linux-x86-64)\.so')
SYMBOL_VERSIONS_MAX = {'GLIBC': (2, 28), 'GCC': (7, 0)}  # those of manylinux_2_28
# The programs of the wheel and the npm package.
PROGRAMS = ('raftcs', 'raftcs-server', 'raftcs-gateway', 'raftcs-plugin-check')
# From conda-forge. The packages of shared libraries are found by their files.
COMPILED_IN = ('libstdcxx', 'libboost-headers', 'spdlog', 'cli11', 'msgpack-cxx', 'nlohmann_json',
               'tomlplusplus')


def run(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True)


def copy(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, target, ignore=shutil.ignore_patterns('__pycache__'))
    else:
        shutil.copy(source, target)


def extra_libraries(binary: Path) -> list[str]:
    return [name for name in run('patchelf', '--print-needed', binary).split()
            if not SYSTEM_LIBRARY.match(name) and name != Path(LIBRARY).name]


def relocate(binary: Path, prefix: Path, toolchain: Path) -> None:
    """Bundles the libraries that it loads, renamed so that a host's own are never substituted."""
    for name in extra_libraries(binary):
        bundled = prefix / BUNDLED / name.replace('.so', '-raftcs.so')
        if not bundled.exists():
            copy(toolchain / 'lib' / name, bundled)
            run('strip', bundled)
            run('patchelf', '--set-soname', bundled.name, bundled)
            relocate(bundled, prefix, toolchain)
        run('patchelf', '--replace-needed', name, bundled.name, binary)
    folders = [os.path.relpath(prefix / folder, binary.parent) for folder in ('lib', BUNDLED)]
    # Unlike RUNPATH, a program's RPATH also serves a plugin that was copied to another directory.
    run('patchelf', '--force-rpath', '--set-rpath',
        ':'.join(f'$ORIGIN/{folder}' for folder in folders), binary)
    for kind, major, minor in re.findall(r'(GLIBC|GCC)_(\d+)\.(\d+)', run('readelf', '-V', binary)):
        if (int(major), int(minor)) > SYMBOL_VERSIONS_MAX[kind]:
            sys.exit(f'{binary} needs {kind} {major}.{minor}; pin older packages in package.sh')


def make_standalone(binary: Path) -> None:
    """For a library that is loaded from /tmp or into another program: it must search nowhere."""
    if names := extra_libraries(binary):
        sys.exit(f'{binary} loads {names}; link them statically in package.sh')
    run('patchelf', '--remove-rpath', binary)


def extension_in(prefix: Path) -> Path:
    for path in prefix.glob('lib/python3*/*-packages/raftcs/_rows.abi3.so.0'):
        return path
    sys.exit("the C extension for Python was not built; install Python's headers")


def collect_notices(work: Path, prefix: Path) -> None:
    notices = prefix / NOTICES
    copy(SOURCE / 'packaging/copyright', notices / 'raftcs')
    bundled = {f'lib/{path.name.replace("-raftcs.so", ".so")}'
               for path in prefix.glob(f'{BUNDLED}/*.so*')}
    entries = []
    missing = set(COMPILED_IN) | bundled
    for path in sorted(work.glob('toolchain/conda-meta/*.json')):
        record = json.loads(path.read_text())
        if used := missing & {record['name'], *record['files']}:
            entries.append(conda_entry(path, notices))
            missing -= used
    if missing:
        sys.exit(f'no package in {work}/toolchain has {sorted(missing)}; delete it and build again')
    for name in ('libsodium', 'libsqlite3', 'libjemalloc', 'libedit', 'libbsd', 'libncurses'):
        copy(work / f'debian/usr/share/doc/{name}-dev/copyright', notices / name)
        archive, = work.glob(f'debian/{name}-dev_*.deb')
        entries.append(deb_entry(archive, f'in {name}'))
    entries.append(debian_source_entry(work / 'debian/zeromq', 'in libzmq'))
    (notices / 'SOURCES').write_text('\n'.join(entries))
    for name in ('COPYING', 'COPYING.LESSER', 'debian/copyright'):
        copy(work / 'debian/zeromq' / name, notices / 'libzmq' / Path(name).name)
    header = (work / 'toolchain/include/spdlog/fmt/bundled/format.h').read_text()
    (notices / 'fmt').write_text(header[2:header.index('*/')])


def copy_runtime(prefix: Path, target: Path) -> None:
    """The part of the installation that a language package contains."""
    pending = [prefix / LIBRARY, *prefix.glob(f'{BUNDLED}/plugins/*'),
               *(prefix / 'bin' / name for name in (*PROGRAMS, 'raftcs-plugin-host'))]
    while pending:
        binary = pending.pop()
        copy(binary, target / binary.relative_to(prefix))
        pending += [prefix / BUNDLED / name for name in extra_libraries(binary)]


def pack(folder: Path, archive: Path) -> None:
    run('tar', '--owner=0', '--group=0', '--sort=name', '-czf', archive, '-C', folder.parent,
        folder.name)


def make_tarball(prefix: Path, stage: Path, dist: Path) -> None:
    shutil.copytree(prefix, stage / 'raftcs', symlinks=True)
    description = stage / 'raftcs/lib/pkgconfig/raftcs.pc'
    # The dynamic linker does not search the directory in which a tarball is unpacked.
    description.write_text(re.sub(r'\nLibs.private:.*', ' -Wl,-rpath,${libdir}',
                                  description.read_text()))
    pack(stage / 'raftcs', dist / f'{NAME}-linux-x86_64.tar.gz')
    for name in ('Containerfile', 'compose.yaml', 'kubernetes.yaml'):
        copy(SOURCE / 'packaging' / name, dist / name)


def make_wheel(prefix: Path, stage: Path, dist: Path) -> None:
    tag = 'py3-none-manylinux_2_28_x86_64'  # the C extension is optional
    info = stage / f'{NAME}.dist-info'
    copy(SOURCE / 'bindings/python/raftcs', stage / 'raftcs')
    copy(extension_in(prefix), stage / 'raftcs')
    copy_runtime(prefix, stage / 'raftcs/native')
    copy(prefix / NOTICES, info / 'licenses')
    for name in PROGRAMS:
        copy(SOURCE / 'packaging/launcher.py', stage / f'{NAME}.data/scripts' / name)
    (info / 'WHEEL').write_text(
        f'Wheel-Version: 1.0\nGenerator: raftcs\nRoot-Is-Purelib: false\nTag: {tag}\n')
    (info / 'METADATA').write_text(
        f'Metadata-Version: 2.1\nName: raftcs\nVersion: {VERSION}\n'
        f'Summary: {PROJECT["description"]}\nRequires-Python: {PROJECT["requires-python"]}\n'
        'Description-Content-Type: text/markdown\n\n' + (SOURCE / PROJECT['readme']).read_text())
    (info / 'entry_points.txt').write_text(''.join(
        f'[{group}]\n' + ''.join(f'{name} = {value}\n' for name, value in entries.items())
        for group, entries in PROJECT['entry-points'].items()))
    with zipfile.ZipFile(dist / f'{NAME}-{tag}.whl', 'w', zipfile.ZIP_DEFLATED,
                         strict_timestamps=False) as wheel:
        record = ''
        for path in sorted(filter(Path.is_file, stage.rglob('*'))):
            digest = base64.urlsafe_b64encode(hashlib.sha256(path.read_bytes()).digest()).decode()
            member = path.relative_to(stage)
            record += f'{member},sha256={digest.rstrip("=")},{path.stat().st_size}\n'
            wheel.write(path, member)
        wheel.writestr(f'{info.name}/RECORD', f'{record}{info.name}/RECORD,,\n')


def make_npm_package(prefix: Path, stage: Path, dist: Path) -> None:
    package = stage / 'package'
    binding = package / 'bindings/node'
    manifest = json.loads((SOURCE / 'package.json').read_text())
    for pattern in manifest.pop('files'):
        for path in filter(Path.is_file, SOURCE.glob(pattern)):
            copy(path, package / path.relative_to(SOURCE))
    del manifest['scripts']
    manifest.update(cpu=['x64'], libc=['glibc'],
                    bin={name: f'bindings/node/native/bin/{name}' for name in PROGRAMS})
    (package / 'package.json').write_text(json.dumps(manifest, indent=2) + '\n')
    run('node', binding / 'build.js')  # it reads package.json
    make_standalone(binding / 'build/raftcs.node')
    copy_runtime(prefix, binding / 'native')
    copy(prefix / NOTICES, package / 'licenses')
    pack(package, dist / f'{NAME}.tgz')


def make_jar(prefix: Path, stage: Path, dist: Path) -> None:
    jar = dist / f'{NAME}.jar'
    run(SOURCE / 'bindings/java/build.sh', jar, prefix / LIBRARY)
    with zipfile.ZipFile(jar) as archive:
        archive.extractall(stage)
    for library in stage.rglob('*.so'):
        make_standalone(library)
    pom = jar.with_suffix('.pom')
    pom.write_text((SOURCE / 'packaging/pom.xml.in').read_text().replace('@VERSION@', VERSION))
    copy(pom, stage / 'META-INF/maven/org.raftcs/raftcs/pom.xml')
    copy(prefix / NOTICES, stage / 'META-INF/licenses')
    run('jar', '--create', '--file', jar, '-C', stage, '.')


def main(work: Path) -> None:
    prefix, dist = work / 'prefix', work / 'dist'
    dist.mkdir()
    make_standalone((prefix / LIBRARY).resolve())
    make_standalone(extension_in(prefix))
    for binary in [*prefix.glob('bin/*'), *prefix.glob(f'{BUNDLED}/plugins/*')]:
        relocate(binary, prefix, work / 'toolchain')
    collect_notices(work, prefix)
    for make in (make_tarball, make_wheel, make_npm_package, make_jar):
        with tempfile.TemporaryDirectory() as stage:
            make(prefix, Path(stage), dist)


if __name__ == '__main__':
    main(Path(sys.argv[1]))
