{{- if (.Values.ingress).enabled }}
{{- $url := include "ledgerhold.consoleUrl" . | required "ingress needs `console` in the config: see docs/console.md" | urlParse }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "ledgerhold.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
  {{- with .Values.ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - { hosts: [{{ quote $url.hostname }}], secretName: {{ quote . }} }
  {{- end }}
  rules:
    - host: {{ quote $url.hostname }}
      http:
        paths:
          - path: {{ $url.path | trimSuffix "/" | default "/" | quote }}
            pathType: Prefix
            backend:
              service: { name: {{ include "ledgerhold.name" . }}, port: { name: console } }
{{- end }}
