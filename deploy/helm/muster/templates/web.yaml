{{- $id := list . "web" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
spec:
  selector:
    {{- include "muster.selector" $id | nindent 4 }}
  ports:
    - {name: http, port: 6820}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
spec:
  replicas: {{ .Values.web.replicas }}
  selector:
    matchLabels:
      {{- include "muster.selector" $id | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "muster.selector" $id | nindent 8 }}
      {{- with include "muster.sssdStamp" . }}
      annotations:
        {{ . }}
      {{- end }}
    spec:
      {{- with .Values.web.pod }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        - name: web
          {{- include "muster.container" . | nindent 10 }}
          args: {{ concat (list "muster-web") .Values.web.args (list ":6820") | toJson }}
          resources: {{ toJson .Values.web.resources }}
          securityContext:
            runAsUser: 65534
            runAsGroup: 65534
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          startupProbe:
            httpGet: {path: /, port: 6820}
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 600
          readinessProbe:
            httpGet: {path: /, port: 6820}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /, port: 6820}
            timeoutSeconds: 5
            failureThreshold: 12
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
      {{- include "muster.pod" . | nindent 6 }}
