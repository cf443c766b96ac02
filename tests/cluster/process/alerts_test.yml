# For `promtool test rules`, which test_dashboards.py runs: when the alerts are raised, and when not.
rule_files:
  - alerts.yml
evaluation_interval: 15s
tests:
  - name: a failed index and many watchers; a build raises nothing
    interval: 1m
    input_series:
      - series: 'raftcs_service_index_state{job="raftcs", service="s", index="i", state="building"}'
        values: '1x5 0x5'
      - series: 'raftcs_service_index_state{job="raftcs", service="s", index="i", state="failed"}'
        values: '0x5 1x5'
      - series: 'raftcs_service_watchers{job="raftcs", service="s"}'
        values: '50000x5 95000x5'
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftcsIndexFailed}
      - {eval_time: 5m, alertname: RaftcsWatchesNearLimit}
      - eval_time: 10m
        alertname: RaftcsIndexFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, service: s, index: i}
            exp_annotations: {summary: Index i of service s cannot be built.}
      - eval_time: 10m
        alertname: RaftcsWatchesNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, service: s}
            exp_annotations: {summary: Live queries of service s are near a limit.}
  - name: late timers; a member that only lags raises nothing
    interval: 1m
    input_series:
      - series: 'raftcs_service_timer_lateness_seconds{job="raftcs", instance="1", service="s"}'
        values: '0x5 60x5'
      - series: 'raftcs_service_timer_lateness_seconds{job="raftcs", instance="2", service="s"}'
        values: '60x11'
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftcsTimersLate}
      - eval_time: 10m
        alertname: RaftcsTimersLate
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, service: s}
            exp_annotations: {summary: Timers of service s are overdue.}
  - name: failing calls, low memory and other code; an occasional failure raises nothing
    interval: 1m
    input_series:
      - series: 'raftcs_service_calls_total{job="raftcs", instance="1", service="s", method="pay", outcome="failed"}'
        values: '0+9x10 90x10'
      - series: 'raftcs_service_calls_total{job="raftcs", instance="1", service="s", method="pay", outcome="ok"}'
        values: '0+9x20'
      - series: 'raftcs_service_calls_total{job="raftcs", instance="1", service="s", method="rare", outcome="failed"}'
        values: '0x2 1x2 2x14'
      - series: 'raftcs_trouble{job="raftcs", instance="1", kind="failing_calls"}'
        values: '1x10 0x10'
      - series: 'raftcs_trouble{job="raftcs", instance="1", kind="overload"}'
        values: '1x10 0x10'
      - series: 'raftcs_trouble{job="raftcs", instance="1", kind="low_memory"}'
        values: '1x20'
      - series: 'raftcs_trouble{job="raftcs", instance="1", kind="table_quota"}'
        values: '1x20'
      - series: 'raftcs_service_fault{job="raftcs", instance="1", service="s", code="code_superseded"}'
        values: '1x20'
    alert_rule_test:
      - {eval_time: 2m, alertname: RaftcsCodeDiffers}
      - {eval_time: 17m, alertname: RaftcsCallsFail}
      - {eval_time: 17m, alertname: RaftcsMethodBroken}
      - {eval_time: 17m, alertname: RaftcsCallsShed}
      - eval_time: 9m
        alertname: RaftcsCallsShed
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs}
            exp_annotations: {summary: Calls in raftcs fail because they cannot start in time.}
      - eval_time: 9m
        alertname: RaftcsCallsFail
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, service: s, method: pay}
            exp_annotations: {summary: Many calls of pay in service s fail.}
      - eval_time: 9m
        alertname: RaftcsMethodBroken
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs}
            exp_annotations: {summary: All recent calls of a method in raftcs have failed.}
      - eval_time: 9m
        alertname: RaftcsMemoryLow
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, instance: "1", kind: low_memory}
            exp_annotations: {summary: 1 is near its memory limit.}
      - eval_time: 9m
        alertname: RaftcsTablesNearQuota
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs}
            exp_annotations:
              summary: The tables and idempotency keys of raftcs are near their memory quota.
      - eval_time: 9m
        alertname: RaftcsCodeDiffers
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, instance: "1", service: s}
            exp_annotations: {summary: The file of service s on 1 is not the active code.}
  - name: three members, all well; the leader changes once
    interval: 15s
    input_series:
      - series: 'raftcs_serving{job="raftcs", instance="1"}'
        values: '1x20 0x40'
      - series: 'raftcs_serving{job="raftcs", instance="2"}'
        values: '0x21 1x39'
      - series: 'raftcs_quorum{job="raftcs", instance="1"}'
        values: '1x60'
      - series: 'raftcs_quorum{job="raftcs", instance="2"}'
        values: '1x60'
      - series: 'raftcs_voters{job="raftcs", instance="1"}'
        values: '3x60'
      - series: 'raftcs_voters_to_spare{job="raftcs", instance="1"}'
        values: '1x20 0x40'
      - series: 'raftcs_voters_to_spare{job="raftcs", instance="2"}'
        values: '0x21 1x39'
      - series: 'raftcs_health_level{job="raftcs", instance="1"}'
        values: '0x60'
    alert_rule_test:
      - {eval_time: 5m30s, alertname: RaftcsNoLeader}
      - {eval_time: 15m, alertname: RaftcsNoLeader}
      - {eval_time: 15m, alertname: RaftcsTwoLeaders}
      - {eval_time: 15m, alertname: RaftcsNoVoterToSpare}
      - {eval_time: 15m, alertname: RaftcsUnwell}

  - name: two of three are lost, one after the other
    interval: 15s
    input_series:
      - series: 'raftcs_serving{job="raftcs", instance="1"}'
        values: '1x40 0x20'
      - series: 'raftcs_voters{job="raftcs", instance="1"}'
        values: '3x60'
      - series: 'raftcs_voters_to_spare{job="raftcs", instance="1"}'
        values: '1x8 0x52'
      - series: 'raftcs_member_silent_seconds{job="raftcs", instance="1", member="3"}'
        values: '0x8 15+15x52'
    alert_rule_test:
      - eval_time: 8m
        alertname: RaftcsMemberLost
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, member: '3'}
            exp_annotations:
              summary: Member 3 of raftcs is unreachable from the leader.
      - eval_time: 8m
        alertname: RaftcsNoVoterToSpare
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs}
            exp_annotations:
              summary: One more voter lost, and raftcs stops.
      - eval_time: 12m
        alertname: RaftcsNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: raftcs}
            exp_annotations:
              summary: There is no leader in raftcs; commands and queries wait.

  - name: all servers are lost at once, and what they told goes with them
    interval: 15s
    input_series:
      - series: 'up{job="my-raftcs", instance="1"}'
        values: '1x20 0x40'
      - series: 'up{job="my-raftcs", instance="2"}'
        values: '1x20 0x40'
      - series: 'raftcs_serving{job="my-raftcs", instance="1"}'
        values: '1x20 stale _x39'
      - series: 'raftcs_serving{job="my-raftcs", instance="2"}'
        values: '0x20 stale _x39'
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftcsNoLeader}
      - {eval_time: 14m, alertname: RaftcsNotWatched}
      - eval_time: 14m
        alertname: RaftcsNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: my-raftcs}
            exp_annotations:
              summary: There is no leader in my-raftcs; commands and queries wait.
      - eval_time: 14m
        alertname: RaftcsServerDown
        exp_alerts:
          - exp_labels: {severity: warning, job: my-raftcs, instance: '1'}
            exp_annotations:
              summary: 1 does not answer Prometheus.
          - exp_labels: {severity: warning, job: my-raftcs, instance: '2'}
            exp_annotations:
              summary: 2 does not answer Prometheus.

  - name: nobody is asked
    interval: 1m
    input_series:
      - series: 'up{job="other", instance="1"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 7m
        alertname: RaftcsNotWatched
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Prometheus scrapes no raftcs server, so no other alert can be raised.

  - name: a server that founded a cluster of its own, with a full disk
    interval: 15s
    input_series:
      - series: 'raftcs_serving{job="raftcs", instance="1"}'
        values: '1x10'
      - series: 'raftcs_quorum{job="raftcs", instance="1"}'
        values: '1x10'
      - series: 'raftcs_serving{job="raftcs", instance="2"}'
        values: '1x10'
      - series: 'raftcs_quorum{job="raftcs", instance="2"}'
        values: '1x10'
      - series: 'raftcs_trouble{job="raftcs", instance="2", kind="no_space"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftcsTwoLeaders
        exp_alerts:
          - exp_labels: {severity: critical, job: raftcs}
            exp_annotations:
              summary: '2 servers of raftcs lead: they are not one cluster.'
      - eval_time: 2m
        alertname: RaftcsDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: raftcs, instance: '2', kind: no_space}
            exp_annotations:
              summary: The disk of 2 is nearly full; it takes no commands.

  - name: a member with a wrong clock
    interval: 1m
    input_series:
      - series: 'raftcs_member_clock_offset_seconds{job="raftcs", instance="1", member="2"}'
        values: '-300x10'
      - series: 'raftcs_member_clock_offset_seconds{job="raftcs", instance="2", member="2"}'
        values: '0x10'
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftcsClockWrong
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, member: '2'}
            exp_annotations:
              summary: The clock of member 2 of raftcs is 5m 0s off. While it leads, tasks can run at the wrong time.

  - name: two followers cannot connect to one another, and a third member is down
    interval: 1m
    input_series:
      - series: 'raftcs_member_unconnected_seconds{job="raftcs", instance="2", member="3"}'
        values: '0+60x5'
      - series: 'raftcs_member_silent_seconds{job="raftcs", instance="1", member="3"}'
        values: '0x5'
      - series: 'raftcs_member_unconnected_seconds{job="raftcs", instance="2", member="4"}'
        values: '0+60x5'
      - series: 'raftcs_member_silent_seconds{job="raftcs", instance="1", member="4"}'
        values: '0+60x5'
    alert_rule_test:
      - {eval_time: 1m, alertname: RaftcsMembersCutOff}
      - eval_time: 3m
        alertname: RaftcsMembersCutOff
        exp_alerts:
          - exp_labels: {severity: warning, job: raftcs, instance: '2', member: '3'}
            exp_annotations:
              summary: 2 cannot connect to member 3; an election may fail.

  - name: the disk of one member fills up and is slow
    interval: 1m
    input_series:
      - series: 'raftcs_disk_free_bytes{instance="1"}'
        values: '1000000-1000x70'
      - series: 'raftcs_disk_free_bytes{instance="2"}'
        values: '1000000-100x70'
      - series: 'raftcs_log_write_duration_seconds_bucket{instance="1", le="1"}'
        values: '0+60x70'
      - series: 'raftcs_log_write_duration_seconds_bucket{instance="1", le="+Inf"}'
        values: '0+60x70'
      - series: 'raftcs_log_write_duration_seconds_bucket{instance="2", le="0.1"}'
        values: '0+60x70'
      - series: 'raftcs_log_write_duration_seconds_bucket{instance="2", le="+Inf"}'
        values: '0+60x70'
    alert_rule_test:
      - eval_time: 65m
        alertname: RaftcsDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: '1'}
            exp_annotations:
              summary: The disk of 1 will be full within a day.
      - eval_time: 15m
        alertname: RaftcsSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, instance: '1'}
            exp_annotations:
              summary: Writing the log of 1 takes 990ms.
