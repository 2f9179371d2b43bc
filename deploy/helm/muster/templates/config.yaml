apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "muster.metadata" (list . "config") | nindent 2 }}
data:
  {{- include "muster.files" . | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "muster.metadata" (list . "users") | nindent 2 }}
data:
  passwd: |
    {{- range .Values.users }}
    {{ .name }}:*:{{ int .uid }}:{{ int .uid }}::/home/{{ .name }}:/bin/bash
    {{- end }}
  group: |
    {{- range .Values.users }}
    {{ .name }}:x:{{ int .uid }}:
    {{- end }}
  {{- range $user := .Values.users }}
  {{- with .sshKeys }}
  {{ $user.name }}.keys: {{ printf "%s\n" (join "\n" .) | toJson }}
  {{- end }}
  {{- end }}
{{- with (.Values.sssd).config }}
{{- if $.Values.sssd.existingSecret }}
{{- fail "sssd has both config and existingSecret; remove one of them" }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "muster.metadata" (list $ "sssd") | nindent 2 }}
data:
  sssd.conf: {{ trimPrefix "\ufeff" . | replace "\r\n" "\n" | b64enc }}
{{- end }}
{{- if not .Values.existingSecret }}
---
# Like the controllers' volumes, it outlasts `helm uninstall`.
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (include "muster.secretName" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "muster.metadata" (list . "keys") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  munge.key: {{ get $kept "munge.key" | default (randBytes 128) }}
  cluster.pem: {{ get $kept "cluster.pem" | default (genPrivateKey "ed25519" | b64enc) }}
  ssh_host_key: {{ get $kept "ssh_host_key" | default (genPrivateKey "ecdsa" | b64enc) }}
{{- end }}
{{- if not .Values.home.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "muster.metadata" (list . "home") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [{{ .Values.home.accessMode }}]
  {{- with .Values.home.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources:
    requests: {storage: {{ .Values.home.size }}}
{{- end }}
