import { type App, CfnResource, Stack } from 'aws-cdk-lib';
import type { Template } from 'aws-cdk-lib/assertions';

/** JSON of any shape, as CDK's assertions type it. */
export type Properties = Readonly<ReturnType<Template['toJSON']>>;

/** A resource as CloudFormation would deploy it, with every reference filled in. */
export interface Resource {
  readonly type: string;
  /** The path of its construct. */
  readonly path: string;
  readonly account: string;
  readonly region: string;
  readonly name: string;
  readonly arn: string;
  readonly properties: Properties;
}

const ARNS: Readonly<Record<string, string>> = {
  'AWS::S3::Bucket': 's3:::NAME',
  'AWS::IAM::Role': 'iam::ACCOUNT:role/NAME',
  'AWS::KMS::Key': 'kms:REGION:ACCOUNT:key/NAME',
  'AWS::Lambda::Function': 'lambda:REGION:ACCOUNT:function:NAME',
  'AWS::StepFunctions::StateMachine': 'states:REGION:ACCOUNT:stateMachine:NAME',
  'AWS::SecretsManager::Secret': 'secretsmanager:REGION:ACCOUNT:secret:NAME-AbCdEf',
  'AWS::SNS::Topic': 'sns:REGION:ACCOUNT:NAME',
  'AWS::SQS::Queue': 'sqs:REGION:ACCOUNT:NAME',
  'AWS::Logs::LogGroup': 'logs:REGION:ACCOUNT:log-group:NAME:*',
  'AWS::ECS::Cluster': 'ecs:REGION:ACCOUNT:cluster/NAME',
  'AWS::ECS::TaskDefinition': 'ecs:REGION:ACCOUNT:task-definition/NAME:1',
};
const REF_IS_ARN = /StateMachine|Secret|TaskDefinition|Topic$/;

export const getStackId = ({ account, region, name }: Pick<Resource, 'account' | 'region' | 'name'>): string =>
  `arn:aws:cloudformation:${region}:${account}:stack/${name}/0-1-2-3-4`;

/** Lists the resources of an app whose stacks name their account and Region, and that is not synthesized. */
export function listResources(app: App): Resource[] {
  const all = app.node.findAll().filter((each) => CfnResource.isCfnResource(each));
  const named = all.map((resource, index) => {
    const stack = Stack.of(resource);
    const { account, region } = stack;
    const { Resources } = stack.resolve((resource as unknown as { _toCloudFormation(): object })._toCloudFormation());
    const [[id, { Type: type, Properties: properties = {} }]] = Object.entries(Resources) as [[string, Properties]];
    const { BucketName, FunctionName, RoleName, StateMachineName, Name } = properties;
    const name =
      [BucketName, FunctionName, RoleName, StateMachineName, Name].find((each) => typeof each === 'string') ??
      `id${index}`;
    const form = ARNS[type] ?? 'other:REGION:ACCOUNT:NAME';
    const arn = `arn:aws:${form.replace('REGION', region).replace('ACCOUNT', account).replace('NAME', name)}`;
    return { id, stack, type, path: resource.node.path, account, region, name, arn, properties };
  });
  return named.map(({ id: _, stack, ...resource }) => {
    const find = (id: string) => {
      const found = named.filter((each) => each.id === id);
      const target = found.find((each) => each.stack === stack) ?? found[0];
      if (target === undefined) throw new Error(`${resource.path} refers to ${id}, which is not in the app`);
      return target;
    };
    const pseudo: Properties = {
      'AWS::AccountId': resource.account,
      'AWS::Region': resource.region,
      'AWS::StackId': getStackId({ ...resource, name: stack.stackName }),
      'AWS::StackName': stack.stackName,
      'AWS::Partition': 'aws',
      'AWS::URLSuffix': 'amazonaws.com',
    };
    const fill = (value: Properties): unknown => {
      if (Array.isArray(value)) return value.map(fill);
      if (typeof value !== 'object' || value === null) return value;
      const { Ref: ref, 'Fn::GetAtt': attribute, 'Fn::Join': join, 'Fn::Select': select, 'Fn::Split': split } = value;
      if (ref !== undefined) return pseudo[ref] ?? find(ref)[REF_IS_ARN.test(find(ref).type) ? 'arn' : 'name'];
      if (attribute !== undefined) return find(attribute[0])[attribute[1].endsWith('Arn') ? 'arn' : 'name'];
      if (join !== undefined) return (fill(join[1]) as string[]).join(join[0]);
      if (split !== undefined) return String(fill(split[1])).split(split[0]);
      if (select !== undefined) return (fill(select[1]) as unknown[])[select[0]];
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, fill(each)]));
    };
    return { ...resource, properties: fill(resource.properties) as Properties };
  });
}
