#!/usr/bin/env python3
"""run.py: shows that the tests find known bugs.

    run.py BUILD_DIR [--only ID,ID] [--seeds N] [--states N] [--no-sim] [--no-explore] [--no-tests]
    run.py BUILD_DIR --write [...]
    run.py --table

BUILD_DIR is a build with -DRAFTCS_MUTANTS=ON, in which RAFTCS_BUG=ID switches one bug in
(src/base/mutant.hpp). For each bug of the table below: the named direct tests must fail, and
the explorer and the simulator must find it where the table says so, within their bounds. Without a
bug the same commands must pass. Prints a table, then what was run and who found how many; exit code
1 if a bug survived where it must not, and 2 if the table, the sources and the page do not name the
same bugs (--table checks only that). The page is README.md: there is what each needed when it
was last measured, and --write puts what this run measured in its place.

A simulation that does not end has found nothing, or any bug would pass on a slow machine.
"""
import argparse
import os
import re
import resource
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, '../../..'))
PAGE = os.path.join(HERE, 'README.md')
PAGE_HEAD = '| bug | what it does | explorer: plan, states, broken | simulator: seed, what it says |'
MEMORY_BYTES = 4 << 30  # a bug may also be an endless loop that allocates
DIRECT_S, EXPLORE_S, SIM_S, CLEAN_S = 120, 240, 900, 3600
SLOWER = 5      # told when a bug needs so many times the seeds it needed when it was measured
FOUND = True    # by the simulator


class Mutant:
    """tests: (program, filter) pairs. plans: those of the explorer that find it. sim: FOUND, or
    the reason why the simulator cannot find it."""

    def __init__(self, ident, what, tests, plans, sim=FOUND):
        self.ident, self.what, self.tests, self.plans, self.sim = ident, what, tests, plans, sim


def unit(pattern):
    return ('unit_raft', pattern)


def replay(seed, **fields):
    """One fixed run of the simulator, as a direct test."""
    fields = {'indexes': 0, 'imports': 0, 'feed': 0, **fields}
    sets = ''.join(f' --set {name}={value}' for name, value in fields.items())
    return ('raftcs-sim', f'--seed {seed}{sets}')


def indexed(seed):
    return replay(seed, tables=1, indexes=1, code_changes=1, nodes=3)


def overload(kind, seed=2):
    """A script of tests/sim/sim_table_pressure.cpp, on one node."""
    return replay(seed, nodes=1, clients=1, ops=2, takeovers=0, tables=1, hooks=1, quota_bytes=0,
                  tiny_limits=int(kind >= 7), pressure=kind)


CUT = 'Store.SurvivesAPowerCutAtAnyMoment'
NOT_KILLED_IN_A_CALL = 'no process is killed there between a write and its sync'
NOT_BEFORE_SERVING = 'a whole node asks its core for that only when it serves: after an own commit'

# These bugs need a rare combination of faults, so their campaigns set it in every seed.
WHOLE_DISKS = 'wipes=0 early_wipe=0 bit_rot=0 live_rot=0'
LEASES = 'leases=1 clock_jumps=0 skewed_clocks=0 tables=0'
READS = 'engines=1 direct_reads=1 services=1 tables=0'
FOCUS = {
    'X11-ignored': 'nodes=1 witness=0 tables=2 window=8 tiny_limits=1 pressure=0 takeovers=0 '
                   f'indexes=0 imports=0 {WHOLE_DISKS}',
    'LR-11': 'slow_disks=1 transfers=1 leader_hops=1 partitions=1 tables=0 nodes=5 witness=0 churn=0 '
             'fault_gap_ms=200 election_ms=150 disk_mean_ns=20000000 delay_mean_ns=2000000 '
             'crashes=0 torn_writes=0',
    'LR-14': f'rollbacks=1 nodes=3 witness=0 churn=0 services=0 {WHOLE_DISKS}',
    'RC-10': f'empty_disks=1 nodes=3 witness=0 churn=0 services=0 {WHOLE_DISKS}',
    **dict.fromkeys(('MB-13', 'MB-14'), f'copies=1 nodes=3 witness=0 {WHOLE_DISKS}'),
    'CM-07': f'churn=1 spares=3 walls=0 {WHOLE_DISKS}',
    'WT-04': f'nodes=3 witness=1 slow_disks=1 pauses=1 tables=0 churn=0 {WHOLE_DISKS}',
    **dict.fromkeys(('T20', 'T21', 'T22', 'T23', 'T24'),
                    'tables=1 indexes=1 code_changes=1 nodes=3 imports=0'),
    **dict.fromkeys(('OD-02', 'OD-03'), 'engines=1 services=1 tables=0 apart_work=500'),
    **dict.fromkeys(('DR-01', 'DR-02-ticket', 'DR-05', 'DR-06'), READS),
    **dict.fromkeys(('DR-02', 'DR-02-lease'), f'{READS} {LEASES}'),
    **dict.fromkeys(('LS-01', 'LS-02', 'LS-03', 'LS-04'), LEASES),
    'LS-05': f'{LEASES} nodes=5 witness=0 delay_mean_ns=2000000 disk_mean_ns=1000000 '
             'election_ms=500 loss=0',
    'T5-period': 'tables=1 pressure=3 imports=0 quota_bytes=0',
    'T14': 'tables=1 code_changes=1 nodes=3 indexes=0 imports=0 feed=0',
    'T25': 'tables=1 indexes=1 code_changes=0 nodes=3 imports=0 nearest_reads=1 partitions=1 '
           'snapshot_entries=20 trailing_entries=0 field_drops=0',
    **dict.fromkeys(('T32', 'T33'), 'tables=1 feed=1 quota_bytes=0'),
    'T34': 'tables=1',
    'X11-space': 'nodes=1 witness=0 window=8 client_cuts=1 disk_full=1 disk_reserve=65536 '
                 f'takeovers=0 tables=0 {WHOLE_DISKS}',
}

