{{- $id := list . "controller" }}
# Gives each controller its name. They need each other before any is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "muster.selector" $id | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "muster.selector" $id | nindent 4 }}
  ports:
    - {name: requests, port: 6817}
    - {name: peers, port: 6819}
    - {name: metrics, port: 9341}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "muster.selector" $id | nindent 6 }}
---
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" .Release.Name) }}
{{- $founders := dig "metadata" "annotations" "muster/controllers" (toString .Values.controller.replicas) $installed }}
{{- if ne $founders (toString .Values.controller.replicas) }}
{{- fail (printf "controller.replicas is %v, but the cluster has %s members; the chart cannot change that" .Values.controller.replicas $founders) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
  annotations:
    muster/controllers: {{ $founders | quote }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.controller.replicas }}
  podManagementPolicy: Parallel
  # A controller that is behind needs a few seconds to notice it.
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "muster.selector" $id | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "muster.selector" $id | nindent 8 }}
      annotations:
        muster/config: {{ include "muster.files" . | sha256sum | quote }}
        {{- include "muster.sssdStamp" . | nindent 8 }}
    spec:
      {{- include "muster.podFields" (list . (omit .Values.controller.pod "affinity")) | nindent 6 }}
      affinity:
        {{- with .Values.controller.pod.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "muster.selector" $id | nindent 20 }}
        {{- end }}
      containers:
        - name: controller
          {{- include "muster.container" . | nindent 10 }}
          args: [sh, -c, {{ .Files.Get "files/controller" | toJson }}]
          resources: {{ toJson .Values.controller.resources }}
          ports:
            - {name: metrics, containerPort: 9341}
          # Loading or converting a large database takes minutes.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 12
          readinessProbe:
            httpGet: {path: /readyz/replica, port: metrics}
            periodSeconds: 3
            timeoutSeconds: 5
          volumeMounts:
            {{- include "muster.controllerMounts" . | nindent 12 }}
        {{- if (.Values.backup).enabled }}
        # Not a CronJob: only a command beside the controller may ask for a backup, and read the keys.
        - name: backup
          {{- include "muster.container" . | nindent 10 }}
          args: [sh, -c, {{ .Files.Get "files/backup" | toJson }}, backup, {{ .Values.backup.keep | default 7 | int | quote }}]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
          volumeMounts:
            {{- include "muster.controllerMounts" . | nindent 12 }}
        {{- end }}
        {{- if .Values.fetchJwks }}
        - name: jwks
          {{- include "muster.container" . | nindent 10 }}
          args: [sh, -c, "while :; do musterd --fetch-jwks; sleep 60; done"]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          volumeMounts:
            {{- include "muster.controllerMounts" . | nindent 12 }}
        {{- end }}
      {{- include "muster.pod" . | nindent 6 }}
        {{- if (.Values.backup).enabled }}
        - name: muster-sockets
          emptyDir: {}
        - name: muster-backups
          persistentVolumeClaim:
            claimName: {{ .Values.backup.existingClaim | default (printf "%s-backups" .Release.Name) }}
        {{- end }}
        - name: cluster-key
          secret:
            secretName: {{ include "muster.secretName" . }}
            defaultMode: 256
            items: [{key: cluster.pem, path: cluster.pem}]
        {{- range .Values.controller.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.controller.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.controller.size }}}
{{- if and (.Values.backup).enabled (not (.Values.backup).existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "muster.metadata" (list . "backups") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [{{ .Values.backup.accessMode | default "ReadWriteMany" }}]
  {{- with .Values.backup.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources:
    requests: {storage: {{ .Values.backup.size | default "50Gi" }}}
{{- end }}
