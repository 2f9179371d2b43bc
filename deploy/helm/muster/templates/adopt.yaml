{{- /* The value names a release, so that --reuse-values does not adopt the next one too. */}}
{{- if and .Values.adopt (semverCompare (printf "> %s" .Chart.Version) .Values.adopt) }}
{{- fail (printf "adopt is %s, but this chart is of release %s; correct the value" .Values.adopt .Chart.Version) }}
{{- end }}
{{- if eq .Values.adopt .Chart.Version }}
{{- $id := list . "adopt" }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
  annotations:
    helm.sh/hook: post-upgrade
    # The Job stays until the next adoption, because its log lists what has changed, or why it was refused.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # The command is refused while pods of the old image run.
  backoffLimit: 4
  template:
    metadata:
      labels:
        {{- include "muster.selector" $id | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: adopt
    spec:
      restartPolicy: Never
      {{- with .Values.login.pod }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        - name: adopt
          {{- include "muster.container" . | nindent 10 }}
          args: [muster, adopt, --apply]
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
      {{- include "muster.pod" . | nindent 6 }}
{{- end }}
