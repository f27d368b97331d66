# Alert rules for Octopii. Add this file to `rule_files` in prometheus.yml.
# docs/operate/alerts.md has a runbook entry for each alert.
# Rules that aggregate keep `namespace`: staging and production may share a cluster name, and an
# AlertmanagerConfig routes by that label. Outside Kubernetes, set it on the scrape targets.
groups:
  - name: octopii
    rules:
      - alert: OctopiiNoLeader
        expr: octopii_node_has_leader == 0 and octopii_node_running == 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} has no leader.
          runbook: docs/operate/alerts.md#octopiinoleader

      - alert: OctopiiClusterMissing
        expr: |
          count by (namespace, cluster) (max_over_time(octopii_node_running[1d]))
          unless count by (namespace, cluster) (octopii_node_running)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            No node of {{ $labels.cluster }} can be scraped.
          runbook: docs/operate/alerts.md#octopiiclustermissing

      - alert: OctopiiNodeDown
        expr: |
          octopii_node_running == 0
          or up == 0 and on (job, instance) max_over_time(octopii_node_running[1d])
          or up{job="octopii"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The node at {{ $labels.instance }} is not running.
          runbook: docs/operate/alerts.md#octopiinodedown

      - alert: OctopiiPeerUnreachable
        expr: octopii_peer_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} cannot reach node {{ $labels.peer }}.
          runbook: docs/operate/alerts.md#octopiipeerunreachable

      - alert: OctopiiFrequentElections
        expr: increase(octopii_raft_leader_changes_total[15m]) > 5
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} sees frequent leader changes.
          runbook: docs/operate/alerts.md#octopiifrequentelections

      - alert: OctopiiFollowerLagging
        expr: octopii_peer_lag_entries > 1000 and octopii_peer_connected == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.peer }} of {{ $labels.cluster }} trails the leader.
          runbook: docs/operate/alerts.md#octopiifollowerlagging

      - alert: OctopiiNodeRecovering
        expr: octopii_node_recovering == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} does not vote.
          runbook: docs/operate/alerts.md#octopiinoderecovering

      - alert: OctopiiStateMachineHalted
        expr: octopii_node_halted == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} has stopped applying entries.
          runbook: docs/operate/alerts.md#octopiistatemachinehalted

      - alert: OctopiiReplicaDiverged
        expr: octopii_alarm_active{type=~"logDiverged|stateDamaged|stateDiverged"} == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} has the alarm {{ $labels.type }}.
          runbook: docs/operate/alerts.md#octopiireplicadiverged

      - alert: OctopiiOtherCluster
        expr: octopii_alarm_active{type="otherCluster"} == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.node }} has detected a second cluster named {{ $labels.cluster }}.
          runbook: docs/operate/alerts.md#octopiiothercluster

      - alert: OctopiiDuplicateNode
        expr: octopii_alarm_active{type="duplicateNode"} == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} has detected two processes with one ID.
          runbook: docs/operate/alerts.md#octopiiduplicatenode

      - alert: OctopiiRotationUnfinished
        expr: octopii_alarm_active{type="rotationUnfinished"} == 1
        for: 45m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} still accepts a second secret.
          runbook: docs/operate/alerts.md#octopiirotationunfinished

      - alert: OctopiiDigestFailed
        expr: octopii_alarm_active{type="digestFailed"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} cannot compute its state digest.
          runbook: docs/operate/alerts.md#octopiidigestfailed

      - alert: OctopiiClockSkew
        expr: octopii_alarm_active{type="clockSkew"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            The clock of node {{ $labels.node }} differs from the rest of {{ $labels.cluster }}.
          runbook: docs/operate/alerts.md#octopiiclockskew

      - alert: OctopiiTimeAhead
        expr: octopii_alarm_active{type="timeAhead"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            The store's time on node {{ $labels.node }} of {{ $labels.cluster }} is ahead.
          runbook: docs/operate/alerts.md#octopiitimeahead

      - alert: OctopiiQuotaExceeded
        expr: octopii_alarm_active{type="quotaExceeded"} == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            The data of {{ $labels.cluster }} has reached its quota.
          runbook: docs/operate/alerts.md#octopiiquotaexceeded

      - alert: OctopiiDiskLow
        expr: octopii_alarm_active{type="diskLow"} == 1
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} is out of disk space or inodes.
          runbook: docs/operate/alerts.md#octopiidisklow

      - alert: OctopiiOverloaded
        expr: octopii_alarm_active{type="overloaded"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} receives more calls than it can run.
          runbook: docs/operate/alerts.md#octopiioverloaded

      - alert: OctopiiMemoryLow
        expr: octopii_alarm_active{type="memoryLow"} == 1
        labels:
          severity: warning
        annotations:
          summary: >-
            The data of node {{ $labels.node }} of {{ $labels.cluster }} is filling its memory.
          runbook: docs/operate/alerts.md#octopiimemorylow

      - alert: OctopiiKeysNearLimit
        expr: octopii_alarm_active{type="keysNearLimit"} == 1
        labels:
          severity: warning
        annotations:
          summary: >-
            The idempotency keys of {{ $labels.cluster }} are close to their limit.
          runbook: docs/operate/alerts.md#octopiikeysnearlimit

      - alert: OctopiiSpaceRunningOut
        expr: |
          octopii_data_size_bytes / octopii_data_quota_bytes > 0.8
          or octopii_disk_free_bytes / octopii_disk_size_bytes < 0.1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} is close to its quota or to a full disk.
          runbook: docs/operate/alerts.md#octopiispacerunningout

      - alert: OctopiiSlowFsync
        expr: histogram_quantile(0.99, rate(octopii_wal_fsync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} has a slow disk.
          runbook: docs/operate/alerts.md#octopiislowfsync

      - alert: OctopiiNodeStalled
        # The alarm lasts as long as the stall. The counter adds stalls between two scrapes.
        expr: >-
          max without (type, part) (
            octopii_alarm_active{type="stalled"} == 1
            or increase(octopii_raft_stalls_total[10m]) > 0
          )
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} is stalled, or was recently.
          runbook: docs/operate/alerts.md#octopiinodestalled

      - alert: OctopiiEventLoopBlocked
        expr: |
          increase(octopii_event_loop_delay_seconds_count[5m])
          - ignoring (le) increase(octopii_event_loop_delay_seconds_bucket{le="0.25"}[5m]) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The event loop at {{ $labels.instance }} is often blocked.
          runbook: docs/operate/alerts.md#octopiieventloopblocked

      - alert: OctopiiSnapshotsFailing
        expr: increase(octopii_raft_snapshots_total{phase="failed"}[30m]) > 0
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} failed to take a snapshot.
          runbook: docs/operate/alerts.md#octopiisnapshotsfailing

      - alert: OctopiiReplicaImpaired
        expr: octopii_alarm_active{type=~"snapshotSlow|logUnreadable"} == 1
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} has the alarm {{ $labels.type }}.
          runbook: docs/operate/alerts.md#octopiireplicaimpaired

      - alert: OctopiiFilesMissing
        expr: octopii_alarm_active{type="filesMissing"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} lacks replicated files.
          runbook: docs/operate/alerts.md#octopiifilesmissing

      - alert: OctopiiFilesLost
        expr: max by (namespace, cluster) (octopii_files_lost) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.cluster }} has files of which no member has a copy.
          runbook: docs/operate/alerts.md#octopiifileslost

      - alert: OctopiiCertificateExpiring
        expr: |
          octopii_certificate_expiration_timestamp_seconds - time()
          < clamp_max(octopii_certificate_lifetime_seconds / 5, 14 * 86400)
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} needs a new {{ $labels.kind }} certificate.
          runbook: docs/operate/alerts.md#octopiicertificateexpiring

      - alert: OctopiiBackupOverdue
        expr: octopii_alarm_active{type="backupLate"} == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.node }} of {{ $labels.cluster }} reports that the backup is behind.
          runbook: docs/operate/alerts.md#octopiibackupoverdue

      - alert: OctopiiIndexFailed
        expr: max by (namespace, cluster) (octopii_alarm_active{type="indexFailed"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            An index of {{ $labels.cluster }} cannot be built.
          runbook: docs/operate/alerts.md#octopiiindexfailed

      - alert: OctopiiLeaderTaskStuck
        expr: max by (namespace, cluster) (octopii_alarm_active{type="leaderTaskStuck"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            The leader of {{ $labels.cluster }} cannot start a task.
          runbook: docs/operate/alerts.md#octopiileadertaskstuck

      - alert: OctopiiDeployStuck
        expr: max by (namespace, cluster) (octopii_alarm_active{type="deployStuck"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            A deploy of {{ $labels.cluster }} is not finishing.
          runbook: docs/operate/alerts.md#octopiideploystuck

      - alert: OctopiiHandlerFailing
        expr: |
          sum by (namespace, cluster, name) (rate(octopii_commands_total{result="error"}[10m]))
          / sum by (namespace, cluster, name) (rate(octopii_commands_total[10m])) > 0.1
          or
          sum by (namespace, cluster, name) (rate(octopii_queries_total{result="error"}[10m]))
          / sum by (namespace, cluster, name) (rate(octopii_queries_total[10m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The handler {{ $labels.name }} of {{ $labels.cluster }} is failing.
          runbook: docs/operate/alerts.md#octopiihandlerfailing

      - alert: OctopiiJobsFailing
        expr: max by (namespace, cluster) (octopii_alarm_active{type="jobsFailing"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Jobs of {{ $labels.cluster }} are failing.
          runbook: docs/operate/alerts.md#octopiijobsfailing

      - alert: OctopiiJobsOverdue
        expr: max by (namespace, cluster) (octopii_alarm_active{type="jobsOverdue"}) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            Jobs of {{ $labels.cluster }} are due, but do not start.
          runbook: docs/operate/alerts.md#octopiijobsoverdue

      - alert: OctopiiDeadLetters
        expr: max by (namespace, cluster) (octopii_store_dead_letters) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Timers or jobs of {{ $labels.cluster }} failed permanently.
          runbook: docs/operate/alerts.md#octopiideadletters
