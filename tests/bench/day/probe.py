"""Measures one node and its plugin processes, from its metrics, /proc and its data directory."""
import http.client
import os
from collections import defaultdict
from contextlib import closing
from pathlib import Path

from journal import Record

METRICS = {'sessions': 'sessions', 'keys': 'names', 'key_bytes': 'name_bytes',
           'data_bytes': 'service_size_bytes', 'timers': 'service_timers',
           'watchers': 'service_watchers', 'health': 'health_level', 'term': 'term',
           'log_memory_bytes': 'log_memory_bytes', 'first_index': 'log_first_index',
           'last_index': 'log_last_index', 'snapshot_index': 'snapshot_index',
           'plugins': 'plugin_processes', 'plugin_bytes': 'plugin_resident_memory_bytes'}


def family(pid: int) -> list[int]:
    return [pid, *(each for path in Path(f'/proc/{pid}/task').glob('*/children')
                   for child in path.read_text().split() for each in family(int(child)))]


def disk_bytes(folder: Path, pattern: str = '*') -> int:
    return sum(path.stat().st_blocks * 512 for path in folder.rglob(pattern))


def measure(pid: int, http_port: int, data: Path) -> Record:
    with closing(http.client.HTTPConnection('127.0.0.1', http_port, timeout=10)) as connection:
        connection.request('GET', '/metrics')
        lines = connection.getresponse().read().decode().splitlines()
    values = defaultdict(list)
    for line in lines:
        if line.startswith(('raftcs_', 'process_')):
            values[line.split()[0].split('{')[0]].append(float(line.split()[-1]))
    # A plain dictionary, so that a missing metric raises KeyError instead of counting as 0.
    sums = {name: sum(each) for name, each in values.items()}
    sample = {field: sums[f'raftcs_{name}'] for field, name in METRICS.items()}
    pids = family(pid)
    return {**sample, 'cpu_s': sums['process_cpu_seconds_total'],
            'memory_bytes': sums['process_resident_memory_bytes'] + sample['plugin_bytes'],
            'conditions': [line.split('"')[-2] for line in lines if line.endswith(' 1')
                           and line.startswith(('raftcs_trouble{', 'raftcs_service_fault{'))],
            'descriptors': sum(len(os.listdir(f'/proc/{each}/fd')) for each in pids),
            'threads': sum(len(os.listdir(f'/proc/{each}/task')) for each in pids),
            'disk_bytes': disk_bytes(data), 'log_disk_bytes': disk_bytes(data, 'log-*')}
