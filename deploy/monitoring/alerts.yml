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
        expr: muster_condition{level="warning", condition!="adoption_due"} == 1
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
  - name: muster-workload
    rules:
      - alert: MusterNodeDown
        expr: max by (job, node) (muster_node_state{state="down"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is down"
          description: sinfo -R gives the reason.
      - alert: MusterGpuFault
        expr: max by (job, node, gpu) (muster_gpu_fault) == 1
        labels: {severity: warning}
        annotations:
          summary: "GPU {{ $labels.gpu }} of {{ $labels.node }} has a fault"
          description: "scontrol -d show node {{ $labels.node }} names it."
      - alert: MusterGpuIdle
        expr: max by (job, node, gpu) (muster_gpu_utilization_ratio) < 0.05
        for: 2h
        labels: {severity: info}
        annotations:
          summary: "GPU {{ $labels.gpu }} of {{ $labels.node }} is allocated but idle"
          description: "squeue -w {{ $labels.node }} lists the node's jobs."
      - alert: MusterLongWait
        expr: max by (job, partition) (muster_partition_wait_max_seconds) > 2 * 86400
        labels: {severity: info}
        annotations:
          summary: "A job in {{ $labels.partition }} has waited for more than two days"
          description: muster why JOB lists what holds it back.
