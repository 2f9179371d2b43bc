{{- if (.Values.serviceMonitor).enabled }}
{{- $id := list . "controller" }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "muster.selector" $id | nindent 6 }}
  endpoints:
    - port: metrics
      interval: 15s
      # The alert rules expect a job for each cluster whose name begins with "muster".
      relabelings:
        - {action: replace, targetLabel: job, replacement: muster-{{ .Release.Namespace }}-{{ .Release.Name }}}
{{- end }}
