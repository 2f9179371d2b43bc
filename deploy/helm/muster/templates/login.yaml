{{- $id := list . "login" }}
{{- $ssh := .Values.login.ssh | default dict }}
{{- if $ssh.enabled }}
apiVersion: v1
kind: Service
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
  {{- with $ssh.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $ssh.serviceType | default "ClusterIP" }}
  # Users can reach their files while the controllers are down.
  publishNotReadyAddresses: true
  selector:
    {{- include "muster.selector" $id | nindent 4 }}
  ports:
    - {name: ssh, port: 22}
---
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "muster.selector" $id | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "muster.selector" $id | nindent 8 }}
      annotations:
        muster/users: {{ toJson .Values.users | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: login
        {{- include "muster.sssdStamp" . | nindent 8 }}
    spec:
      {{- include "muster.podFields" (list . .Values.login.pod) | nindent 6 }}
      containers:
        - name: login
          {{- include "muster.container" . | nindent 10 }}
          {{- $main := ternary (list "sh" "-c" (.Files.Get "files/sshd")) (list "sleep" "infinity") (not (not $ssh.enabled)) }}
          args: {{ concat (list "sh" "-c" (.Files.Get "files/login") "login") $main | toJson }}
          {{- if $ssh.enabled }}
          env:
            - {name: SSHD_CONFIG, value: {{ $ssh.config | default "" | toJson }}}
          # Not every container runtime grants these, which sshd needs.
          securityContext:
            capabilities: {add: [SYS_CHROOT, AUDIT_WRITE]}
          {{- end }}
          resources: {{ toJson .Values.login.resources }}
          readinessProbe:
            exec:
              command: [scontrol, ping]
            timeoutSeconds: 20
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
            - {name: home, mountPath: /home}
            {{- if $ssh.enabled }}
            - {name: muster-ssh, mountPath: /etc/ssh/keys}
            {{- end }}
            {{- range .Values.login.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      {{- include "muster.pod" . | nindent 6 }}
        {{- include "muster.homeVolume" . | nindent 8 }}
        {{- if $ssh.enabled }}
        - name: muster-ssh
          secret:
            secretName: {{ include "muster.secretName" . }}
            defaultMode: 256
            items: [{key: ssh_host_key, path: ssh_host_key}]
        {{- end }}
        {{- range .Values.login.volumes }}
        - {{ toJson . }}
        {{- end }}
