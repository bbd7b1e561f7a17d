{{- if .Values.restore.args }}
{{- $args := prepend (toStrings .Values.restore.args) "restore" }}
{{- if .Values.restore.identitySecret }}
{{- $args = concat $args (list "--identity" "/run/secrets/ledgerhold-identity/identity.txt") }}
{{- end }}
{{- /* A Job cannot be changed, so each upgrade makes a new one. The digest is for tools that render without revisions. */}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "ledgerhold.name" . }}-restore-{{ .Release.Revision }}-{{ toJson .Values | sha256sum | trunc 6 }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
    app.kubernetes.io/component: restore
spec:
  {{- /* A person reads why a restore failed before it runs again. */}}
  backoffLimit: 0
  template:
    {{- include "ledgerhold.pod" (dict "root" . "component" "restore" "args" $args "identitySecret" .Values.restore.identitySecret) | nindent 4 }}
{{- end }}
