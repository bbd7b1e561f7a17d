import { runSimulation } from '@cloud-copilot/iam-simulate';
import { type App, CfnResource, Stack } from 'aws-cdk-lib';
import { CfnBucketPolicy } from 'aws-cdk-lib/aws-s3';
import { listRolePermissions, shortenConstructPath } from '#scripts/role-permissions.ts';

export const ACCOUNT = '111111111111';
export const REGION = 'eu-central-1';

/** An AWS API call made by one role. */
export interface Call {
  readonly role: string;
  readonly action: string;
  /** In the ARNs of `createIamSimulator`, the last part is the path of the construct, with `-` for `/`: `arn:aws:s3:::Storage-Vault`. */
  readonly resource: string;
  /** Who owns the resource; default: the account of the stack. Another account's bucket is open to everybody. */
  readonly account?: string;
  readonly context?: Readonly<Record<string, string>>;
}

/** Resolves to whether the app's policies allow a call. Rejects if the simulation fails. */
export type Iam = (call: Call) => Promise<boolean>;

/**
 * Simulates an app's policies as if it were deployed to `ACCOUNT`, with resources named after their construct paths.
 */
export function createIamSimulator(app: App): Iam {
  const roles = listRolePermissions(app);
  // Cached by role, because resolving a policy is slow.
  const policies = new Map<string, unknown>();
  const buckets = listBucketPolicies(app);
  return async ({ role, action, resource, account = ACCOUNT, context = {} }) => {
    const found = roles.find(({ name }) => name === role);
    if (found === undefined)
      throw new Error(`no role is ${role}; there are ${roles.map(({ name }) => name).join(', ')}`);
    const policy =
      policies.get(role) ??
      buildPolicy(createTokenResolver(found.stack)(found.statements.map(({ statement }) => statement)));
    policies.set(role, policy);
    const isS3 = action.startsWith('s3:');
    const result = await runSimulation(
      {
        request: {
          principal: `arn:aws:iam::${ACCOUNT}:role/${role.replaceAll('/', '-')}`,
          action,
          resource: { resource, accountId: account },
          contextVariables: {
            'aws:SecureTransport': 'true',
            's3:TlsVersion': '1.3',
            ...(isS3 && { 's3:ResourceAccount': account }),
            ...context,
          },
        },
        identityPolicies: [{ name: role, policy }],
        serviceControlPolicies: [],
        resourceControlPolicies: [],
        ...(isS3 && {
          resourcePolicy: account === ACCOUNT ? buckets.find(({ arn }) => resource.startsWith(arn))?.policy : OPEN,
        }),
        // CDK's default key policy, which leaves the decision to the account's IAM policies.
        ...(action.startsWith('kms:') && { resourcePolicy: buildPolicy([ACCOUNT_KEY_STATEMENT]) }),
      },
      {},
    );
    if (result.resultType === 'error') throw new Error(`${action} on ${resource}: ${JSON.stringify(result.errors)}`);
    return result.overallResult === 'Allowed';
  };
}

const buildPolicy = (Statement: unknown) => ({ Version: '2012-10-17', Statement });

const ACCOUNT_KEY_STATEMENT = {
  Effect: 'Allow',
  Action: 'kms:*',
  Resource: '*',
  Principal: { AWS: `arn:aws:iam::${ACCOUNT}:root` },
};

const OPEN = buildPolicy([{ Effect: 'Allow', Principal: '*', Action: 's3:*', Resource: '*' }]);

const listBucketPolicies = (app: App) =>
  app.node
    .findAll()
    .filter((each) => each instanceof CfnBucketPolicy)
    .map((each) => {
      const read = createTokenResolver(Stack.of(each));
      return { arn: `arn:aws:s3:::${String(read(each.bucket))}`, policy: read(each.policyDocument) };
    });

