{{/*
`helm upgrade --reuse-values` does not read this chart's values.yaml, so the templates must also work without the values that
a release has added. That is what the forms (.Values.a).b and `default` are for.
*/}}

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
{{- end }}
{{- range $name, $text := .Values.configFiles }}
{{- if regexMatch "^(\ufeff#!|#!.*\r)" $text }}
{{- fail (printf "%s in configFiles cannot run, because of CRLF line ends or a byte order mark; save it as plain Unix text" $name) }}
{{- end }}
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
  {{- if regexMatch "(?im)^ *CgroupPlugin *= *disabled" (get (.Values.configFiles | default dict) "cgroup.conf") }}
  # Without cgroups, a job can use all memory and GPUs of its node, so users do not share nodes.
  PartitionName=DEFAULT ExclusiveUser=YES
  {{- end }}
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
{{- if include "muster.sssdSecret" . }}
- {name: muster-sssd-pipes, mountPath: /var/lib/sss/pipes}
{{- end }}
{{- end }}

{{- define "muster.controllerMounts" -}}
{{ include "muster.mounts" . }}
- {name: cluster-key, mountPath: /keys}
- {name: state, mountPath: /var/lib/muster}
{{- if (.Values.backup).enabled }}
- {name: muster-sockets, mountPath: /run/muster}
- {name: muster-backups, mountPath: /var/backups/muster}
{{- end }}
{{- range .Values.controller.volumeMounts }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* The name of the Secret with sssd.conf, or nothing without SSSD. */}}
{{- define "muster.sssdSecret" -}}
{{- if (.Values.sssd).existingSecret }}
{{- .Values.sssd.existingSecret }}
{{- else if (.Values.sssd).config }}
{{- .Release.Name }}-sssd
{{- end }}
{{- end }}

{{/*
The fields of a pod's spec that the values give, and the search domain in which the names of the nodes resolve.
The argument is (list $ FIELDS).
*/}}
{{- define "muster.podFields" -}}
{{- $root := first . }}
{{- $fields := deepCopy (last . | default dict) }}
{{- $dns := $fields.dnsConfig | default dict }}
{{- $domain := printf "%s-node.%s.svc.%s" $root.Release.Name $root.Release.Namespace ($root.Values.clusterDomain | default "cluster.local") }}
{{- $_ := set $dns "searches" (append ($dns.searches | default list) $domain | uniq) }}
{{- set $fields "dnsConfig" $dns | toYaml }}
{{- end }}

{{/* An annotation that replaces a pod when sssd.conf changes. */}}
{{- define "muster.sssdStamp" -}}
{{- with (.Values.sssd).config }}muster/sssd: {{ sha256sum . | quote }}{{ end }}
{{- end }}

{{- define "muster.homeVolume" -}}
- name: home
  persistentVolumeClaim:
    claimName: {{ .Values.home.existingClaim | default (printf "%s-home" .Release.Name) }}
{{- end }}

{{/*
What all pods have in common. It ends in the list of volumes, which the caller may continue.
Users' programs run in these pods, so they get no token of Kubernetes, and only the sidecars see the MUNGE key and sssd.conf.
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
  {{- if include "muster.sssdSecret" . }}
  - name: sssd
    {{- include "muster.container" . | nindent 4 }}
    restartPolicy: Always
    args: [sh, -c, {{ .Files.Get "files/sssd" | toJson }}]
    resources:
      requests: {cpu: 10m, memory: 64Mi}
    startupProbe:
      exec:
        command: [test, -S, /var/lib/sss/pipes/nss]
      periodSeconds: 2
      timeoutSeconds: 10
      failureThreshold: 60
    volumeMounts:
      - {name: muster-sssd-pipes, mountPath: /var/lib/sss/pipes}
      - {name: muster-sssd, mountPath: /etc/sssd/secret}
  {{- end }}
volumes:
  {{- with include "muster.sssdSecret" . }}
  - name: muster-sssd
    secret: {secretName: {{ . }}, defaultMode: 256}
  - name: muster-sssd-pipes
    emptyDir: {}
  {{- end }}
  # All files are executable. With a list of items for the programs alone, a running pod would not get files that are added later.
  - name: config
    configMap: {name: {{ .Release.Name }}-config, defaultMode: 493}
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
