import { Annotations, FeatureFlags, Stage } from 'aws-cdk-lib';
import { CfnManagedPolicy, CfnPolicy, Role } from 'aws-cdk-lib/aws-iam';
import type { IConstruct } from 'constructs';
import { readProperties } from './roles.ts';

/** From "IAM and AWS STS quotas", without white space. An identity's inline policies count together. */
export const INLINE_LIMITS = { Roles: 10_240, Users: 2_048, Groups: 5_120 };
const MANAGED_LIMIT = 6_144;
/** IAM's default quota for a role. */
export const MAX_MANAGED_POLICIES = 10;
/** The most to which AWS raises that quota. */
const MAX_RAISED_POLICIES = 25;

const USE_OWN_ROLE =
  'Give the grant to a role of this app, and let people assume that role: see docs/organization.md#identity-center.';

const DIVIDE_NODES =
  'This is a role of Ledgerhold: divide the nodes between more stacks or networks, as in docs/fleet.md.';

/** The usual length of what CloudFormation puts in. */
const PSEUDO_PARAMETERS: Readonly<Record<string, number>> = {
  'AWS::Partition': 3,
  'AWS::Region': 12,
  'AWS::AccountId': 12,
  'AWS::URLSuffix': 13,
  'AWS::StackId': 100,
};
const NAME_CHARACTERS = 50;
const ARN_CHARACTERS = 90;

/** Replaces each intrinsic function of a resolved value by text of its usual length. */
function fillIntrinsics(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(fillIntrinsics);
  if (typeof value !== 'object' || value === null) return value;
  const entries: [string, unknown][] = Object.entries(value);
  const [key = '', argument] = entries[0] ?? [];
  if (key === 'Ref') return 'x'.repeat(PSEUDO_PARAMETERS[String(argument)] ?? NAME_CHARACTERS);
  if (key === 'Fn::Join') {
    const [separator, parts] = argument as [string, unknown];
    return [parts].flat().map(fillJoinedPart).join(separator);
  }
  if (key.startsWith('Fn::')) return 'x'.repeat(ARN_CHARACTERS);
  return Object.fromEntries(entries.map(([name, each]) => [name, fillIntrinsics(each)]));
}

/** Inside an ARN, a value from another stack is a name. */
function fillJoinedPart(part: unknown, index: number): unknown {
  const isImported = ['Fn::ImportValue', 'Fn::GetStackOutput'].some((name) => name in Object(part));
  return isImported && index > 0 ? 'x'.repeat(NAME_CHARACTERS) : fillIntrinsics(part);
}

/** The size of a resolved policy, or of a part of one, once it is deployed. */
export const estimatePolicyCharacters = (policy: unknown): number =>
  JSON.stringify(fillIntrinsics(policy ?? '')).length;

/**
 * Says at synthesis if `granted` managed policies, and those into which CDK moves what overflows a role's inline policy,
 * exceed the quota. `isFleet`: the grant has a compact layout, because the exact one is too large.
 */
export function watchPolicyCount(scope: IConstruct, identity: IConstruct, granted: number, isFleet = false): void {
  const validate = (): [] => {
    const children = identity instanceof Role ? identity.node.children : [];
    const count = granted + children.filter(({ node }) => node.id.startsWith('OverflowPolicy')).length;
    if (count <= MAX_MANAGED_POLICIES) return [];

    const raise = count <= MAX_RAISED_POLICIES ? `raise IAM's quota of ${MAX_MANAGED_POLICIES} for a role, or ` : '';
    const isGrantTooLarge = granted > MAX_MANAGED_POLICIES;
    const flags = isGrantTooLarge ? '' : suggestFeatureFlags(identity);
    const text = `${identity.node.path} needs ${count} managed policies to restore: ${raise}split the network${flags}`;

    // An app that released versions pass with `--strict` gets only a note.
    const add = isGrantTooLarge || isFleet ? 'addWarningV2' : 'addInfoV2';
    Annotations.of(scope)[add]('ledgerhold:policy-quota', text);
    return [];
  };
  scope.node.addValidation({ validate });
}

