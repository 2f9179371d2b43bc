{{- $id := list . "check" }}
# Before an upgrade changes anything, the new image checks the new files. If it refuses them, `kubectl logs job/RELEASE-check` says why.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  {{- include "muster.files" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "muster.selector" $id | nindent 8 }}
    spec:
      {{- include "muster.podFields" (list . (omit .Values.controller.pod "affinity")) | nindent 6 }}
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      containers:
        - name: check
          {{- include "muster.container" . | nindent 10 }}
          args: [sh, -c, {{ .Files.Get "files/check" | toJson }}, check, /etc/slurm, /etc/slurm-current]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          volumeMounts:
            - {name: config, mountPath: /etc/slurm}
            - {name: muster-current, mountPath: /etc/slurm-current}
            {{- range .Values.controller.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}-check, defaultMode: 493}
        - name: muster-current
          configMap: {name: {{ .Release.Name }}-config, defaultMode: 493, optional: true}
        {{- range .Values.controller.volumes }}
        - {{ toJson . }}
        {{- end }}
