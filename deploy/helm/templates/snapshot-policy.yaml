{{- /* RBAC cannot limit a ClusterRole to some objects of a kind. Admission policies exist since Kubernetes 1.30. */}}
{{- if and (.Values.rbac).snapshots (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
{{- $name := include "ledgerhold.name" . }}
{{- $policy := printf "%s.%s" .Release.Namespace $name }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ quote $policy }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [snapshot.storage.k8s.io]
        apiVersions: ['*']
        resources: [volumesnapshotcontents]
        operations: [CREATE, UPDATE, DELETE]
  matchConditions:
    - name: own-service-account
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ $name }}'
  variables:
    - name: snapshot
      expression: "(request.operation == 'CREATE' ? object : oldObject).spec.volumeSnapshotRef"
  validations:
    # The authorizer also covers a namespace for which an administrator has added a Role.
    - expression: >-
        variables.snapshot.name.startsWith('ledgerhold-') &&
        authorizer.group('snapshot.storage.k8s.io').resource('volumesnapshots')
          .namespace(variables.snapshot.namespace).check('delete').allowed()
      message: this account may only change the contents of Ledgerhold's snapshots, in namespaces where it may delete snapshots
      reason: Forbidden
    - expression: >-
        request.operation != 'UPDATE' ||
        object.spec.driver == oldObject.spec.driver &&
        object.spec.?source == oldObject.spec.?source &&
        object.spec.volumeSnapshotRef == variables.snapshot
      message: this account may change a content's deletionPolicy, but not its snapshot
      reason: Forbidden
    - expression: request.operation != 'CREATE' || object.spec.deletionPolicy == 'Retain'
      message: this account may only create contents with the deletionPolicy Retain
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ quote $policy }}
  labels:
    {{- include "ledgerhold.labels" . | nindent 4 }}
spec:
  policyName: {{ quote $policy }}
  validationActions: [Deny]
{{- end }}
