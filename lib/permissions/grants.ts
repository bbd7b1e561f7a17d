import { Reference, Resource, Stack, Tokenization } from 'aws-cdk-lib';
import { type IRole, PolicyStatement, type Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import type { LogGroup } from 'aws-cdk-lib/aws-logs';
import type { Construct } from 'constructs';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import { acknowledgeWildcards } from './acknowledge-wildcards.ts';
import { listBucketKeyArns } from './bucket-encryption.ts';
import { watchOwnRoleLimits } from './policy-limits.ts';

/** One IAM permission. Actions have no wildcards; resource wildcards must not match what belongs to others. */
export interface Grant {
  /** Why the role needs it, in one sentence for reviewers. `spec/permissions.md` shows it. */
  readonly because: string;
  readonly actions: readonly string[];
  readonly resources: readonly string[];
  readonly conditions?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

const granted = new WeakMap<Role, Grant[]>();

/** Adds a permission to a role. All our roles get their permissions here, so that each has a documented reason. */
export function addRolePermission(role: Role, grant: Grant): void {
  const { because, actions, resources, conditions } = grant;
  if (resources.length === 0) return;
  role.addToPrincipalPolicy(
    new PolicyStatement({
      actions: [...actions],
      resources: [...resources],
      ...(conditions && { conditions: { ...conditions } }),
    }),
  );
  acknowledgeWildcards(role, resources, because);
  watchOwnRoleLimits(role);
  granted.set(role, [...getRecordedGrants(role), grant]);
}

export const getRecordedGrants = (role: Role): readonly Grant[] => granted.get(role) ?? [];

/** The reason for a policy statement that CDK adds to a role by itself. */
export interface Explanation {
  readonly because: string;
  /** The actions of the statement. */
  readonly actions: readonly string[];
}

const explained = new WeakMap<IRole, Explanation[]>();

/** Explains statements that CDK itself adds. Call it beside the construct that causes them. */
export function recordPermissionReasons(role: IRole, ...explanations: readonly Explanation[]): void {
  explained.set(role, [...getRecordedPermissionReasons(role), ...explanations]);
}

export const getRecordedPermissionReasons = (role: IRole): readonly Explanation[] => explained.get(role) ?? [];

export function formatArn(scope: Construct, service: string, resource: string): string {
  const { partition, region, account } = Stack.of(scope);
  return `arn:${partition}:${service}:${region}:${account}:${resource}`;
}

/** A database's or a secret's key may be in another account, whose key policy then decides. */
export function formatAnyKeyArn(scope: Construct): string {
  const { partition, region } = Stack.of(scope);
  return `arn:${partition}:kms:${region}:*:key/*`;
}

const isInResource = ({ node: { scope } }: Construct): boolean => scope !== undefined && Resource.isResource(scope);

/** Whether the app defines the resource with this ARN in a construct that knows its key. */
export function isDefinedInApp(arn: string): boolean {
  const token = Tokenization.reverse(arn, { failConcat: false });
  return token !== undefined && Reference.isReference(token) && isInResource(token.target);
}

export const listRdsArns = (scope: Construct, kinds: readonly string[], name: string): string[] =>
  kinds.map((kind) => formatArn(scope, 'rds', `${kind}:${name}`));

/** Builds a state machine's ARN from its fixed name, for use before it exists or from another stack. */
export const getStackMachineArn = (scope: Construct, name: string): string =>
  formatArn(scope, 'states', `stateMachine:${name}`);

/** The condition that a key is used only through this service, in the Region of `scope`. */
export const buildViaServiceCondition = (scope: Construct, service: string) => ({
  StringLike: { 'kms:ViaService': buildViaServicePattern(service, Stack.of(scope).region) },
});

export function allowKeyUseViaS3(role: Role, key: Key, actions: readonly string[], because: string): void {
  const conditions = buildViaServiceCondition(key, 's3');
  addRolePermission(role, { because, actions, resources: listBucketKeyArns(key), conditions });
}

export function allowReadingWithBucketKey(role: Role, key: Key): void {
  const because = 'S3 decrypts objects with the bucket’s key, with the rights of the caller.';
  allowKeyUseViaS3(role, key, ['kms:Decrypt'], because);
}

export function allowWritingWithBucketKey(role: Role, key: Key): void {
  const because = 'S3 encrypts and decrypts objects with the bucket’s key, with the rights of the caller.';
  allowKeyUseViaS3(role, key, ['kms:Decrypt', 'kms:GenerateDataKey'], because);
}

export function allowLogging(role: Role, { logGroupArn }: LogGroup): void {
  const actions = ['logs:CreateLogStream', 'logs:PutLogEvents'];
  addRolePermission(role, { because: 'It writes its log.', actions, resources: [logGroupArn] });
}

export function allowReadingSecrets(role: Role, resources: readonly string[], because: string): void {
  addRolePermission(role, { because, actions: ['secretsmanager:GetSecretValue'], resources });
}

export function allowInvoking(role: Role, resources: readonly string[], because: string): void {
  addRolePermission(role, { because, actions: ['lambda:InvokeFunction'], resources });
}

export function allowStartingExecutions(role: Role, resources: readonly string[], because: string): void {
  addRolePermission(role, { because, actions: ['states:StartExecution'], resources });
}
