#!/usr/bin/env python3
"""bindings.py: commands per second through each binding, compared with raftcs-bench.

    scripts/bench-bindings.sh DIR [--rounds N] [--seconds S] [--only python,go,...]

DIR must be on a real disk. Three servers run on this machine. In each round the programs of
bindings/ write the same keys in turn, with 1, 64 and 1,000 commands in flight in one session. The
table has the medians and their ratios to raftcs-bench. Languages without tools are listed.
"""
import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile

from rig import cluster

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.environ.get('RAFTCS_BUILD_DIR', os.path.join(ROOT, 'build', 'release'))
LOADS = os.path.join(HERE, 'bindings')
os.environ.setdefault('RAFTCS_SERVER_BIN', os.path.join(BUILD, 'bin', 'raftcs-server'))
os.environ.setdefault('RAFTCS_PLUGINS_DIR', os.path.join(BUILD, 'plugins-out'))

WINDOWS = (1, 64, 1000)
PEER = 'raftcs-bench'
LIMIT_S = 60  # of one run, besides the time it measures

# For each language: its toolchain, the command that builds its program (in a separate folder, if it
# has one), and the command that runs it.
Program = tuple[str, list[str], list[str]]
PROGRAMS: dict[str, Program] = {
    'python': ('python3', [], [sys.executable, '-B', 'load.py']),
    'python asyncio': ('python3', [], [sys.executable, '-B', 'load_asyncio.py']),
    'c++': ('c++', ['c++', '-std=c++23', '-O2', 'load.cpp', '-o', '{out}/load-cpp',
                    f'-I{ROOT}/include', f'-I{ROOT}/bindings/cpp', f'-L{BUILD}', '-lraftcs',
                    '-pthread'], ['{out}/load-cpp']),
    'node': ('node', ['node', f'{ROOT}/bindings/node/build.js'], ['node', 'load.js']),
    'go': ('go', ['go', 'build', '-o', '{out}/load-go', '.'], ['{out}/load-go']),
    'rust': ('cargo', ['cargo', 'build', '--quiet', '--release', '--offline', '--locked',
                       '--target-dir', '{out}/rust'],
             ['{out}/rust/release/load']),
    'java': ('javac', ['sh', '-ec', f'{ROOT}/bindings/java/build.sh {{out}}/raftcs.jar && '
                       'javac -cp {out}/raftcs.jar -d {out}/java *.java'],
             ['java', '-cp', '{out}/raftcs.jar:{out}/java', 'Load']),
}


def environment(out: str) -> dict[str, str]:
    """Returns an environment in which compilers and programs find the build's library."""
    with open(os.path.join(out, 'raftcs.pc'), 'w', encoding='utf-8') as file:
        file.write('Name: raftcs\nDescription: of the build folder\nVersion: 0\n'
                   f'Libs: -L{BUILD} -lraftcs\nCflags: -I{ROOT}/include\n')
    return {**os.environ, 'PKG_CONFIG_PATH': out, 'LD_LIBRARY_PATH': BUILD,
            'RAFTCS_LIBRARY': os.path.join(BUILD, 'libraftcs.so'), 'GOCACHE': f'{out}/go',
            'GOPROXY': 'off', 'GOFLAGS': '-mod=mod',
            'PYTHONPATH': os.path.join(ROOT, 'bindings', 'python')}


def built(programs: dict[str, Program], out: str, env: dict[str, str]) -> dict[str, list[str]]:
    """The commands of the programs that can be built here."""
    commands = {}
    for name, (tool, build, run) in programs.items():
        if shutil.which(tool) is None:
            print(f'left out: {name}, there is no {tool}')
            continue
        if build:
            folder = os.path.join(LOADS, name)
            result = subprocess.run([word.format(out=out) for word in build], env=env,
                                    cwd=folder if os.path.isdir(folder) else LOADS,
                                    capture_output=True, text=True, timeout=600, check=False)
            if result.returncode != 0:
                why = (result.stderr or result.stdout)[-600:]
                print(f'left out: {name} cannot be built: {why}')
                continue
        commands[name] = [word.format(out=out) for word in run]
    return commands


def peer_rate(window: int, seconds: float, env: dict[str, str]) -> float:
    command = [os.path.join(BUILD, 'bin', PEER), f'put:1:{window}', '--seconds', str(seconds),
               '--warmup', '1', '--repeat', '1', '-o', 'json']
    result = subprocess.run(command, env=env, capture_output=True, text=True,
                            timeout=seconds + LIMIT_S, check=True)
    return float(json.loads(result.stdout)['results'][0]['per_second'])


def rate(command: list[str], window: int, seconds: float, env: dict[str, str]) -> float:
    result = subprocess.run([*command, str(window), str(seconds)], cwd=LOADS, env=env,
                            capture_output=True, text=True, timeout=seconds + LIMIT_S, check=False)
    if result.returncode != 0:
        raise SystemExit(f'{command} ended with {result.returncode}: {result.stderr}')
    return float(result.stdout)


def table(rates: dict[tuple[str, int], list[float]]) -> str:
    names = dict.fromkeys(name for name, _ in rates)
    lines = ['| client | ' + ' | '.join(f'{w:,} under way' for w in WINDOWS) + ' |',
             '|---' * (len(WINDOWS) + 1) + '|']
    for name in names:
        cells = []
        for window in WINDOWS:
            median = statistics.median(rates[name, window])
            ratio = median / statistics.median(rates[PEER, window])
            cells.append(f'{median:,.0f}/s' + ('' if name == PEER else f' ({ratio:.2f})'))
        lines.append(f'| {name} | ' + ' | '.join(cells) + ' |')
    return '\n'.join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description='commands a second through each binding')
    parser.add_argument('dir', help='a folder on a real disk')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('--only', help='these, with commas between: ' + ', '.join(PROGRAMS))
    options = parser.parse_args()
    names = options.only.split(',') if options.only else list(PROGRAMS)
    if unknown := [name for name in names if name not in PROGRAMS]:
        parser.error(f'there is no {unknown[0]}')
    rates: dict[tuple[str, int], list[float]] = {}
    os.makedirs(options.dir, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.abspath(options.dir)) as out:
        env = environment(out)
        commands = built({name: PROGRAMS[name] for name in names}, out, env)
        for _ in range(options.rounds):
            with cluster.Cluster(3, out) as servers:
                env['RAFTCS_ENDPOINTS'] = servers.endpoints
                for window in WINDOWS:
                    rates.setdefault((PEER, window), []).append(
                        peer_rate(window, options.seconds, env))
                    for name, command in commands.items():
                        rates.setdefault((name, window), []).append(
                            rate(command, window, options.seconds, env))
    print(table(rates))


if __name__ == '__main__':
    main()
