import { groupWorkloads, STATEFUL_SET_PREFIX, type WorkloadKind, type WorkloadScope } from './workloads.ts';

/*
 * The start block is an admission policy. While the Namespace has the annotation of a Deployment, the API server refuses
 * to create its pods, and to scale it up. Writes to the Deployment stay allowed, so a GitOps controller sees no failure.
 * The switch is not a policy parameter: after the policy is recreated, a parameter can stay stale (kubernetes#130887).
 */

const BLOCK_PREFIX = 'block.ledgerhold/';
const REPLICAS_PREFIX = 'replicas.ledgerhold/';

/** A key has only one slash, and no object has an underscore in its name. */
const toKeyName = (workload: string): string => workload.replace('/', '_');

/** The annotation that blocks a Deployment. Its value is the number of replicas before the stop. */
export const getBlockKey = (deployment: string): string => `${BLOCK_PREFIX}${toKeyName(deployment)}`;

/** Keeps a number of replicas other than 1 between the end of the block and the scaling. */
export const getReplicasKey = (deployment: string): string => `${REPLICAS_PREFIX}${toKeyName(deployment)}`;

/** The limit for the part of an annotation's key after the slash. */
export const MAX_BLOCKED_NAME_LENGTH = 63;

/** Not kubectl's own name, because Flux removes the fields that kubectl has set. */
export const FIELD_MANAGER = 'ledgerhold';

/** The policy refuses every request of this field manager, which proves that it is in force. */
export const CHECK_MANAGER = 'ledgerhold-check';

/** The API server passes on no code of a policy, so these texts identify its refusals. Installed policies have them. */
export const POLICY_MESSAGES = { installed: 'the block is installed', blocked: 'blocked by a Ledgerhold recovery' };

/** The Kubernetes group of the access entry of a node's function. */
export const getRecoveryGroup = (network: string, node: string): string => `ledgerhold-recovery:${network}:${node}`;

/** Who stops and starts the node. */
export type BlockSubject =
  | { readonly kind: 'Group'; readonly name: string }
  | { readonly kind: 'ServiceAccount'; readonly namespace: string; readonly name: string };

export interface BlockedNode extends WorkloadScope {
  readonly network: string;
  readonly node: string;
}

const ADMISSION = 'admissionregistration.k8s.io/v1';
const RBAC = 'rbac.authorization.k8s.io';

/** JSON's strings and lists are also those of CEL. */
const toCel = (value: string | readonly string[]): string => JSON.stringify(value);

/** The objects that the operator installs once. Without a subject, they grant nothing. */
export function buildBlockManifest(node: BlockedNode, subject: BlockSubject | undefined): object[] {
  const block = buildBlockPolicy(node);
  // The limit comes before the permission that it limits.
  return subject === undefined ? block : [...block, ...buildLimitPolicy(node, subject), ...buildRole(node, subject)];
}

interface PolicySpec {
  readonly matchConstraints: { readonly namespaceSelector?: object; readonly resourceRules: readonly object[] };
  readonly [field: string]: unknown;
}

function bindPolicy(purpose: string, { namespace, network, node }: BlockedNode, spec: PolicySpec): object[] {
  const name = `ledgerhold-${purpose}.${namespace}.${network}.${node}`;
  // The API server would fill in these defaults, and kubectl and Argo CD would then see a difference for ever.
  const { namespaceSelector = {}, resourceRules } = spec.matchConstraints;
  const matchConstraints = {
    matchPolicy: 'Equivalent',
    namespaceSelector,
    objectSelector: {},
    resourceRules: resourceRules.map((rule) => ({ ...rule, scope: '*' })),
  };
  return [
    {
      apiVersion: ADMISSION,
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name },
      spec: { failurePolicy: 'Fail', ...spec, matchConstraints },
    },
    {
      apiVersion: ADMISSION,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name },
      spec: { policyName: name, validationActions: ['Deny'] },
    },
  ];
}

/** Whether `o`, an owner of a pod, belongs to the workload `name`. */
const IS_OWNER: Readonly<Record<WorkloadKind, string>> = {
  // A ReplicaSet has the name of its Deployment, and the hash that its pods have as a label.
  deployment:
    "o.kind == 'ReplicaSet' && o.name == name + '-' + object.metadata.?labels[?'pod-template-hash'].orValue('')",
  statefulset: "o.kind == 'StatefulSet' && o.name == name",
};

