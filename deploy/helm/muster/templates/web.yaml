{{- $id := list . "web" }}
{{- $name := printf "%s-web" .Release.Name }}
{{- $listen := list "127.0.0.1:6820" }}
{{- if .Values.web.behindTlsProxy }}
{{- $listen = list "--behind-tls-proxy" ":6820" }}
{{- else if lookup "apps/v1" "Deployment" .Release.Namespace $name | dig "spec" dict | toJson | contains (quote ":6820") }}
{{- range (lookup "networking.k8s.io/v1" "Ingress" .Release.Namespace "").items }}
{{- if toJson .spec | contains (printf "%q:%q" "name" $name) }}
{{- fail (printf "the Ingress %s would no longer reach %s; if it adds TLS, set web.behindTlsProxy=true, or else delete it" .metadata.name $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- $probe := list "curl" "-fsS" "-o" "/dev/null" "--noproxy" "*" "http://127.0.0.1:6820/" | toJson }}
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
          args: {{ concat (list "muster-web") .Values.web.args $listen | toJson }}
          resources: {{ toJson .Values.web.resources }}
          securityContext:
            runAsUser: 65534
            runAsGroup: 65534
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          startupProbe:
            exec: {command: {{ $probe }}}
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 600
          readinessProbe:
            exec: {command: {{ $probe }}}
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: {{ $probe }}}
            timeoutSeconds: 5
            failureThreshold: 12
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
      {{- include "muster.pod" . | nindent 6 }}
