{{- if include "ledgerhold.mayScale" . }}
{{- $name := include "ledgerhold.name" . }}
{{- /* The rules by namespace, for exactly the objects that the config names. */}}
{{- $roles := dict }}
{{- range $node := include "ledgerhold.config" . | fromYaml | dig "nodes" list }}
{{- with ($node.deployment).kubernetes }}
{{- $rules := get $roles .namespace | default (list (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list"))) }}
{{- $deployments := list }}
{{- $statefulSets := .postgres | default list }}
{{- range .deployments }}
{{- if hasPrefix "statefulset/" . }}
{{- $statefulSets = append $statefulSets (trimPrefix "statefulset/" .) }}
{{- else }}
{{- $deployments = append $deployments . }}
{{- end }}
{{- end }}
{{- range $resource, $names := dict "deployments" $deployments "statefulsets" $statefulSets }}
{{- if $names }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" (list $resource) "resourceNames" $names "verbs" (list "get")) }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" (list (print $resource "/scale")) "resourceNames" $names "verbs" (list "get" "patch")) }}
{{- end }}
{{- end }}
{{- $_ := set $roles .namespace $rules }}
{{- end }}
{{- end }}
{{- if and .Values.rbac.scale (not $roles) }}
{{- fail "rbac.scale needs a node with deployment.kubernetes in the config" }}
{{- end }}
{{- $role := printf "%s:%s:scale" .Release.Namespace $name }}
{{- range $namespace, $rules := $roles }}
{{- range $kind := list "Role" "RoleBinding" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ quote $role }}
  namespace: {{ quote $namespace }}
  labels:
    {{- include "ledgerhold.labels" $ | nindent 4 }}
{{- if eq $kind "Role" }}
rules: {{- toYaml $rules | nindent 2 }}
{{- else }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }} }
{{- end }}
{{- end }}
{{- end }}
{{- end }}
