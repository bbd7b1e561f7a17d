{{- if (.Values.rbac).snapshots }}
{{- $name := include "ledgerhold.name" . }}
{{- $snapshots := list "snapshot.storage.k8s.io" }}
{{- $inNamespace := list
  (dict "apiGroups" (list "") "resources" (list "persistentvolumeclaims") "verbs" (list "get"))
  (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list"))
  (dict "apiGroups" $snapshots "resources" (list "volumesnapshots") "verbs" (list "get" "list" "create" "delete")) }}
{{- $inCluster := list
  (dict "apiGroups" $snapshots "resources" (list "volumesnapshotcontents") "verbs" (list "get" "list" "patch" "delete"))
  (dict "apiGroups" $snapshots "resources" (list "volumesnapshotclasses") "verbs" (list "list")) }}
{{- $args := .Values.restore.args | default list }}
{{- if and .Values.rbac.restore (or (has "run" $args) (has "--replace-claims" $args)) }}
{{- $inNamespace = append $inNamespace (dict "apiGroups" (list "") "resources" (list "persistentvolumeclaims") "verbs" (list "create" "delete")) }}
{{- $inCluster = append $inCluster (dict "apiGroups" (list "") "resources" (list "persistentvolumes") "verbs" (list "get" "patch")) }}
{{- $inCluster = append $inCluster (dict "apiGroups" $snapshots "resources" (list "volumesnapshotcontents") "verbs" (list "create")) }}
{{- end }}
{{- range $kind, $rules := dict "Role" $inNamespace "ClusterRole" $inCluster }}
{{- /* Releases of one name in two namespaces must not share a ClusterRole. */}}
{{- $role := ternary $name (printf "%s:%s" $.Release.Namespace $name) (eq $kind "Role") }}
{{- range $object := list $kind (print $kind "Binding") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $object }}
metadata:
  name: {{ quote $role }}
  {{- if eq $kind "Role" }}
  namespace: {{ $.Release.Namespace | quote }}
  {{- end }}
  labels:
    {{- include "ledgerhold.labels" $ | nindent 4 }}
{{- if eq $object $kind }}
rules: {{- toYaml $rules | nindent 2 }}
{{- else }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ quote $role }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }} }
{{- end }}
{{- end }}
{{- end }}
{{- end }}
