apiVersion: v1
kind: Service
metadata:
  name: {{ include "ledgerhold.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "ledgerhold.selector" . | nindent 4 }}
    app.kubernetes.io/component: serve
  ports:
    - { name: metrics, port: {{ .Values.port }}, targetPort: metrics }
    {{- if include "ledgerhold.consoleUrl" . }}
    - { name: console, port: 7780, targetPort: console }
    {{- end }}
