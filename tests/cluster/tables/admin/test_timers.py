"""Operators see, cancel and pause the timers of a table service."""
import unittest
import urllib.request
from pathlib import Path

from desk import HOUR_MS, Desk, desk
from rig.table_cluster import support


class Timers(unittest.TestCase):
    def setUp(self):
        self.monitor = f'127.0.0.1:{support.free_ports(1)[0]}'
        self.cluster = self.enterContext(Desk([f'server.http_listen={self.monitor}']))
        self.service = self.cluster.begin(desk())

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f'http://{self.monitor}/metrics') as reply:
            lines = reply.read().decode().splitlines()
        return next((float(line.split()[1]) for line in lines
                     if line.startswith(f'raftcs_service_{name}{{service="desk"}}')), None)

    def test_paused_timers_wait_across_a_restart_and_a_cancelled_one_never_runs(self):
        cluster, service = self.cluster, self.service
        cluster.must('timer', 'pause', 'desk')
        for name, delay_ms in (('a', 0), ('b1', 0), ('b2', HOUR_MS), ('refused', 0)):
            service.remind(name, delay_ms)
        cluster.servers[1].stop()
        cluster.servers[1].start()
        cluster.await_fault('timers_paused')
        listed = cluster.timers('--prefix', 'b')
        self.assertEqual([(each['name'], each['clock'], each['due_in_ms'] > 0)
                          for each in listed['timers']],
                         [('b1', 'wall', False), ('b2', 'cluster', True)])
        self.assertTrue(cluster.timers('--limit', 3)['more'])
        cluster.wait('the metrics', lambda: self.metric('timers') == 4)
        self.assertGreater(self.metric('timer_lateness_seconds'), 3600)
        cluster.must('timer', 'cancel', 'desk', 'a')
        self.assertEqual(cluster.cli('timer', 'cancel', 'desk', 'a').returncode, 1)
        self.assertEqual(service.history(), [])
        cluster.must('timer', 'resume', 'desk')
        cluster.await_log("timer 'refused' was refused with code 7")
        cluster.await_log('asked for timer_cancel {"name":"desk","timer":"a"}: done')
        cluster.wait('the refusal', lambda: self.metric('hook_refusals_total') == 1)
        self.assertEqual(service.history(), ['b1'])
        cluster.await_fault(None)

    def test_a_failing_timer_does_not_hide_the_refusal_of_another(self):
        self.cluster.deploy(desk().replace(b'time.sleep(0.1)', b'raise ValueError'))
        self.service.remind('behind', 0)
        self.service.remind('refused', 0)
        self.cluster.await_log("timer 'behind' failed")
        self.cluster.await_log("timer 'refused' was refused with code 7")

    def test_late_timers_are_a_fault_and_a_restore_pauses_them(self):
        cluster, backup = self.cluster, Path(self.cluster.folder, 'backup')
        self.service.remind('behind', 0)
        self.service.remind('lease', HOUR_MS)
        cluster.must('backup', backup)
        with Desk() as restored:
            service = restored.begin(desk(), '--restore', backup)
            restored.await_log("'desk' has 2 timers, of which 1 are overdue. They are paused")
            restored.await_log('raftcs timer resume desk')
            restored.await_fault('timers_paused')
            before = service.history()
            cluster.await_fault('timers_late')
            service.write('commands run')
            self.assertEqual(service.history(), before)
            restored.must('timer', 'resume', 'desk')
            restored.wait('the timer', lambda: service.history() != before)
        self.assertIn('raftcs timer list desk', cluster.cli('explain').stdout)
        cluster.must('timer', 'cancel', 'desk', 'behind')
        cluster.await_fault(None)

    def test_a_restore_that_is_finished_by_a_later_start_pauses_a_service_without_timers(self):
        backup = Path(self.cluster.folder, 'backup')
        self.cluster.must('kv', 'put', 'needs', 'its plugin')
        self.cluster.must('backup', backup)
        with Desk() as restored:
            plugin = restored.folder_of(1) / 'kv.so'
            away = plugin.rename(Path(restored.folder, 'kv.so'))
            self.assertEqual(restored.server(1, '--restore', backup).launch().process.wait(60), 1)
            away.rename(plugin)
            restored.begin(desk())
            restored.await_log('raftcs timer resume desk')
            restored.await_fault('timers_paused')
            restored.must('timer', 'resume', 'desk')
            restored.servers[1].stop()
            restored.begin(desk(), '--restore', backup, '--pause-timers')
            self.assertFalse(restored.timers()['paused'])


if __name__ == '__main__':
    unittest.main()