/** For each resource type: how to build its ARN from its name, and whether `Ref` returns that ARN. */
const DEPLOYED: Readonly<Record<string, { readonly arn: (name: string) => string; readonly ref?: 'arn' }>> = {
  'AWS::S3::Bucket': { arn: (name) => `arn:aws:s3:::${name}` },
  'AWS::KMS::Key': { arn: (name) => `arn:aws:kms:${REGION}:${ACCOUNT}:key/${name}` },
  'AWS::Lambda::Function': { arn: (name) => `arn:aws:lambda:${REGION}:${ACCOUNT}:function:${name}` },
  'AWS::Logs::LogGroup': { arn: (name) => `arn:aws:logs:${REGION}:${ACCOUNT}:log-group:${name}:*` },
  'AWS::StepFunctions::StateMachine': {
    arn: (name) => `arn:aws:states:${REGION}:${ACCOUNT}:stateMachine:${name}`,
    ref: 'arn',
  },
  'AWS::SecretsManager::Secret': {
    arn: (name) => `arn:aws:secretsmanager:${REGION}:${ACCOUNT}:secret:${name}-AbCdEf`,
    ref: 'arn',
  },
  'AWS::SNS::Topic': { arn: (name) => `arn:aws:sns:${REGION}:${ACCOUNT}:${name}`, ref: 'arn' },
  'AWS::SQS::Queue': { arn: (name) => `arn:aws:sqs:${REGION}:${ACCOUNT}:${name}` },
  'AWS::ECS::TaskDefinition': {
    arn: (name) => `arn:aws:ecs:${REGION}:${ACCOUNT}:task-definition/${name}:1`,
    ref: 'arn',
  },
  'AWS::ECS::Cluster': { arn: (name) => `arn:aws:ecs:${REGION}:${ACCOUNT}:cluster/${name}` },
  'AWS::RDS::DBSubnetGroup': { arn: (name) => `arn:aws:rds:${REGION}:${ACCOUNT}:subgrp:${name}` },
  'AWS::IAM::Role': { arn: (name) => `arn:aws:iam::${ACCOUNT}:role/${name}` },
};

const PSEUDO: Readonly<Record<string, string>> = {
  'AWS::AccountId': ACCOUNT,
  'AWS::Region': REGION,
  'AWS::Partition': 'aws',
  'AWS::URLSuffix': 'amazonaws.com',
};

/** Resolves references as CloudFormation would. Throws for an unknown resource type. */
function createTokenResolver(stack: Stack): (value: unknown) => unknown {
  // A stack may refer to resources of another stack. Its own come last, and so take precedence.
  const found = [stack.node.root, stack].flatMap((scope) => scope.node.findAll());
  const resources = new Map(
    found
      .filter((each): each is CfnResource => CfnResource.isCfnResource(each))
      .map((each) => [String(stack.resolve(each.logicalId)), each]),
  );
  const resolveReference = (id: string, attribute: 'ref' | 'arn'): string => {
    const resource = resources.get(id);
    const form = DEPLOYED[resource?.cfnResourceType ?? ''];
    if (resource === undefined || form === undefined)
      throw new Error(`no form for ${id}: ${resource?.cfnResourceType}`);
    const name = shortenConstructPath(resource.node.path).replaceAll('/', '-');
    return attribute === 'arn' || form.ref === 'arn' ? form.arn(name) : name;
  };
  const fill = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(fill);
    if (typeof value !== 'object' || value === null) return value;
    if ('Ref' in value) return PSEUDO[String(value.Ref)] ?? resolveReference(String(value.Ref), 'ref');
    if ('Fn::GetAtt' in value) return resolveReference(String((value['Fn::GetAtt'] as string[])[0]), 'arn');
    if ('Fn::Join' in value) {
      const [separator, parts] = value['Fn::Join'] as [string, unknown[]];
      return parts.map(fill).join(separator);
    }
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, fill(each)]));
  };
  return (value) => fill(stack.resolve(value));
}
