import { type IGrantable, type IRole, Policy, PolicyStatement, Role } from 'aws-cdk-lib/aws-iam';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import type { MachineAccess } from '#config/aws/watched-machines.ts';
import { getMachineNamespace } from '#core/alarms/gauges.ts';
import { acknowledgeWildcards } from '../permissions/acknowledge-wildcards.ts';
import { listBucketKeyArns } from '../permissions/bucket-encryption.ts';
import { buildViaServiceCondition, formatArn } from '../permissions/grants.ts';
import type { Storage } from '../storage/storage.ts';
import { type GrantContext, grantOperator } from './grants.ts';
import type { Permission } from './restore-grants.ts';

export interface MachineGrant {
  readonly role: IRole;
  readonly nodes: readonly string[];
  /** Those that the nodes' props name. */
  readonly secrets: readonly ISecret[];
}

/**
 * What a machine adds to the vault. KMS cannot limit what it signs, so it may store no tombstone, hold,
 * restore or config. Retention distrusts its manifests, by `core/decision/rules/machine.ts`.
 */
const listOwnPatterns = (node: string): string[] => [
  ...['runs', 'pieces', 'manifests'].map((folder) => `sets/${node}/${folder}/*`),
  ...['leases', 'schedules', 'evidence', 'drills', 'lightning'].map((folder) => `${folder}/${node}/*`),
];

/** Lets each role run `serve` for its nodes. The policies are in the vault's stack, which refers to the roles anyway. */
export function grantMachines(storage: Storage, machines: readonly MachineGrant[], context: GrantContext): void {
  for (const { role, nodes, secrets } of machines) {
    const secretArns = secrets.map(({ secretArn }) => secretArn);
    const secretKeys = secrets.flatMap(({ encryptionKey }) => encryptionKey?.keyArn ?? []);
    grantMachine(storage, { role, nodes, secretArns, secretKeys }, context);
  }
}

/** The same for the roles that a config file names. They must exist before the deployment. */
export function grantNamedMachines(storage: Storage, machines: readonly MachineAccess[]): void {
  // Secrets Manager adds a hyphen and six characters to a name.
  const toArn = (id: string) =>
    id.startsWith('arn:') ? id : formatArn(storage, 'secretsmanager', `secret:${id}-??????`);

  for (const { role: name, nodes, secrets, secretKeys } of machines) {
    const role = Role.fromRoleName(storage, `Role-${name}`, name);
    const access = { role, nodes, secretArns: secrets.map(toArn), secretKeys };
    grantMachine(storage, access, { logins: new Set(), databases: [], used: [] });
  }
}

interface RoleAccess extends Pick<MachineGrant, 'role' | 'nodes'>, Pick<MachineAccess, 'secretKeys'> {
  readonly secretArns: readonly string[];
}

function grantMachine(storage: Storage, access: RoleAccess, context: GrantContext): void {
  const { role, nodes, secretArns, secretKeys } = access;
  const { network, bucket, bucketKey, envelopeKey, signingKey, lock } = storage;
  const policy = new Policy(storage, `Machine-${role.node.addr}`, { roles: [role] });
  grantOperator(policy, storage, 'read', { ...context, hasMachines: true });

  const objects = nodes.flatMap(listOwnPatterns).map((key) => bucket.arnForObjects(`${network}/${key}`));
  // The day more is for a clock that is ahead.
  const lockDays = Math.max(lock.recordDays, lock.artifactDays) + 1;
  const permissions: Permission[] = [
    [
      ['s3:PutObject', 's3:PutObjectRetention', 's3:AbortMultipartUpload'],
      objects,
      { NumericLessThanEqualsIfExists: { 's3:object-lock-remaining-retention-days': lockDays } },
    ],
    [['kms:GenerateDataKey'], listBucketKeyArns(bucketKey), buildViaServiceCondition(storage, 's3')],
    [['kms:GenerateDataKey'], [envelopeKey.keyArn]],
    [['kms:Sign'], [signingKey.keyArn]],
    [
      ['cloudwatch:PutMetricData'],
      ['*'],
      { StringEquals: { 'cloudwatch:namespace': nodes.map((node) => getMachineNamespace(network, node)) } },
    ],
    [['secretsmanager:GetSecretValue'], [...secretArns]],
    [['kms:Decrypt'], [...secretKeys], buildViaServiceCondition(storage, 'secretsmanager')],
  ];
  for (const [actions, resources, conditions] of permissions.filter(([, resources]) => resources.length > 0))
    policy.addStatements(new PolicyStatement({ actions, resources, ...(conditions && { conditions }) }));
  acknowledgeWildcards(policy, [...objects, '*'], 'A node’s backups are named at run time, and metrics have no ARN.');
}

/** A recovery ends with a backup, which for these nodes is taken by the role that restores. */
export function allowClosingBackups(grantee: IGrantable, storage: Storage): void {
  const identity: unknown = grantee.grantPrincipal;
  // `grantOperator` has made this policy if the role's own stack cannot refer to the vault.
  const own = storage.node.tryFindChild(`Grants-${Object(identity).node?.addr}`) as Policy | undefined;
  const statement = new PolicyStatement({ actions: ['kms:GenerateDataKey'], resources: [storage.envelopeKey.keyArn] });
  (own ?? grantee).grantPrincipal.addToPrincipalPolicy(statement);
}
