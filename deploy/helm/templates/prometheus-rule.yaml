{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "ledgerhold.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- /* Only this release's serve, so that two releases neither alert twice nor hide each other's absence. */}}
  {{- $own := printf "namespace=%q, service=%q" .Release.Namespace (include "ledgerhold.name" .) }}
  {{- .Files.Get "monitoring/rules.yaml" | replace "network!=\"\"" $own | fromYaml | toYaml | nindent 2 }}
{{- end }}
