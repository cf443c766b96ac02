#!/usr/bin/env python3
"""make.py: the directory of a stopped node with an SQL service, as this build writes it.

    RAFTCS_BUILD_DIR=DIR make.py NAME.tar.xz

process/test_released_sql.py has each build open it.
"""
import os
import sys
import tarfile

from cluster.process import test_released_sql
from rig import support

SETTINGS = ('snapshot.entries=20', 'snapshot.trailing_entries=5', 'log.segment_bytes=65536')


def run(cluster, statements):
    for statement in statements:
        cluster.cli('sql', '-s', 'shop', statement).check_returncode()


def main(name):
    with support.Cluster(1, SETTINGS, plugins=('sql.so',)) as cluster:
        support.wait_until(lambda: cluster.cli('service', 'create', 'shop',
                                               'org.raftcs.sql').returncode == 0, 'the service')
        tables = ('create table followed(version int)', *test_released_sql.STATEMENTS[:4])
        run(cluster, (*tables, 'create table tickets(id integer primary key autoincrement, luck)'))
        for ticket in (4, 2):
            test_released_sql.commit_ticket(cluster.endpoints, ticket)
        run(cluster, ('delete from tickets',))
        test_released_sql.call(cluster.endpoints, test_released_sql.RESERVE)
        reply = test_released_sql.call(cluster.endpoints, test_released_sql.FOLLOW)
        run(cluster, (f'insert into followed values ({reply[1]})',  # below 128, so a byte
                      *test_released_sql.STATEMENTS[4:], *test_released_sql.SINCE_10))
        test_released_sql.call(cluster.endpoints, test_released_sql.COUNTED)
        run(cluster, ('create table pairs(k primary key) without rowid',))
        cluster.cli('sql', '-s', 'shop', 'follow', '--for', 1)  # refused from version 14 on
        run(cluster, ('drop table pairs',))
        test_released_sql.call(cluster.endpoints, test_released_sql.LOCK)
        cluster.servers[1].stop()
        with tarfile.open(name, 'w:xz') as archive:
            archive.add(os.path.join(cluster.folder, 'node-1'), 'node')


if __name__ == '__main__':
    main(sys.argv[1])
