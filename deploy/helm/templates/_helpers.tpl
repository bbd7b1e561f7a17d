{{/* Short enough for the suffix of the restore Job. */}}
{{- define "ledgerhold.name" -}}
{{- ternary .Release.Name (printf "%s-ledgerhold" .Release.Name) (contains "ledgerhold" .Release.Name) | trunc 42 | trimSuffix "-" -}}
{{- end -}}

{{- define "ledgerhold.selector" -}}
app.kubernetes.io/name: ledgerhold
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "ledgerhold.labels" -}}
{{ include "ledgerhold.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "ledgerhold.config" -}}
{{- $config := required "config is missing: add --set-file config=ledgerhold.yaml" .Values.config -}}
{{- if kindIs "string" $config }}{{ $config }}{{ else }}{{ toYaml $config }}{{ end -}}
{{- end -}}

{{/* The console's public address. Empty if the config has no console. */}}
{{- define "ledgerhold.consoleUrl" -}}
{{- include "ledgerhold.config" . | fromYaml | dig "console" "url" "" -}}
{{- end -}}

{{/* Not empty while the pod may stop and start the nodes. */}}
{{- define "ledgerhold.mayScale" -}}
{{- if or (.Values.rbac).scale (and (.Values.rbac).restore (has "run" (.Values.restore.args | default list))) }}true{{ end -}}
{{- end -}}

{{/* The pod of serve or of a restore. Takes root, component, args and, for a restore, identitySecret. */}}
{{- define "ledgerhold.pod" -}}
{{- $values := .root.Values -}}
{{- $name := include "ledgerhold.name" .root -}}
metadata:
  labels:
    {{- include "ledgerhold.labels" .root | nindent 4 }}
    app.kubernetes.io/component: {{ .component }}
    {{- with $values.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    {{- /* serve needs a restart for a new vault or secret. */}}
    checksum/config: {{ include "ledgerhold.config" .root | sha256sum | quote }}
    {{- with $values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  serviceAccountName: {{ $name }}
  automountServiceAccountToken: {{ or ($values.rbac).snapshots (ne (include "ledgerhold.mayScale" .root) "") }}
  enableServiceLinks: false
  restartPolicy: {{ ternary "Always" "Never" (eq .component "serve") }}
  terminationGracePeriodSeconds: 90
  securityContext: {{- toYaml $values.podSecurityContext | nindent 4 }}
  {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
  {{- with get $values $key }}
  {{ $key }}: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  containers:
    - name: ledgerhold
      image: "{{ required "image.repository is missing: build the Dockerfile, push it, and name it" $values.image.repository }}:{{ $values.image.tag | default .root.Chart.AppVersion }}"
      imagePullPolicy: {{ $values.image.pullPolicy }}
      args: {{ toJson .args }}
      env:
        {{- /* So that remedies say how to run a command, and where a setting is. */}}
        - { name: LEDGERHOLD_CHART, value: {{ printf "%s/%s" .root.Release.Namespace $name | quote }} }
        {{- with $values.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if eq .component "serve" }}
      ports:
        - { name: metrics, containerPort: {{ $values.port }} }
        {{- if include "ledgerhold.consoleUrl" .root }}
        - { name: console, containerPort: 7780 }
        {{- end }}
      readinessProbe:
        httpGet: { path: /healthz, port: metrics }
        timeoutSeconds: 10
      {{- /* Five minutes, because a restart aborts the running backups. */}}
      livenessProbe:
        httpGet: { path: /healthz, port: metrics }
        timeoutSeconds: 10
        periodSeconds: 30
        failureThreshold: 10
      {{- end }}
      securityContext:
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      resources: {{- toYaml $values.resources | nindent 8 }}
      volumeMounts:
        - { name: config, mountPath: /etc/ledgerhold, readOnly: true }
        - { name: data, mountPath: /var/lib/ledgerhold }
        - { name: tmp, mountPath: /tmp }
        {{- if $values.secrets }}
        - { name: secrets, mountPath: /run/secrets/ledgerhold, readOnly: true }
        {{- end }}
        {{- if .identitySecret }}
        - { name: identity, mountPath: /run/secrets/ledgerhold-identity, readOnly: true }
        {{- end }}
        {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - { name: config, configMap: { name: {{ $name }} } }
    - { name: data, persistentVolumeClaim: { claimName: {{ $values.persistence.existingClaim | default $name | quote }} } }
    - { name: tmp, emptyDir: {} }
    {{- /* 288 is 0440. With the default, 0644, the signing key would be refused. */}}
    {{- with $values.secrets }}
    - name: secrets
      projected:
        defaultMode: 288
        sources:
          {{- range . }}
          - secret: { name: {{ quote . }} }
          {{- end }}
    {{- end }}
    {{- with .identitySecret }}
    - { name: identity, secret: { secretName: {{ quote . }}, defaultMode: 288 } }
    {{- end }}
    {{- with $values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end -}}
