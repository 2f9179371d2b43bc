{{- $id := list . "node" }}
{{- $node := .Values.node }}
{{- $memory := printf "%dMi" (add $node.memoryMiB $node.reservedMemoryMiB) }}
{{- $resources := dict "requests" (dict "cpu" $node.cpus "memory" $memory) "limits" (dict "memory" $memory) }}
# The nodes are dynamic and stateless: a pod keeps only its name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
spec:
  serviceName: {{ .Release.Name }}-node
  replicas: {{ $node.replicas }}
  podManagementPolicy: Parallel
  # Replacing a pod ends its jobs, so the administrator chooses the time.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels:
      {{- include "muster.selector" $id | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "muster.selector" $id | nindent 8 }}
    spec:
      {{- with $node.pod }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        # There is no liveness probe, because restarting the container would kill its jobs.
        - name: node
          {{- include "muster.container" . | nindent 10 }}
          args:
            - muster-agent
            - -D
            - -Z
            - --conf
            - {{ printf "NodeAddr=$(POD_IP) CPUs=%d RealMemory=%d %s" (int $node.cpus) (int $node.memoryMiB) $node.conf | trim | quote }}
          # A pod with several networks must give other pods its primary address.
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          resources: {{ mergeOverwrite $resources $node.resources | toJson }}
          securityContext: {{ toJson $node.securityContext }}
          readinessProbe:
            tcpSocket: {port: 6818}
            periodSeconds: 5
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
            - {name: home, mountPath: /home}
            {{- range $node.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      {{- include "muster.pod" . | nindent 6 }}
        {{- include "muster.homeVolume" . | nindent 8 }}
        {{- range $node.volumes }}
        - {{ toJson . }}
        {{- end }}
---
# Lets programs such as torchrun reach a node as NAME.RELEASE-node.
apiVersion: v1
kind: Service
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "muster.selector" $id | nindent 4 }}
