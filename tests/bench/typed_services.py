#!/usr/bin/env python3
"""Throughput of typed services in each language, against a hand-written C++ state machine.

Three local nodes and one C++ client; the command adds 1 to a number. RAFTCS_BUILD_DIR names an
optimised build with its tests, and TMPDIR the disk. Prints medians as a Markdown table.
"""
import argparse
import statistics
import subprocess

from cluster.typed.languages import LANGUAGES, TypedCluster

BASELINE = 'cpp, hand-written'
SERVICES = {BASELINE: ('cpp', 'baseline'), **{name: (name, 'probe') for name in LANGUAGES}}


def measure(language: str, service: str, embedded: bool, options: argparse.Namespace) -> float:
    with TypedCluster(LANGUAGES[language], embedded) as cluster:
        cluster.bootstrap((1, 2, 3), f'org.test.{service}')
        return float(subprocess.check_output([
            *LANGUAGES['cpp'].driver, 'load', service, str(options.in_flight), str(options.seconds),
            f'client.endpoints={cluster.endpoints()}',
            f'client.request.outstanding_max={options.in_flight}']))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('--repeat', type=int, default=3)
    parser.add_argument('--in-flight', type=int, default=512)
    options = parser.parse_args()
    print('| service | runs | commands/s | lowest to highest | of hand-written |')
    print('|---|---|---|---|---|')
    for mode, embedded in (('as a plugin', False), ('embedded', True)):
        rates: dict[str, list[float]] = {name: [] for name in SERVICES}
        for _ in range(options.repeat):  # in turns, so that drift affects all alike
            for name, (language, service) in SERVICES.items():
                rates[name].append(measure(language, service, embedded, options))
        for name, runs in rates.items():
            median = statistics.median(runs)
            print(f'| {name} | {mode} | {median:,.0f} | {min(runs):,.0f} to {max(runs):,.0f} | '
                  f'{median / statistics.median(rates[BASELINE]):.2f} |', flush=True)


if __name__ == '__main__':
    main()
