groups:
  - name: muster-controllers
    rules:
      - alert: MusterNoQuorum
        # The second half covers a cluster of which no controller answers.
        expr: max by (job) (muster_quorum) == 0 or max by (job) (up{job=~"muster.*"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no quorum"
          description: Jobs keep running, but none can be submitted or started. Start the stopped controllers; see scontrol ping.
      - alert: MusterFault
        # The two conditions that are left out have alerts of their own.
        expr: muster_condition{level="fault", condition!~"no_quorum|disk_low"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Controller {{ $labels.instance }} reports {{ $labels.condition }}"
          description: muster doctor gives the details and the remedy.
      - alert: MusterWarning
        # The conditions that are left out have alerts of their own.
        expr: muster_condition{level="warning", condition!~"upgrade_unfinished|node_suspect"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} reports {{ $labels.condition }}"
          description: muster doctor gives the details and the remedy.
      - alert: MusterControllerDown
        expr: up{job=~"muster.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} does not answer"
          description: Run muster doctor on its host.
      - alert: MusterControllerBehind
        # Controllers are scraped at different times, so the comparison is with an earlier position.
        expr: muster_position < on (job) group_left () max by (job) (muster_position offset 2m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Controller {{ $labels.instance }} is more than two minutes behind"
          description: Check its disk and network; see muster controller list.
      - alert: MusterFrequentElections
        expr: max by (job) (increase(muster_elections_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} keeps electing leaders"
          description: Look for a slow disk, a busy host or packet loss between the controllers.
      - alert: MusterDiskLow
        expr: muster_disk_low == 1
        labels: {severity: critical}
        annotations:
          summary: "Controller {{ $labels.instance }} is low on disk space"
          description: As leader it refuses submissions. Free space in StateSaveLocation.
      - alert: MusterBackupOld
        # A backup of any controller will do. The look back covers the time in which that controller is down.
        expr: time() - max by (job) (max_over_time(muster_last_backup_timestamp_seconds[2d])) > 2 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had no backup for two days"
          description: Enable muster-backup.timer on a controller, or see journalctl -u muster-backup for the cause.
      - alert: MusterKeyBackupOld
        # Remove this rule if you save the keys in another way. After an upgrade, the metric is 0 until the next daily backup.
        expr: >-
          time() - max by (job) (max_over_time(muster_last_key_backup_timestamp_seconds[2d])) > 2 * 86400
          and time() - max by (job) (max_over_time(muster_last_backup_timestamp_seconds[2d])) <= 2 * 86400
          and count by (job) (max_over_time(muster_last_key_backup_timestamp_seconds[1d] offset 26h))
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The backups of {{ $labels.job }} have lacked the keys for two days"
          description: They cannot restore a lost host. Use muster backup --keys, or see journalctl -u muster-backup for the cause.
      - alert: MusterMixedVersions
        # The leader also knows of old history servers, and of controllers that are down.
        expr: >-
          max by (job) (muster_condition{condition="upgrade_unfinished"}) == 1
          or count by (job) (count by (job, version) (muster_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The daemons of {{ $labels.job }} run different versions"
          description: Finish the upgrade. muster adopt --plan names what holds it back.
  - name: muster-workload
    rules:
      - alert: MusterNodeDown
        expr: max by (job, node) (muster_node_state{state="down"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is down"
          description: sinfo -R gives the reason.
      - alert: MusterNodeDrained
        # Temporary drains, and those for a reboot or a power-down, end by themselves.
        expr: max by (job, node, kind) (muster_node_drain{kind!~"temporary|power|administrator"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is drained ({{ $labels.kind }})"
          description: sinfo -R gives the reason. Repair the node, and resume it.
      - alert: MusterNodeDrained
        # A site's health check that calls scontrol looks like an administrator.
        expr: max by (job, node, kind) (muster_node_drain{kind="administrator"}) == 1
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "Node {{ $labels.node }} is drained ({{ $labels.kind }})"
          description: sinfo -R gives the reason, and who set it.
      - alert: MusterNodeSuspect
        # A suspicion ends ten minutes after the last failure, or with a success.
        expr: max by (job, node, reason) (muster_node_suspect) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Jobs fail on node {{ $labels.node }}: {{ $labels.reason }}"
          description: muster doctor names a job that failed there. See the log file of the node's agent.
      - alert: MusterGpuFault
        expr: max by (job, node, gpu) (muster_gpu_fault) == 1
        labels: {severity: warning}
        annotations:
          summary: "GPU {{ $labels.gpu }} of {{ $labels.node }} has a fault"
          description: "scontrol -d show node {{ $labels.node }} names it."
      - alert: MusterGpuIdle
        # The second half applies if PrivateData hides the jobs.
        expr: >-
          max by (job, node, gpu, job_id, user) (muster_gpu_job) and on (job, node, gpu) (muster_gpu_utilization_ratio < 0.05)
          or (max by (job, node, gpu) (muster_gpu_utilization_ratio) < 0.05 unless on (job, node, gpu) muster_gpu_job)
        for: 2h
        labels: {severity: info}
        annotations:
          summary: "GPU {{ $labels.gpu }} of {{ $labels.node }} is allocated but idle"
          description: >-
            {{ if $labels.job_id }}Job {{ $labels.job_id }} of {{ $labels.user }} has it; see sstat --gpus -j {{ $labels.job_id }}.
            {{- else }}squeue -w {{ $labels.node }} lists the node's jobs.{{ end }}
      - alert: MusterServiceDown
        # The second half applies if PrivateData hides the jobs.
        expr: >-
          max by (job, job_id, user, name) (muster_service_down) == 1
          or (max by (job, partition) (muster_partition_services{condition="Down"}) > 0 unless on (job) muster_service_down)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A service has no ready replica"
          description: >-
            {{ if $labels.job_id }}It is {{ $labels.name }} of {{ $labels.user }}; see muster why {{ $labels.job_id }}.
            {{- else }}It is in partition {{ $labels.partition }}; muster services names it.{{ end }}
      - alert: MusterLongWait
        expr: max by (job, partition) (muster_partition_wait_max_seconds) > 2 * 86400
        labels: {severity: info}
        annotations:
          summary: "A job in {{ $labels.partition }} has waited for more than two days"
          description: muster why JOB lists what holds it back.
