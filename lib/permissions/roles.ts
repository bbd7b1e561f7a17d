import { Annotations, AspectPriority, Aspects, CfnResource, Lazy, Stack } from 'aws-cdk-lib';
import { CfnRole, type Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { buildRoleArn } from '#core/aws/role-path.ts';
import { refuseAtSynthesis } from '../refusals.ts';

/** The ARN of a role with a fixed name, which need not exist yet. */
export const formatRoleArn = (scope: Construct, account: string, name: string, path: string | undefined): string =>
  buildRoleArn(Stack.of(scope).partition, account, name, path);

export function applyRolePath(scope: Construct, path: string | undefined): void {
  if (path !== undefined) changeRoles(scope, (role) => role.addPropertyOverride('Path', path));
}

/** Refuses an app whose aspects change the ARN of a role that policies elsewhere name. */
export function refuseChangedArn(role: Role, name: string, path = '/'): void {
  refuseAtSynthesis(role, 'ledgerhold:role-arn', () => {
    // A role of `Role.customizeRoles` is in no template.
    const { RoleName = role.roleName, Path = '/' } = readRoleProperties(role) ?? { Path: path };
    const problem = `Policies of other accounts name ${role.node.path} as role${path}${name}, but the app gives it`;
    if (RoleName !== name) return `${problem} another name. Leave the roles that are named ledgerhold-… as they are.`;
    if (Path === path) return undefined;
    const remedy = `Give that path as \`rolePath\`, or as \`aws.rolePath\` in a config file.`;
    return `${problem} the path ${JSON.stringify(Path)}. ${remedy}`;
  });
}

/** Validations run when all aspects have made their changes. */
export function warnAtSynthesis(scope: Construct, id: string, findWarning: () => string | undefined): void {
  const validate = (): string[] => {
    const text = findWarning();
    if (text !== undefined) Annotations.of(scope).addWarningV2(id, text);
    return [];
  };
  scope.node.addValidation({ validate });
}

/**
 * Gives the roles of `stack` the permissions boundary that `model` gets, by its name in their own account. A boundary
 * that the app gives to `stack` wins, and so does `PermissionsBoundary.of(stack).clear()`.
 */
export function inheritPermissionsBoundary(stack: Stack, model: Role): void {
  const produce = () => {
    const boundary = JSON.stringify(readRoleProperties(model)?.['PermissionsBoundary'] ?? '');
    const [, owner, name] = /(:aws)?:policy\/([^"]+)"(?:]]})?$/.exec(boundary) ?? [];
    return name && `arn:${stack.partition}:iam::${owner === undefined ? stack.account : 'aws'}:policy/${name}`;
  };
  const inherited = Lazy.uncachedString({ produce });
  changeRoles(stack, (role) => {
    role.permissionsBoundary ??= inherited;
  });
  warnAtSynthesis(stack, 'ledgerhold:permissions-boundary', () => {
    if (readRoleProperties(model)?.['PermissionsBoundary'] === undefined) return undefined;
    if (!stack.node.findAll().some((each) => each instanceof CfnRole && keepsBoundary(each, inherited)))
      return undefined;
    const boundary = `the permissions boundary of ${model.stack.stackName}`;
    return produce() === undefined
      ? `this stack cannot inherit ${boundary}, whose name is not known at synthesis: apply one to \`secondVaultStack\``
      : `this stack inherits ${boundary}, so the account ${stack.account} needs a policy of the same name. If it has none, add \`PermissionsBoundary.of(backup.secondVaultStack).clear()\``;
  });
}

/** Whether the app has left `boundary` in effect. An override can have the same value, so this tries another one. */
function keepsBoundary(role: CfnRole, boundary: string): boolean {
  if (role.permissionsBoundary !== boundary) return false;
  role.permissionsBoundary = 'marker';
  const isKept = readProperties(role)?.['PermissionsBoundary'] === 'marker';
  role.permissionsBoundary = boundary;
  return isKept;
}

function changeRoles(scope: Construct, change: (role: CfnRole) => void): void {
  const visit = (each: Construct) => each instanceof CfnRole && change(each);
  Aspects.of(scope).add({ visit }, { priority: AspectPriority.MUTATING });
}

const readRoleProperties = ({ node }: Role) => readProperties(node.defaultChild);

/** As the template will have them. CDK has no public way to read a resource with its overrides. */
export function readProperties(resource: unknown): Readonly<Record<string, unknown>> | undefined {
  if (!CfnResource.isCfnResource(resource)) return undefined;
  const { Resources } = resource.stack.resolve(
    (resource as unknown as { _toCloudFormation(): object })._toCloudFormation(),
  );
  return Object.values<{ Properties: Record<string, unknown> }>(Resources)[0]?.Properties;
}
