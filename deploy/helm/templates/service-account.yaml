apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "ledgerhold.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