/** With these, more statements fit into an inline policy. `cdk init` sets them. */
const COMPACT_POLICY_FLAGS = ['@aws-cdk/aws-iam:minimizePolicies', '@aws-cdk/core:enablePartitionLiterals'];

function suggestFeatureFlags(scope: IConstruct): string {
  const unset = COMPACT_POLICY_FLAGS.filter((flag) => !FeatureFlags.of(scope).isEnabled(flag));
  return unset.length === 0 ? '' : `. It may be enough to enable ${unset.join(' and ')} in cdk.json`;
}

const watched = new WeakMap<IConstruct, Set<IConstruct>>();

/**
 * Warns at synthesis if IAM would refuse a policy under `scope`, so that the deployment would roll back. Never an error,
 * because a size is an estimate.
 */
export function watchPolicyLimits(scope: IConstruct): void {
  const stage = Stage.of(scope) ?? scope.node.root;
  const scopes = watched.get(stage) ?? new Set<IConstruct>();
  if (scopes.size === 0) stage.node.addValidation({ validate: () => warnOfRefusedPolicies(stage, scopes) });
  watched.set(stage, scopes.add(scope));
}

const ownRoles = new WeakSet<IConstruct>();

/** The same for a role that Ledgerhold creates, whose policies the user cannot change. */
export function watchOwnRoleLimits(role: IConstruct): void {
  ownRoles.add(role);
  watchPolicyLimits(role);
}

const getRemedy = ({ node }: IConstruct): string =>
  node.scopes.some((each) => ownRoles.has(each)) ? DIVIDE_NODES : USE_OWN_ROLE;

interface Attachment {
  readonly policy: CfnPolicy;
  readonly kind: keyof typeof INLINE_LIMITS;
  readonly characters: number;
}

function warnOfRefusedPolicies(stage: IConstruct, scopes: ReadonlySet<IConstruct>): [] {
  const isOurs = (policy: IConstruct) => policy.node.scopes.some((each) => scopes.has(each));
  const warn = (policy: IConstruct, id: string, text: string) =>
    isOurs(policy) && Annotations.of(policy).addWarningV2(`ledgerhold:${id}`, `${text}. ${getRemedy(policy)}`);
  const byIdentity = new Map<string, Attachment[]>();
  for (const policy of stage.node.findAll()) {
    if (!(policy instanceof CfnPolicy || policy instanceof CfnManagedPolicy)) continue;
    const properties = readProperties(policy) ?? {};
    const characters = estimatePolicyCharacters(properties['PolicyDocument']);
    if (JSON.stringify(properties['Roles'] ?? []).includes('AWSReservedSSO_'))
      warn(
        policy,
        'identity-center',
        'IAM refuses any policy on a role of Identity Center, so the deployment will fail',
      );
    if (policy instanceof CfnManagedPolicy) {
      if (characters > MANAGED_LIMIT)
        warn(
          policy,
          'policy-size',
          `this managed policy has about ${characters} characters, and IAM allows ${MANAGED_LIMIT}`,
        );
      continue;
    }
    for (const kind of ['Roles', 'Users', 'Groups'] as const)
      for (const identity of [properties[kind] ?? []].flat()) {
        const key = JSON.stringify([policy.stack.node.path, kind, identity]);
        byIdentity.set(key, [...(byIdentity.get(key) ?? []), { policy, kind, characters }]);
      }
  }
  for (const attachments of byIdentity.values()) {
    const sum = attachments.reduce((all, { characters }) => all + characters, 0);
    for (const { policy, kind } of attachments.filter((each) => sum > INLINE_LIMITS[each.kind])) {
      const size = `have about ${sum} characters together, and IAM allows ${INLINE_LIMITS[kind]} for ${kind.toLowerCase()}`;
      warn(policy, 'policy-size', `this inline policy and the others of its identity ${size}`);
    }
  }
  return [];
}
