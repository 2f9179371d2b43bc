{{/* The selector of a component. The argument is (list $ COMPONENT). */}}
{{- define "muster.selector" -}}
app.kubernetes.io/name: muster
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The metadata of a component's object, with the same argument. */}}
{{- define "muster.metadata" -}}
name: {{ (first .).Release.Name }}-{{ last . }}
labels:
  {{- include "muster.selector" . | nindent 2 }}
{{- end }}

{{- define "muster.secretName" -}}
{{ .Values.existingSecret | default (printf "%s-keys" .Release.Name) }}
{{- end }}

{{- define "muster.files" -}}
{{- if gt (len .Release.Name) 19 }}
{{- fail (printf "the release name %s is too long for a controller's address; use at most 19 characters" .Release.Name) }}
{{- end }}
{{- with regexFind "(?im)^ *(ClusterName|SlurmctldHost|SlurmctldPort|SlurmctldParameters|SlurmUser|StateSaveLocation|MusterKeyDir|MusterMetrics) *=" .Values.config }}
{{- fail (printf "config has %s, which the chart writes; remove it (for SlurmctldParameters there is the value slurmctldParameters)" .) }}
{{- end -}}
slurm.conf: |
  ClusterName={{ .Release.Name }}
  {{- range until (int .Values.controller.replicas) }}
  SlurmctldHost={{ $.Release.Name }}-controller-{{ . }}({{ $.Release.Name }}-controller-{{ . }}.{{ $.Release.Name }})
  {{- end }}
  SlurmctldParameters={{ prepend .Values.slurmctldParameters "reconfig_on_restart" | join "," }}
  SlurmUser=slurm
  StateSaveLocation=/var/lib/muster/state
  MusterKeyDir=/var/lib/muster/keys
  MusterMetrics=:9341
  MusterNodeEnrollment=stateless
  MusterHeartbeat=3
  AuthAltTypes=auth/jwt
  {{- .Values.config | trim | nindent 2 }}
{{- with .Values.configFiles }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "muster.container" -}}
image: {{ required "set image to the name that deploy/build-image printed" .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
{{- end }}

{{- define "muster.mounts" -}}
- {name: config, mountPath: /etc/slurm}
- {name: users, mountPath: /var/lib/extrausers}
- {name: munge, mountPath: /run/munge}
{{- end }}

{{- define "muster.homeVolume" -}}
- name: home
  persistentVolumeClaim:
    claimName: {{ .Values.home.existingClaim | default (printf "%s-home" .Release.Name) }}
{{- end }}

{{/*
What all pods have in common. It ends in the list of volumes, which the caller may continue.
Users' programs run in these pods, so they get no token of Kubernetes, and only the sidecar sees the MUNGE key.
*/}}
{{- define "muster.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
initContainers:
  - name: munged
    {{- include "muster.container" . | nindent 4 }}
    restartPolicy: Always
    args: [sh, -c, {{ .Files.Get "files/munged" | toJson }}]
    resources:
      requests: {cpu: 10m, memory: 16Mi}
    startupProbe:
      exec:
        command: [munge, --no-input]
      periodSeconds: 2
      timeoutSeconds: 10
      failureThreshold: 60
    volumeMounts:
      - {name: munge, mountPath: /run/munge}
      - {name: munge-key, mountPath: /keys}
volumes:
  - name: config
    configMap: {name: {{ .Release.Name }}-config}
  - name: users
    configMap: {name: {{ .Release.Name }}-users}
  - name: munge
    emptyDir: {}
  - name: munge-key
    secret:
      secretName: {{ include "muster.secretName" . }}
      defaultMode: 256
      items: [{key: munge.key, path: munge.key}]
{{- end }}
