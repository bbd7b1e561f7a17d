apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "ledgerhold.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
spec:
  {{- /* A backup during a restore would make its plan outdated. */}}
  replicas: {{ if .Values.restore.args }}0{{ else }}1{{ end }}
  {{- /* The volume is mounted on one machine at a time. */}}
  strategy: { type: Recreate }
  selector:
    matchLabels:
      {{- include "ledgerhold.selector" . | nindent 6 }}
      app.kubernetes.io/component: serve
  template:
    {{- $args := list "serve" "--listen" (printf ":%d" (int .Values.port)) "--log-format" "json" }}
    {{- if include "ledgerhold.consoleUrl" . }}
    {{- $args = concat $args (list "--console-listen" ":7780") }}
    {{- end }}
    {{- include "ledgerhold.pod" (dict "root" . "component" "serve" "args" $args) | nindent 4 }}
