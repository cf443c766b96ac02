# Alerts for raftcs. What to do about each is in docs/operate/monitoring.md. `critical`: clients are
# not served, or data is in doubt. `warning`: look at it today.
#
# A server that is down tells nothing, so `up` of Prometheus counts, too: of all jobs that have
# raftcs in their name.
groups:
  - name: raftcs
    rules:
      - alert: RaftcsNoLeader
        expr: max by (job) (raftcs_serving or 0 * up{job=~".*raftcs.*"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: There is no leader in {{ $labels.job }}; commands and queries wait.
      - alert: RaftcsNotWatched
        expr: absent(up{job=~".*raftcs.*"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus scrapes no raftcs server, so no other alert can be raised.
      - alert: RaftcsTwoLeaders
        expr: sum by (job) (raftcs_serving * raftcs_quorum) > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} servers of {{ $labels.job }} lead: they are not one cluster."
      - alert: RaftcsDiskFull
        expr: raftcs_trouble{kind="no_space"} == 1
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full; it takes no commands.
      - alert: RaftcsStatesDiffer
        expr: max by (job) (raftcs_trouble{kind="diverged"}) == 1
        labels: {severity: critical}
        annotations:
          summary: The members of {{ $labels.job }} have different data, and none is known to be right.
      - alert: RaftcsUnwell
        expr: raftcs_health_level == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is unhealthy."
      - alert: RaftcsMemberLost
        expr: max by (job, member) (raftcs_member_silent_seconds) > 30
        labels: {severity: warning}
        annotations:
          summary: Member {{ $labels.member }} of {{ $labels.job }} is unreachable from the leader.
      - alert: RaftcsMembersCutOff
        expr: >-
          raftcs_member_unconnected_seconds > 60
          unless on (job, member) raftcs_member_silent_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot connect to member {{ $labels.member }}; an election may fail."
      - alert: RaftcsServerDown
        expr: up{job=~".*raftcs.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
      - alert: RaftcsNoVoterToSpare
        expr: max by (job) (raftcs_voters_to_spare) < 1 and max by (job) (raftcs_voters) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One more voter lost, and {{ $labels.job }} stops.
      - alert: RaftcsNeedsALook
        expr: raftcs_health_level == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a health warning."
      - alert: RaftcsCallsFail
        expr: >-
          sum by (job, service, method) (rate(raftcs_service_calls_total{outcome="failed"}[5m]))
          / sum by (job, service, method) (rate(raftcs_service_calls_total[5m])) > 0.25
          and sum by (job, service, method) (increase(raftcs_service_calls_total{outcome="failed"}[5m])) > 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Many calls of {{ $labels.method }} in service {{ $labels.service }} fail.
      - alert: RaftcsMethodBroken
        expr: max by (job) (raftcs_trouble{kind="failing_calls"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: All recent calls of a method in {{ $labels.job }} have failed.
      - alert: RaftcsTimersLate
        expr: min by (job, service) (raftcs_service_timer_lateness_seconds) > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Timers of service {{ $labels.service }} are overdue.
      - alert: RaftcsIndexFailed
        expr: max by (job, service, index) (raftcs_service_index_state{state="failed"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Index {{ $labels.index }} of service {{ $labels.service }} cannot be built.
      - alert: RaftcsWatchesNearLimit
        expr: raftcs_service_watchers > 90000 or raftcs_service_watch_bytes > 0.9 * 256 * 1024 * 1024
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Live queries of service {{ $labels.service }} are near a limit.
      - alert: RaftcsMemoryLow
        expr: raftcs_trouble{kind="low_memory"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its memory limit."
      - alert: RaftcsTablesNearQuota
        expr: max by (job) (raftcs_trouble{kind="table_quota"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The tables and idempotency keys of {{ $labels.job }} are near their memory quota.
      - alert: RaftcsCodeDiffers
        expr: >-
          max by (job, instance, service)
          (raftcs_service_fault{code=~"code_superseded|code_inactive|deployment_.*"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The file of service {{ $labels.service }} on {{ $labels.instance }} is not the active code.
      - alert: RaftcsMemberBehind
        expr: max by (job, member) (raftcs_member_lag_entries) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Member {{ $labels.member }} of {{ $labels.job }} lacks {{ $value }} entries.
      - alert: RaftcsDiskFillsUp
        expr: predict_linear(raftcs_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within a day.
      - alert: RaftcsSlowDisk
        expr: histogram_quantile(0.99, rate(raftcs_log_write_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Writing the log of {{ $labels.instance }} takes {{ $value | humanizeDuration }}.
      - alert: RaftcsOverloaded
        expr: sum by (job) (rate(raftcs_commands_total{outcome=~"full|share"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is overloaded and refuses requests."
      - alert: RaftcsCallsShed
        expr: max by (job) (raftcs_trouble{kind="overload"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Calls in {{ $labels.job }} fail because they cannot start in time.
      - alert: RaftcsLeaderChanges
        expr: max by (job) (increase(raftcs_leader_changes_total[1h])) > 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} changed its leader {{ $value }} times in an hour."
      - alert: RaftcsClockWrong
        expr: max by (job, member) (abs(raftcs_member_clock_offset_seconds)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of member {{ $labels.member }} of {{ $labels.job }} is {{ $value | humanizeDuration }} off. While it leads, tasks can run at the wrong time."
      - alert: RaftcsFewDescriptors
        expr: process_open_fds / process_max_fds > 0.9 and on (instance) raftcs_node_id
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has nearly used up its file descriptors."