/** An expression for the workloads that a request concerns, by their names in the annotations. */
function selectConcerned({ kind, names }: ReturnType<typeof groupWorkloads>[number]): string {
  const ownsPod = `object.metadata.?ownerReferences.orValue([]).exists(o, ${IS_OWNER[kind]})`;
  const isScaled = `request.resource.resource == '${kind}s' && request.name == name`;
  const concerned = `${toCel(names)}.filter(name, variables.isPod ? ${ownsPod} : ${isScaled})`;
  return kind === 'deployment' ? concerned : `${concerned}.map(name, ${toCel(toKeyName(STATEFUL_SET_PREFIX))} + name)`;
}

function buildBlockPolicy(node: BlockedNode): object[] {
  const { namespace } = node;
  const groups = groupWorkloads(node.deployments);
  const lift = `${POLICY_MESSAGES.blocked}. To lift the block, run: kubectl annotate namespace ${namespace} ${BLOCK_PREFIX}`;

  return bindPolicy('block', node, {
    matchConstraints: {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      resourceRules: [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        {
          apiGroups: ['apps'],
          apiVersions: ['v1'],
          operations: ['UPDATE'],
          resources: groups.map(({ kind }) => `${kind}s/scale`),
        },
      ],
    },
    variables: [
      { name: 'isPod', expression: "request.kind.kind == 'Pod'" },
      { name: 'concerned', expression: groups.map(selectConcerned).join(' + ') },
      {
        name: 'blocked',
        expression: `variables.concerned.filter(name, has(namespaceObject.metadata.annotations) && (${toCel(BLOCK_PREFIX)} + name) in namespaceObject.metadata.annotations)`,
      },
    ],
    validations: [
      {
        expression: `size(variables.concerned) == 0 || request.?options.?fieldManager.orValue('') != ${toCel(CHECK_MANAGER)}`,
        message: POLICY_MESSAGES.installed,
      },
      {
        expression: 'size(variables.blocked) == 0 || (!variables.isPod && object.?spec.?replicas.orValue(0) == 0)',
        message: POLICY_MESSAGES.blocked,
        messageExpression: `${toCel(lift)} + variables.blocked[0] + '-'`,
      },
    ],
  });
}

/** RBAC cannot limit a patch to some annotations, and a Namespace's labels decide on its Pod Security. */
function buildLimitPolicy(node: BlockedNode, subject: BlockSubject): object[] {
  const isSubject =
    subject.kind === 'Group'
      ? `${toCel(subject.name)} in request.userInfo.groups`
      : `request.userInfo.username == ${toCel(`system:serviceaccount:${subject.namespace}:${subject.name}`)}`;
  const ownKeys = node.deployments.flatMap((name) => [getBlockKey(name), getReplicasKey(name)]);
  // One ServiceAccount can recover several nodes of a namespace, and the policy of each judges all its changes.
  const isOwnKey =
    subject.kind === 'Group'
      ? `key in ${toCel(ownKeys)}`
      : `${toCel([BLOCK_PREFIX, REPLICAS_PREFIX])}.exists(prefix, key.startsWith(prefix))`;
  const isUnchanged = (field: string): string => `object.metadata.?${field} == oldObject.metadata.?${field}`;
  const keepsAnnotations = `[object, oldObject].all(o, o.metadata.?annotations.orValue({}).all(key, ${isOwnKey} || ${isUnchanged('annotations[?key]')}))`;

  return bindPolicy('only-blocks', node, {
    matchConstraints: {
      resourceRules: [
        {
          apiGroups: [''],
          apiVersions: ['v1'],
          operations: ['UPDATE'],
          resources: ['namespaces'],
          resourceNames: [node.namespace],
        },
      ],
    },
    matchConditions: [{ name: 'is-recovery', expression: isSubject }],
    validations: [
      {
        expression: [...['labels', 'finalizers', 'ownerReferences'].map(isUnchanged), keepsAnnotations].join(' && '),
        message: 'a recovery may change only its blocks',
      },
    ],
  });
}

function buildRole({ namespace, deployments, network, node }: BlockedNode, subject: BlockSubject): object[] {
  const metadata = { name: getRecoveryGroup(network, node), namespace };
  const rules = [
    { apiGroups: [''], resources: ['pods'], verbs: ['list'] },
    ...groupWorkloads(deployments).flatMap(({ kind, names }) => [
      { apiGroups: ['apps'], resources: [`${kind}s`], resourceNames: names, verbs: ['get'] },
      { apiGroups: ['apps'], resources: [`${kind}s/scale`], resourceNames: names, verbs: ['get', 'patch'] },
    ]),
    { apiGroups: [''], resources: ['namespaces'], resourceNames: [namespace], verbs: ['get', 'patch'] },
  ];
  return [
    { apiVersion: `${RBAC}/v1`, kind: 'Role', metadata, rules },
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup: RBAC, kind: 'Role', name: metadata.name },
      subjects: [subject.kind === 'Group' ? { apiGroup: RBAC, ...subject } : subject],
    },
  ];
}
