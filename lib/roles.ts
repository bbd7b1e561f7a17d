import { Annotations, AspectPriority, Aspects, CfnResource, Lazy, Stack } from 'aws-cdk-lib';
import { CfnRole, type Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { buildRoleArn } from '../src/core/role-path.ts';

/** The ARN of a role with a fixed name, which need not exist yet. */
export const formatRoleArn = (scope: Construct, account: string, name: string, path: string | undefined): string =>
  buildRoleArn(Stack.of(scope).partition, account, name, path);

export function applyRolePath(scope: Construct, path: string | undefined): void {
  if (path !== undefined) changeRoles(scope, (role) => role.addPropertyOverride('Path', path));
}

/** Fails the synthesis if an aspect of the app changes the ARN of a role that policies elsewhere name. */
export function requireFixedArn(role: Role, name: string, path = '/'): void {
  const validate = () => {
    // A role of `Role.customizeRoles` is in no template.
    const { RoleName = role.roleName, Path = '/' } = readRoleProperties(role) ?? { Path: path };
    const problem = `Policies of other accounts name ${role.node.path} as role${path}${name}, but the app gives it`;
    if (RoleName !== name) return [`${problem} another name. Leave the roles that are named ledgerhold-… as they are.`];
    if (Path === path) return [];
    const remedy = `Give that path as \`rolePath\`, or as \`aws.rolePath\` in a config file.`;
    return [`${problem} the path ${JSON.stringify(Path)}. ${remedy}`];
  };
  role.node.addValidation({ validate });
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
  changeRoles(stack, (role) => {
    role.permissionsBoundary ??= Lazy.uncachedString({ produce });
  });
  // Aspects that only read run when the others have set the boundary.
  const warn = (each: Construct) => {
    if (
      each !== model.node.defaultChild ||
      readRoleProperties(model)?.['PermissionsBoundary'] === undefined ||
      produce()
    )
      return;
    const text = `this stack cannot inherit the permissions boundary of ${model.stack.stackName}, whose name is not known at synthesis: apply one to \`secondVaultStack\`, and acknowledge this`;
    Annotations.of(stack).addWarningV2('ledgerhold:permissions-boundary', text);
  };
  Aspects.of(model).add({ visit: warn }, { priority: AspectPriority.READONLY });
}

function changeRoles(scope: Construct, change: (role: CfnRole) => void): void {
  const visit = (each: Construct) => each instanceof CfnRole && change(each);
  Aspects.of(scope).add({ visit }, { priority: AspectPriority.MUTATING });
}

/** As the template will have them. CDK has no public way to read a resource with its overrides. */
function readRoleProperties({ node: { defaultChild: role } }: Role): Readonly<Record<string, unknown>> | undefined {
  if (!CfnResource.isCfnResource(role)) return undefined;
  const { Resources } = role.stack.resolve((role as unknown as { _toCloudFormation(): object })._toCloudFormation());
  return Object.values<{ Properties: Record<string, unknown> }>(Resources)[0]?.Properties;
}