MUTANTS = [
    Mutant('EL-01', 'a vote is granted before it is durable', [unit('*EL_01*')], 'A'),
    Mutant('EL-02', 'votes are asked for, and counted, before the own one is durable',
           [unit('*EL_02*')], 'A'),
    Mutant('EL-03', 'a step down within a term forgets the vote', [unit('*EL_03*')], 'A'),
    Mutant('EL-04', 'a new log segment begins without the vote',
           [('unit_storage', 'CrashTest.*:DataDirTest.*')], ''),
    Mutant('EL-05', 'a late grant counts in the next election', [unit('*EL_05*')], 'A'),
    Mutant('EL-06', 'a pre-vote counts as a vote', [unit('*EL_05_06*')], 'A'),
    Mutant('EL-10', 'logs are compared by length alone', [unit('*EL_10*')], 'B'),
    Mutant('EL-11', 'a compacted log has last term 0', [unit('*EL_11*')], 'C'),
    Mutant('EL-12', 'campaigns on a tail that is not durable', [unit('*EL_12*')], 'G'),
    Mutant('EL-13', 'campaigns while it receives a snapshot', [unit('*EL_13*')], '',
           'whoever wins then holds all the snapshot covers: nothing is lost'),
    Mutant('EL-14', 'a higher term seen in a request counts as a vote given', [unit('*EL_14*')],
           'G'),
    Mutant('EL-18', 'leads again in a term in which it has led', [unit('*EL_18*')], 'A'),
    Mutant('LR-01', 'a shorter append cuts the log', [unit('*LR_01*')], 'B'),
    Mutant('LR-02', 'acknowledges its own last index', [unit('*LR_02*')], 'B'),
    Mutant('LR-03', 'answers of an older term count', [unit('*LR_03*')], 'F'),
    Mutant('LR-04', 'match goes back when answers are reordered', [unit('*LR_04*')], ''),
    Mutant('LR-05', 'an empty append instead of a snapshot',
           [('scenario', '*snapshot_to_late*'), ('paper', '*Section_5*')], 'C'),
    Mutant('LR-06', 'unknown terms are 0', [unit('*LR_06*')], 'C'),
    Mutant('LR-07', 'what is committed is compared again', [unit('*LR_07*')], ''),
    Mutant('LR-08', 'the hint of a refusal does not go down', [unit('*LR_08*')], ''),
    Mutant('LR-10', 'a long tail is written in part and acknowledged in whole',
           [unit('*LR_10*')], ''),
    Mutant('LR-11', 'an overtaken write counts for what replaced it', [unit('*LR_11*')], 'F'),
    Mutant('LR-14', 'a leader keeps the match of a member that has lost entries',
           [('unit_server', '*LR_14*')], ''),
    Mutant('LR-14-vote', 'a member that has lost entries votes by its shorter log',
           [('unit_server', '*LR_14*')], '', 'such a member reaches only its leader there'),
    Mutant('CM-01', 'entries of older terms are committed by counting',
           [('paper', '*Section_3_6_2*')], 'B'),
    Mutant('CM-03', 'commits behind what the message verified', [unit('*CM_03*')], 'B'),
    Mutant('CM-04', 'what is committed is forgotten at a restart, and can be cut',
           [unit('*CM_04*'), ('unit_server', '*FirstMoments*')], '',
           'a leader that lacks committed entries is told there before it cuts any'),
    Mutant('CM-05', 'the own copy counts before it is durable', [unit('*CM_05*')], 'F'),
    Mutant('CM-07', 'a joint configuration needs one majority only',
           [unit('*CM_07*'), ('paper', '*Section_4_3*')], 'D'),
    Mutant('CM-07-even', 'half of an even number is a majority', [unit('*CM_07*')], 'D'),
    Mutant('CM-09', 'of much that is committed at once only a part is applied',
           [unit('*CM_09*')], ''),
    Mutant('PS-01', 'acknowledges before the sync', [unit('*PS_01*')], 'F'),
    Mutant('PS-02', 'a failed sync is tried again',
           [('unit_storage', 'FaultTest.FirstErrorIsFinal')], ''),
    Mutant('PS-04', 'directories are not synced', [('unit_storage', 'CrashTest.*')], ''),
    Mutant('PS-06', 'damage in the middle is cut like a torn tail',
           [('unit_storage', 'FaultTest.OneFlippedByte*')], '',
           'rot takes only bytes that the scan calls damage: never what the bug cuts in silence'),
    Mutant('PS-11', 'the applied index runs ahead of what is applied',
           [('unit_rsm', 'Services.D10*:Commands.RC08*')], '',
           'no replica stops inside an entry there'),
    Mutant('PS-14', 'a log file that is shorter than it was is taken for whole',
           [('unit_storage', 'ExtentTest.*')], ''),
    Mutant('PS-15', 'a snapshot names state files that are not durable',
           [('unit_checkpoints', CUT)], ''),
    Mutant('PS-15-name', 'a snapshot names state files whose directory is not synced',
           [('unit_checkpoints', CUT)], ''),
    Mutant('PS-15-left', 'a state is built on what a killed process had not synced',
           [('unit_checkpoints', 'Copy.*KilledBefore')], '', NOT_KILLED_IN_A_CALL),
    Mutant('PS-16', 'state files change that the last snapshot names',
           [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-named', 'state files are merged before the snapshot that names them is durable',
           [('unit_server', 'StateFilesTest.*AsTheLastSnapshot*')], ''),
    Mutant('PS-16-pages', 'merged pages are not synced', [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-hashes', 'hashes of merged pages are not synced', [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-names', 'the directory of merged pages is not synced',
           [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-order', 'pages count as merged, and are synced then', [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-meta', 'what says which pages are merged is not synced',
           [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-meta-order', 'it takes its name, and is synced then', [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-meta-name', 'its name is not synced', [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-layer', 'changed pages go, and are merged then', [('unit_checkpoints', CUT)], ''),
    Mutant('PS-16-left', 'files go because of what a killed process had not synced',
           [('unit_checkpoints', 'Store.*WasKilled')], '', NOT_KILLED_IN_A_CALL),
    Mutant('SN-01', 'a snapshot behind the commit index is installed', [unit('*SN_01*')], 'C'),
    Mutant('SN-02', 'the log on disk stays when a snapshot replaces it', [unit('*SN_02*')], 'C'),
    Mutant('SN-04', 'a snapshot has a configuration newer than itself',
           [('unit_server', '*SN_04*')], ''),
    Mutant('SN-05', 'configurations of a replaced log stay in force', [unit('*SN_05*')], 'C'),
    Mutant('SN-09', 'the log goes before its snapshot is durable',
           [('unit_storage', 'CrashTest.*')], ''),
    Mutant('SN-13', 'a snapshot is installed without its state files',
           [('unit_server', 'StateFilesTest.Stay*')], ''),
    Mutant('OD-02', 'the directory of a live instance is deleted',
           [('unit_checkpoints', 'DirectoryPruning.*')], ''),
    Mutant('OD-03', 'a sealed file of a directory is not synced',
           [('unit_checkpoints', 'DirectorySealing.ACrash*')], ''),
    Mutant('OD-04', 'a checkpoint is pruned while a member fetches it',
           [('unit_checkpoints', 'DirectoryPruning.*')], '',
           'the receiver then fetches a later checkpoint, which only takes longer'),
    Mutant('MB-01', 'configurations before an own commit', [unit('*MB_01*')], 'D',
           NOT_BEFORE_SERVING),
    Mutant('MB-02', 'a removed configuration stays in force', [unit('*MB_02*')], 'D'),
    Mutant('MB-08', 'a wiped disk comes back under its old name', [('unit_server', '*MB_08*')], ''),
    Mutant('MB-08-founder', 'who lost its disk in the first moments votes as a founder',
           [('unit_server', '*FirstMoments*:*RC_10*')], '',
           'an empty member also waits for the one that knows its former disk'),
    Mutant('MB-13', 'a copy of a running member counts as a move', [('unit_server', '*MB_13*')],
           ''),
    Mutant('MB-13-frames', 'members take the frames of a copy that they cannot reach',
           [('unit_server', '*MB_13*')], '', 'members reach every simulated copy'),
    Mutant('MB-14', "a copy names the original's members to its clients",
           [('unit_server', '*MB_14*')], ''),
    Mutant('MB-15', 'members keep the moves that they know to themselves',
           [('unit_server', '*MB_15*')], '', 'no simulated member moves'),
    Mutant('RC-10', 'a majority of empty members forms a cluster', [('unit_server', '*RC_10*')],
           ''),
    Mutant('RC-11', 'a new node does not listen for its cluster', [('unit_server', '*RC_11*')], '',
           'simulated nodes start without sockets, and so without listening'),
    Mutant('RC-11-later', 'a second cluster serves although the first one calls',
           [('unit_server', '*RC_11*')], '', 'no disk is lost in a cluster that has grown'),
    Mutant('RC-12', "a service is created without a silent member's versions",
           [('unit_server', '*RC_12*')], '', 'new simulated clusters have equal versions'),
    Mutant('WT-01', 'a witness receives an entry immediately', [unit('*WT_01*')], 'J'),
    Mutant('WT-02', 'a witness receives what the leader may lose', [unit('*WT_02*')], 'I'),
    Mutant('WT-03', 'a witness never stops receiving entries', [unit('*WT_03*')], ''),
    Mutant('WT-04', 'a leader counts on a witness that knows more than the other members',
           [unit('*WT_04*')], ''),
    Mutant('RD-01', 'reads before an own commit', [unit('*RD_01*')], 'E', NOT_BEFORE_SERVING),
    Mutant('RD-03', 'any answer confirms the latest round', [unit('*RD_03*')], 'E'),
    Mutant('RD-05', 'an answer counts for reads that came after its question',
           [('unit_server', '*RD_05*')], ''),
    Mutant('RD-05-applied', 'a member answers before it has applied the index',
           [('unit_server', 'Questions.*:MemberReads.*')], ''),
    Mutant('RD-06', 'a leader answers members without a read round',
           [('unit_server', '*RD_06*')], ''),
    Mutant('RD-07', 'the age of a state counts from the answer', [('unit_server', '*RD_07*')], '',
           'its bound on ages has room for slow clocks'),
    Mutant('RD-08', 'a query that runs during its round replies before the round ends',
           [('unit_server', '*RD_08*')], ''),
    Mutant('LV-01', 'a leader raises the level to the floor without a supporting quorum',
           [('unit_server', '*LV_01*')], '', 'all simulated members support every level'),
    Mutant('LS-01', 'a lease lasts from the confirmation of its round', [unit('*LS_01*')], 'N'),
    Mutant('LS-02', 'a closed connection makes a vote older', [unit('*LS_02*')], 'L'),
    Mutant('LS-03', 'a new leader does not wait for a lease', [unit('*LS_03*')], 'L'),
    Mutant('LS-04', 'a lease is shortened only when that is committed', [unit('*LS_04*')], 'M'),
    Mutant('LS-05', 'the wait ends when a leader resigns that has committed nothing',
           [unit('*LS_05*')], 'L'),
    Mutant('DR-01', "a direct read checks only the node's applied index",
           [('unit_server', '*DR_01*')], ''),
    Mutant('DR-02', 'a direct read under a lease needs only the applied index',
           [('unit_server', '*DR_02_ALease*')], ''),
    Mutant('DR-02-lease', 'a direct read trusts a lease that has ended',
           [('unit_server', '*DR_02_ALease*')], ''),
    Mutant('DR-02-ticket', 'a barrier takes the read index of an earlier one',
           [('unit_server', '*DR_02_ABarrier*')], ''),
    Mutant('DR-03', 'the result of a replaced instance counts',
           [('unit_server', '*DR_03_TheResult*')], '',
           'the result was right when it was read, and DR-05 covers a skip'),
    Mutant('DR-03-replay', 'an instance is read while it replays',
           [('unit_server', '*DR_03_AReplay*')], '',
           'only a stale read in the middle of a replay goes back, which is rare'),
    Mutant('DR-04', 'a diverged replica is read',
           [('unit_server', '*DR_04*')], '',
           'no simulated engine diverges'),
    Mutant('DR-05', 'a skip and a direct read ignore each other',
           [('unit_server', '*DR_05*')], ''),
    Mutant('DR-06', 'a read does not wait for the running command',
           [('unit_server', '*DR_06*')], ''),
    Mutant('TD-01', 'a command does not wait for the time of day',
           [('unit_server', '*TD_01*'), ('raftcs-sim', '--seed 54000028')], '',
           'ordinary seeds have no time of day, so its direct tests include a seed that has'),
    Mutant('TD-02', "the time of day follows a leader's clock that is ahead",
           [('unit_server', '*TD_02*')], '',
           'the simulated clocks that give the time of day are correct'),
    Mutant('TD-03', 'a read does not wait for the time of day',
           [('unit_server', '*TD_03*')], '',
           "no oracle bounds the age of a read's time of day"),
    Mutant('SE-01', 'cached replies are not in snapshots', [('unit_rsm', 'Snapshots.*')], ''),
    Mutant('SE-02', 'last activity is not in snapshots', [('unit_rsm', 'Snapshots.*')], ''),
    Mutant('SE-05', 'duplicates run', [('unit_rsm', 'Commands.*')], ''),
    Mutant('SE-07', 'the newest request evicts all replies', [('unit_rsm', 'Commands.*')], ''),
    Mutant('T1', 'a transaction counts although it has read discarded writes', [overload(7)], ''),
    Mutant('T1-rejected', 'a rejected transaction with writes advances the head',
           [overload(7)], ''),
    Mutant('T1-overlay', 'a new worker runs before earlier proposals are applied', [replay(2)], ''),
    Mutant('T2', 'a refused call keeps its writes', [replay(1)], ''),
    Mutant('T4', "a command does not wait for its session's start hook",
           [replay(2, tables=1, hooks=1, method_faults=1, pressure=0, ops=20, nodes=1, witness=0)],
           ''),
    Mutant('T4-retry', 'a failed start hook is retried after a command of its session',
           [('unit_tables', 'HookUpkeep.*'),
            replay(1, ops=40, tables=1, hooks=1, method_faults=1)], ''),
    Mutant('T5', 'all timers fire when one is due', [replay(2, field_drops=0)], ''),
    Mutant('T5-period', 'a rollback deletes the schedule of a periodic task',
           [('unit_tables', 'ScheduledCalls.*'), overload(3)], ''),
    Mutant('T6', "a query's time comes from its member's clock",
           [replay(8, tables=1, code_changes=0, nodes=3, nearest_reads=1, pressure=0)], ''),
    Mutant('T7', 'a full push window is never tried again',
           [('unit_tables', 'Evaluator.*'), overload(9)], ''),
    Mutant('T8', 'calls are not charged for their time', [overload(1)], ''),
    Mutant('T8-queries', 'no further query worker starts',
           [('unit_tables', 'QuerySchedulerTest.*'), overload(2)], ''),
    Mutant('T8-budget', 'one service uses the admission budget of all', [overload(5, seed=1)], ''),
    Mutant('T8-tasks', 'a failing task shares the queue of all timers',
           [('unit_tables', 'FailingTasks.*')], '', 'no simulated task fails after healing'),
    Mutant('T9', 'the commands of an ended session run', [overload(6)], ''),
    Mutant('T10', 'a waiting command counts as activity in the log', [overload(6)], ''),
    Mutant('T11-replies', 'commands run on although the reply cache is full',
           [('unit_tables', 'Evaluator.*'), overload(7)], ''),
    Mutant('T11-keys', 'commands run on although the key table is full',
           [('unit_tables', 'Evaluator.*'), overload(8)], ''),
    Mutant('T12', 'a failed worker start is not retried for an hour',
           [replay(76, tables=1, worker_faults=1, code_changes=0, pressure=0, ops=20, nodes=3,
                   witness=0, crashes=1, fault_gap_ms=100, fault_phase_ns=5000000000)], ''),
    Mutant('T13', 'proposed writes do not count against the quota',
           [('unit_tables', 'Quota.*'), replay(1)], ''),
    Mutant('T14', 'a leader runs commands with code that is not active',
           [replay(40, tables=1, code_changes=1, nodes=3)], ''),
    Mutant('T20', 'code does not maintain an index that it lacks', [indexed(2)], ''),
    Mutant('T21', 'a write does not look for duplicates in a pending index', [indexed(4)], ''),
    Mutant('T22', 'a write during the run of a watched query wakes nobody', [indexed(2)], ''),
    Mutant('T23', 'watchers share a result that depends on the caller', [indexed(2)], ''),
    Mutant('T24', 'a watch forgets the index of its last result', [indexed(11)], ''),
    Mutant('T25', 'an installed snapshot wakes no watcher',
           [replay(61, **dict(field.split('=') for field in FOCUS['T25'].split()))], ''),
    Mutant('T32', 'a change feed forgets which changes it has dropped',
           [('unit_tables', 'Feed.*')], ''),
    Mutant('T33', "a row's second change replaces its saved value",
           [('unit_table_store', 'LongRead.*')], ''),
    Mutant('T34', 'a watch of tables continues to list keys after an overflow or a new schema',
           [('unit_server', 'ChangeWatchesTest.*')], ''),
    Mutant('T32-id', 'a new leader keeps the id of a change feed',
           [('unit_server', 'FeedRenewalTest.*PutBack*')], '',
           'no fault there takes back a committed transaction'),
    Mutant('X11-cache', 'a command overtakes one that the reply cache refused',
           [('unit_rsm', 'RefusedRange.*'), overload(7)], ''),
    Mutant('X11-ignored', 'a command overtakes a transaction that the log ignored',
           [('unit_rsm', 'Pipelining.*'),
            replay(2, **dict(field.split('=') for field in FOCUS['X11-ignored'].split()))], ''),
    Mutant('X11-space', 'a command overtakes one that was refused for disk space',
           [('unit_server', 'LittleSpace.*'),
            replay(2, nodes=1, window=8, client_cuts=1, disk_full=1, takeovers=0,
                   disk_reserve=65536, tables=0)], ''),
]


def limit(sanitized):
    if not sanitized:  # a sanitizer asks for terabytes of addresses
        # Not RLIMIT_AS, under which a small store's long reads save no rows.
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


class Runner:
    def __init__(self, arguments):
        self.build = os.path.abspath(arguments.build)
        self.arguments = arguments
        self.passing = {}  # command -> passes without a bug
        with open(os.path.join(self.build, 'CMakeCache.txt'), encoding='utf-8') as f:
            self.sanitized = re.search(r'^RAFTCS_SANITIZE:\w+=\S', f.read(), re.M) is not None

    def program(self, name):
        folder = {'raftcs-explore': 'tests/model/explore', 'raftcs-sim': 'tests/sim'}.get(name, 'tests')
        return os.path.join(self.build, folder, name)

    def run(self, command, bug, timeout_s):
        """(failed, output, ended). A crash and a failure are alike."""
        environment = dict(os.environ)
        environment.pop('RAFTCS_BUG', None)
        if bug:
            environment['RAFTCS_BUG'] = bug
        try:
            done = subprocess.run(command, env=environment, timeout=timeout_s, text=True,
                                  errors='replace', stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT,
                                  preexec_fn=lambda: limit(self.sanitized))
        except subprocess.TimeoutExpired as e:
            text = e.stdout or b''
            return True, text if isinstance(text, str) else text.decode(errors='replace'), False
        return done.returncode != 0, done.stdout, True

    def clean(self, command, timeout_s):
        """The same command must pass without a bug, or its failure proves nothing."""
        key = tuple(command)
        if key not in self.passing:
            failed, output, _ = self.run(command, None, timeout_s)
            self.passing[key] = not failed and 'Running 0 tests' not in output
            if not self.passing[key]:
                print(f'run.py: fails without any bug: {" ".join(command)}\n{output[-2000:]}',
                      file=sys.stderr)
        return self.passing[key]

    def direct(self, mutant):
        """The name of the test that fails, or ''."""
        for name, pattern in mutant.tests:
            command = [self.program(name), '--gtest_brief=1', f'--gtest_filter={pattern}']
            if name == 'raftcs-sim':
                command[1:] = pattern.split()
            if not os.path.exists(command[0]) or not self.clean(command, DIRECT_S):
                continue
            failed, output, _ = self.run(command, mutant.ident, DIRECT_S)
            if failed:
                found = re.search(r'\[  FAILED  \] (\S+)', output)
                return found.group(1).rstrip(',') if found else f'{name} {pattern} (ends early)'
        return ''

    def explore(self, mutant):
        """States until the invariant broke, and its name; None if it did not."""
        for plan in mutant.plans or '':
            command = [self.program('raftcs-explore'), '--plan', plan]
            if self.arguments.states:
                command += ['--states', str(self.arguments.states)]
            failed, output, ended = self.run(command, mutant.ident, EXPLORE_S)
            if not ended:
                continue
            broken = re.search(r'VIOLATED (?:node \d+: )?(\S+)', output)
            states = re.search(r'(\d+) states', output)
            if failed and broken and states:
                return plan, int(states.group(1)), broken.group(1).rstrip(':')
            # One that saw too little has found nothing.
            if failed and 'TOO LITTLE' not in output:
                return plan, 0, 'ends early'
        return None

    def simulate(self, mutant):
        """(seeds until it failed, the sentence), or None."""
        command = [self.program('raftcs-sim'), '--from', '1', '--seeds', str(self.arguments.seeds)]
        for field in FOCUS.get(mutant.ident, '').split():
            command += ['--set', field]
        failed, output, ended = self.run(command, mutant.ident, SIM_S)
        if not ended or not failed:
            return None
        seed = re.search(r'--seed (\d+).* --verbose', output)
        reason = re.search(r'FAILED.*\n\s+(.*)', output)
        if seed is None:
            return (0, 'ends early') if 'exercised too little' not in output else None
        if mutant.ident in FOCUS and not self.clean(command + ['--seed', seed.group(1)], SIM_S):
            return None
        return int(seed.group(1)), reason.group(1)[:70] if reason else ''


class Page:
    """The table of README.md: for each bug a line of what it does, what the explorer and the
    simulator needed and said."""

    def __init__(self):
        with open(PAGE, encoding='utf-8') as f:
            self.lines = f.read().split('\n')
        begin = self.lines.index(PAGE_HEAD) + 2
        self.at = {}  # bug -> number of its line
        for number in range(begin, len(self.lines)):
            if not self.lines[number].startswith('| '):
                break
            self.at[self.cells(number)[0]] = number

    def cells(self, number):
        return [cell.strip() for cell in self.lines[number].strip('|').split('|')]

    def seed(self, mutant):
        """Where the simulator found it when it was last measured; None: it did not."""
        number = re.match(r'\d+', self.cells(self.at[mutant.ident])[3])
        return int(number.group(0)) if number else None

    def differs(self, mutant):
        """In what the line of a bug is not what is listed here, or ''."""
        if mutant.ident not in self.at:
            return 'is not there'
        _, what, explorer, _ = self.cells(self.at[mutant.ident])
        plan = re.match(r'([A-Z]) ([\d,]+, |endless)', explorer)
        if what != mutant.what:
            return f'is "{what}", not "{mutant.what}"'
        if (plan.group(1) if plan else '') not in mutant.plans or bool(plan) != bool(mutant.plans):
            return f'found by the explorer with "{explorer}", not with plan {mutant.plans or "any"}'
        if (self.seed(mutant) is not None) != (mutant.sim is FOUND):
            return 'found by the simulator in one of the two only'
        return ''

    def measured(self, mutant, explored, simulated):
        cells = self.cells(self.at[mutant.ident])
        if explored and explored[1]:
            broken = explored[2].replace('check', 'a check of the core')
            cells[2] = f'{explored[0]} {explored[1]:,}, {broken}'
        if simulated and simulated[0]:
            cells[3] = f'{simulated[0]}, {simulated[1].replace("|", "/")}'
        self.lines[self.at[mutant.ident]] = f'| {" | ".join(cells)} |'

    def write(self):
        with open(PAGE, 'w', encoding='utf-8') as f:
            f.write('\n'.join(self.lines))


def in_sources():
    found = set()
    for folder, _, files in os.walk(os.path.join(ROOT, 'src')):
        for name in files:
            if name.endswith(('.cpp', '.hpp')) and not name.startswith('mutant.'):
                with open(os.path.join(folder, name), encoding='utf-8') as f:
                    found |= set(re.findall(r'RCS_MUTANT\("([^"]+)"\)', f.read()))
    return found


class Count:
    """What one of the three was asked to find, and what it took."""

    def __init__(self, name, unit_of_work):
        self.name, self.unit_of_work = name, unit_of_work
        self.asked = self.found = self.work = self.cannot = 0

    def add(self, found, work):
        self.asked += 1
        self.found += 1 if found else 0
        self.work += work

    def sentence(self):
        work = f' in {self.work:,} {self.unit_of_work}' if self.unit_of_work else ''
        cannot = f'; {self.cannot} it cannot see' if self.cannot else ''
        return f'{self.name}: {self.found} of {self.asked}{work}{cannot}'


def check(runner, mutant, counts, page):
    """Runs all that is asked for; where it survived."""
    arguments = runner.arguments
    begin = time.monotonic()
    direct, survived = '', []
    explored, simulated = '', ''
    by_explorer = by_simulator = None
    if not arguments.no_tests:
        direct = runner.direct(mutant) or 'survives'
        counts['tests'].add(direct != 'survives', 1)
        if direct == 'survives':
            survived.append('tests')
    if not arguments.no_explore:
        if mutant.plans:
            found = by_explorer = runner.explore(mutant)
            explored = f'{found[0]}: {found[1]:,} ({found[2]})' if found else 'survives'
            counts['explorer'].add(found, found[1] if found else 0)
            if not found:
                survived.append('explorer')
        else:
            counts['explorer'].cannot += 1
    if not arguments.no_sim:
        if isinstance(mutant.sim, str):
            simulated = 'cannot: ' + mutant.sim
            counts['simulator'].cannot += 1
        else:
            found = by_simulator = runner.simulate(mutant)
            simulated = f'{found[0]} ({found[1]})' if found else 'survives'
            counts['simulator'].add(found, found[0] if found else arguments.seeds)
            if not found:
                survived.append('simulator')
            elif found[0] > max(SLOWER * (page.seed(mutant) or 0), 50):
                simulated += f'; it was {page.seed(mutant)} when measured'
    row = f'| {mutant.ident} | {mutant.what} | {direct} | {explored} | {simulated} |'
    print(f'{row}  {time.monotonic() - begin:.0f} s', flush=True)
    page.measured(mutant, by_explorer, by_simulator)
    return survived


def main():
    parser = argparse.ArgumentParser(description='shows that the tests find known bugs')
    parser.add_argument('build', nargs='?')
    parser.add_argument('--table', action='store_true')
    parser.add_argument('--write', action='store_true')
    parser.add_argument('--only', default='')
    parser.add_argument('--seeds', type=int, default=300)
    parser.add_argument('--states', type=int, default=0)
    parser.add_argument('--no-sim', action='store_true')
    parser.add_argument('--no-explore', action='store_true')
    parser.add_argument('--no-tests', action='store_true')
    arguments = parser.parse_args()
    listed = {m.ident for m in MUTANTS}
    if listed != in_sources():
        print(f'run.py: only in the table: {sorted(listed - in_sources())}, only in src: '
              f'{sorted(in_sources() - listed)}', file=sys.stderr)
        return 2
    page = Page()
    wrong = {m.ident: page.differs(m) for m in MUTANTS if page.differs(m)}
    wrong.update({ident: 'is not listed' for ident in page.at if ident not in listed})
    if wrong:
        print('\n'.join(f'run.py: {PAGE}: {ident} {how}' for ident, how in wrong.items()),
              file=sys.stderr)
        return 2
    if arguments.table:
        print(f'{len(listed)} bugs')
        return 0 if len(listed) >= 30 else 1
    if not arguments.build:
        parser.error('which build?')
    wanted = set(filter(None, arguments.only.split(','))) or listed
    if not wanted <= listed:
        print(f'run.py: no such bug: {sorted(wanted - listed)}', file=sys.stderr)
        return 2
    runner, begin = Runner(arguments), time.monotonic()
    good = True
    if not arguments.no_explore:
        states = ['--states', str(arguments.states)] if arguments.states else []
        good &= runner.clean([runner.program('raftcs-explore')] + states, 6 * EXPLORE_S)
    if not arguments.no_sim:
        good &= runner.clean([runner.program('raftcs-sim'), '--from', '1', '--seeds',
                              str(arguments.seeds)], CLEAN_S)
    print('| bug | what it does | test | explorer: states | simulator: seeds |')
    print('|---|---|---|---|---|')
    survivors = {}
    counts = {'tests': Count('tests', ''), 'explorer': Count('explorer', 'states'),
              'simulator': Count('simulator', 'seeds')}
    for mutant in MUTANTS:
        if mutant.ident not in wanted:
            continue
        survived = check(runner, mutant, counts, page)
        if survived:
            survivors[mutant.ident] = survived
    if arguments.write:
        page.write()
    good &= all(runner.passing.values())
    for ident, where in survivors.items():
        print(f'SURVIVES: {ident} ({", ".join(where)})')
    print(f'{len(wanted)} of {len(listed)} bugs, {len(runner.passing)} commands that must pass '
          f'without one, {time.monotonic() - begin:.0f} s')
    for left_out, name in ((arguments.no_tests, 'tests'), (arguments.no_explore, 'explorer'),
                           (arguments.no_sim, 'simulator')):
        print('  ' + (f'{name}: not run' if left_out else counts[name].sentence()))
    print(f'{len(wanted) - len(survivors)} of {len(wanted)} bugs found everywhere they must be'
          + ('' if good else '; some commands fail without any bug'))
    return 0 if good and not survivors else 1


if __name__ == '__main__':
    sys.exit(main())
