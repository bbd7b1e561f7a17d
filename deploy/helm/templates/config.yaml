apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ledgerhold.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
data:
  ledgerhold.yaml: {{ include "ledgerhold.config" . | toJson }}
