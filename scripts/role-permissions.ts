import { type App, CfnElement, Stack } from 'aws-cdk-lib';
import { CfnManagedPolicy, CfnPolicy, CfnRole, PolicyStatement, Role } from 'aws-cdk-lib/aws-iam';
import type { IConstruct } from 'constructs';
import { type Grant, getRecordedGrants, getRecordedPermissionReasons } from '#lib/permissions/grants.ts';

/** An IAM policy statement from a template. Values known only at deploy time are intrinsic functions. */
export interface Statement {
  readonly Effect: string;
  readonly Action: string | readonly string[];
  readonly Resource: unknown;
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

export interface RolePermissions {
  /** The construct path of the role's owner. */
  readonly name: string;
  readonly stack: Stack;
  /** The role's policy statements. `because` is the documented reason, or undefined if there is none. */
  readonly statements: readonly { readonly statement: Statement; readonly because: string | undefined }[];
  /** Managed and inline policies set directly on the role, which are not analyzed. Expected to be empty. */
  readonly foreign: readonly unknown[];
}

/** Lists every IAM role of a CDK app with the statements of its policies. */
export function listRolePermissions(app: App): RolePermissions[] {
  const all = app.node.findAll();
  const policies = all.filter((each) => each instanceof CfnPolicy || each instanceof CfnManagedPolicy);
  return all
    .filter((each): each is CfnRole => each instanceof CfnRole)
    .map((resource) => {
      const stack = Stack.of(resource);
      const role = resource.node.scope as IConstruct;
      const own = policies.filter((policy) => isAttachedToRole(policy, stack.resolve(resource.ref)));
      const statements = own.flatMap(
        (policy): Statement[] => Stack.of(policy).resolve(policy.policyDocument).Statement,
      );
      return {
        name: shortenConstructPath(role.node.path),
        stack,
        statements: statements.map((statement) => ({
          statement,
          because: findStatementReason(role, statement, stack),
        })),
        foreign: [resource.managedPolicyArns, resource.policies].flatMap((each) => stack.resolve(each) ?? []),
      };
    });
}

const isAttachedToRole = (policy: CfnPolicy | CfnManagedPolicy, role: unknown): boolean =>
  JSON.stringify(Stack.of(policy).resolve(policy.roles ?? [])).includes(JSON.stringify(role));

/** Strips the stack name, `LedgerBackup/` and a trailing `/Resource` or `/Role` from a construct path. */
export const shortenConstructPath = (path: string): string =>
  path.replace(/^[^/]+\/(LedgerBackup\/)?/, '').replace(/\/(Resource|Role)$/, '');

const OPERATOR_REASON = 'Part of `grantRestore`: it runs the same recovery as `restore run`.';

function findStatementReason(role: IConstruct, statement: Statement, stack: Stack): string | undefined {
  if (!(role instanceof Role)) return undefined;
  const given = getRecordedGrants(role).find((grant) => isSameJson(stack.resolve(toStatementJson(grant)), statement));
  const explained = getRecordedPermissionReasons(role).find(({ actions }) =>
    isSameJson([...actions].sort(), [statement.Action].flat().sort()),
  );
  const isOperator = shortenConstructPath(role.node.path) === 'Recovery/Loop';
  return given?.because ?? explained?.because ?? (isOperator ? OPERATOR_REASON : undefined);
}

const toStatementJson = ({ actions, resources, conditions }: Grant) =>
  new PolicyStatement({
    actions: [...actions],
    resources: [...resources],
    ...(conditions && { conditions: { ...conditions } }),
  }).toStatementJson();

const isSameJson = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Maps each CloudFormation logical id to its shortened construct path. */
export function mapPathsByLogicalId(stack: Stack): ReadonlyMap<string, string> {
  const elements = stack.node.findAll().filter((each): each is CfnElement => CfnElement.isCfnElement(each));
  return new Map(elements.map((each) => [String(stack.resolve(each.logicalId)), shortenConstructPath(each.node.path)]));
}
