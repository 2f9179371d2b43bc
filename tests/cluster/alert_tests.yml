# For promtool test rules. Time begins at 0, so a backup of time 0 is two days old after two days.
rule_files: [../../deploy/monitoring/alerts.yml]
evaluation_interval: 5m
tests:
  - name: drained and suspect nodes
    interval: 1m
    input_series:
      - {series: 'muster_node_drain{job="muster", instance="c1", node="n1", kind="automatic"}', values: 1x30}
      - {series: 'muster_node_drain{job="muster", instance="c1", node="n2", kind="administrator"}', values: 1x30}
      - {series: 'muster_node_drain{job="muster", instance="c1", node="n3", kind="temporary"}', values: 1x30}
      - {series: 'muster_node_suspect{job="muster", instance="c1", node="n3", reason="Prolog failed"}', values: 1x30}
      - {series: 'muster_condition{job="muster", instance="c1", level="warning", condition="node_suspect"}', values: 1x30}
      - {series: 'muster_condition{job="muster", instance="c1", level="fault", condition="no_nodes"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 5m, alertname: MusterNodeDrained}
      - {eval_time: 20m, alertname: MusterWarning}
      - eval_time: 20m
        alertname: MusterNodeDrained
        exp_alerts:
          - exp_labels: {job: muster, node: n1, kind: automatic, severity: warning}
            exp_annotations:
              summary: Node n1 is drained (automatic)
              description: sinfo -R gives the reason. Repair the node, and resume it.
          - exp_labels: {job: muster, node: n2, kind: administrator, severity: info}
            exp_annotations:
              summary: Node n2 is drained (administrator)
              description: sinfo -R gives the reason, and who set it.
      - eval_time: 10m
        alertname: MusterNodeSuspect
        exp_alerts:
          - exp_labels: {job: muster, node: n3, reason: Prolog failed, severity: warning}
            exp_annotations:
              summary: "Jobs fail on node n3: Prolog failed"
              description: muster doctor names a job that failed there. See the log file of the node's agent.
      - eval_time: 10m
        alertname: MusterFault
        exp_alerts:
          - exp_labels: {job: muster, instance: c1, level: fault, condition: no_nodes, severity: critical}
            exp_annotations:
              summary: Controller c1 reports no_nodes
              description: muster doctor gives the details and the remedy.
  - name: scheduling stalls for a quarter of an hour
    interval: 1m
    input_series:
      - {series: 'muster_condition{job="muster", instance="c1", level="fault", condition="scheduling_stalled"}', values: 0x8 1x15 0x10}
    alert_rule_test:
      - {eval_time: 5m, alertname: MusterFault}
      - eval_time: 20m
        alertname: MusterFault
        exp_alerts:
          - exp_labels: {job: muster, instance: c1, level: fault, condition: scheduling_stalled, severity: critical}
            exp_annotations:
              summary: Controller c1 reports scheduling_stalled
              description: muster doctor gives the details and the remedy.
      - {eval_time: 30m, alertname: MusterFault}
  - name: c1 makes a backup after one day and is then down, and c2 makes none
    interval: 1h
    input_series:
      - {series: 'muster_last_backup_timestamp_seconds{job="muster", instance="c1"}', values: 0x23 86400x6}
      - {series: 'muster_last_backup_timestamp_seconds{job="muster", instance="c2"}', values: 0x80}
    alert_rule_test:
      - {eval_time: 71h, alertname: MusterBackupOld}
      - eval_time: 74h
        alertname: MusterBackupOld
        exp_alerts:
          - exp_labels: {job: muster, severity: warning}
            exp_annotations:
              summary: muster has had no backup for two days
              description: Enable muster-backup.timer on a controller, or see journalctl -u muster-backup for the cause.
  - name: the keys are no longer saved after the first day, and another cluster has just been upgraded
    interval: 1h
    input_series:
      - {series: 'muster_last_backup_timestamp_seconds{job="muster", instance="c1"}', values: 0+3600x80}
      - {series: 'muster_last_key_backup_timestamp_seconds{job="muster", instance="c1"}', values: 0x23 86400x56}
      - {series: 'muster_last_backup_timestamp_seconds{job="upgraded", instance="c1"}', values: 0+3600x80}
      - {series: 'muster_last_key_backup_timestamp_seconds{job="upgraded", instance="c1"}', values: _x60 0x20}
    alert_rule_test:
      - {eval_time: 71h, alertname: MusterKeyBackupOld}
      - eval_time: 74h
        alertname: MusterKeyBackupOld
        exp_alerts:
          - exp_labels: {job: muster, severity: warning}
            exp_annotations:
              summary: The backups of muster have lacked the keys for two days
              description: They cannot restore a lost host. Use muster backup --keys, or see journalctl -u muster-backup for the cause.
  - name: upgrades
    interval: 5m
    input_series:
      - {series: 'muster_condition{job="history", instance="c1", level="warning", condition="upgrade_unfinished"}', values: 1x100}
      - {series: 'muster_build_info{job="patch", instance="c1", version="0.8.0"}', values: 1x100}
      - {series: 'muster_build_info{job="patch", instance="c2", version="0.8.1"}', values: 1x100}
      - {series: 'muster_build_info{job="held", instance="c1", version="0.8.0"}', values: 1x100}
      - {series: 'muster_build_info{job="held", instance="c2", version="0.8.0"}', values: 1x100}
      - {series: 'muster_condition{job="held", instance="c1", level="warning", condition="feature_version_held"}', values: 1x100}
    alert_rule_test:
      - {eval_time: 5h, alertname: MusterMixedVersions}
      - eval_time: 7h
        alertname: MusterMixedVersions
        exp_alerts:
          - exp_labels: {job: history, severity: warning}
            exp_annotations:
              summary: The daemons of history run different versions
              description: &finish Finish the upgrade. muster adopt --plan names what holds it back.
          - exp_labels: {job: patch, severity: warning}
            exp_annotations: {summary: The daemons of patch run different versions, description: *finish}
      - eval_time: 1h
        alertname: MusterWarning
        exp_alerts:
          - exp_labels: {job: held, instance: c1, level: warning, condition: feature_version_held, severity: warning}
            exp_annotations:
              summary: Controller c1 reports feature_version_held
              description: muster doctor gives the details and the remedy.
  - name: GPU 0 is idle, GPU 1 works, and the job of GPU 2 is hidden
    interval: 5m
    input_series:
      - {series: 'muster_gpu_utilization_ratio{job="muster", instance="c1", node="n1", gpu="0"}', values: 0x40}
      - {series: 'muster_gpu_utilization_ratio{job="muster", instance="c1", node="n1", gpu="1"}', values: 0.9x40}
      - {series: 'muster_gpu_utilization_ratio{job="muster", instance="c1", node="n1", gpu="2"}', values: 0x40}
      - {series: 'muster_gpu_job{job="muster", instance="c1", node="n1", gpu="0", job_id="7", user="ann"}', values: 1x40}
      - {series: 'muster_gpu_job{job="muster", instance="c1", node="n1", gpu="1", job_id="7", user="ann"}', values: 1x40}
    alert_rule_test:
      - eval_time: 3h
        alertname: MusterGpuIdle
        exp_alerts:
          - exp_labels: {job: muster, node: n1, gpu: "0", job_id: "7", user: ann, severity: info}
            exp_annotations:
              summary: GPU 0 of n1 is allocated but idle
              description: Job 7 of ann has it; see sstat --gpus -j 7.
          - exp_labels: {job: muster, node: n1, gpu: "2", severity: info}
            exp_annotations:
              summary: GPU 2 of n1 is allocated but idle
              description: squeue -w n1 lists the node's jobs.
  - name: A service is down, and PrivateData hides that of another cluster
    interval: 1m
    input_series:
      - {series: 'muster_service_down{job="open", instance="c1", job_id="7", user="ann", name="llm"}', values: 1x15}
      - {series: 'muster_partition_services{job="open", instance="c1", partition="gpu", condition="Down"}', values: 1x15}
      - {series: 'muster_partition_services{job="private", instance="c1", partition="gpu", condition="Down"}', values: 1x15}
    alert_rule_test:
      - eval_time: 10m
        alertname: MusterServiceDown
        exp_alerts:
          - exp_labels: {job: open, job_id: "7", user: ann, name: llm, severity: warning}
            exp_annotations: {summary: A service has no ready replica, description: It is llm of ann; see muster why 7.}
          - exp_labels: {job: private, partition: gpu, severity: warning}
            exp_annotations: {summary: A service has no ready replica, description: It is in partition gpu; muster services names it.}
