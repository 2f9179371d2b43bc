{{- if not .Values.evictBusyNodes }}
{{- $id := list . "labeler" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "muster.metadata" (list . "node") | nindent 2 }}
spec:
  maxUnavailable: 0
  selector:
    matchLabels:
      {{- include "muster.selector" (list . "node") | nindent 6 }}
      muster/busy: "true"
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "muster.metadata" $id | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}-labeler}
subjects:
  - {kind: ServiceAccount, name: {{ .Release.Name }}-labeler, namespace: {{ quote .Release.Namespace }}}
---
# Keeps the label muster/busy current. It is the only pod with a token of Kubernetes, and runs nothing of the users.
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
    spec:
      serviceAccountName: {{ .Release.Name }}-labeler
      {{- with pick .Values.controller.pod "nodeSelector" "tolerations" "priorityClassName" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        - name: labeler
          {{- include "muster.container" . | nindent 10 }}
          args: [sh, -c, {{ .Files.Get "files/labeler" | toJson }}]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            {{- include "muster.mounts" . | nindent 12 }}
            - {name: kubernetes, mountPath: /kubernetes}
      {{- include "muster.pod" . | nindent 6 }}
        - name: kubernetes
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
{{- end }}
