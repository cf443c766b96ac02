# For `promtool test rules`, which test_dashboards.py runs: when the alerts are raised, and when not.
rule_files:
  - alerts.yml
evaluation_interval: 15s
tests:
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
              summary: The clock of member 2 of raftcs is 5m 0s off.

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
