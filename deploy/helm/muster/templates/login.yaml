{{- $id := list . "login" }}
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
    spec:
      {{- with .Values.login.pod }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        - name: login
          {{- include "muster.container" . | nindent 10 }}
          args: [sh, -c, {{ .Files.Get "files/login" | toJson }}]
          resources: {{ toJson .Values.login.resources }}
          readinessProbe:
            exec:
              command: [scontrol, ping]
            timeoutSeconds: 20
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
            - {name: home, mountPath: /home}
            {{- range .Values.login.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      {{- include "muster.pod" . | nindent 6 }}
        {{- include "muster.homeVolume" . | nindent 8 }}
        {{- range .Values.login.volumes }}
        - {{ toJson . }}
        {{- end }}
