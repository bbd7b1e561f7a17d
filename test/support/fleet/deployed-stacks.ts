import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { CloudAssembly } from 'aws-cdk-lib/cx-api';

export interface DeployedResource {
  readonly id: string;
  readonly type: string;
  /** What `Ref` gives for it. */
  readonly ref: string;
  readonly properties: Readonly<Record<string, unknown>>;
}

export interface DeployedStack {
  readonly name: string;
  readonly parentName: string | undefined;
  readonly templateBytes: number;
  readonly template: Readonly<Record<string, object | undefined>>;
  readonly resources: readonly DeployedResource[];
  readonly outputs: Readonly<Record<string, { readonly Value: string; readonly Export?: { readonly Name: string } }>>;
}

type Artifact = Pick<CloudAssembly['stacks'][number], 'stackName' | 'template' | 'templateFullPath' | 'environment'> & {
  /** Set for a nested stack. */
  readonly parent?: Artifact;
  readonly parameters?: Readonly<Record<string, unknown>>;
};
type Written = {
  readonly Type: string;
  readonly Properties?: Readonly<Record<string, unknown>>;
  readonly Metadata?: Readonly<Record<string, string>>;
};

/** The stacks with each intrinsic function replaced by a value as long as the one that AWS would generate. */
export function resolveStacks(assembly: CloudAssembly): DeployedStack[] {
  const stacks = assembly.stacks.flatMap((stack): Artifact[] => [stack, ...listNested(assembly.directory, stack)]);
  const exports = new Map<string, () => unknown>();
  for (const stack of stacks)
    for (const { Export, Value } of Object.values<DeployedStack['outputs'][string]>(stack.template.Outputs ?? {}))
      if (Export !== undefined) exports.set(Export.Name, () => resolve(stack, Value));

  function resolve(stack: Artifact, value: unknown): unknown {
    if (Array.isArray(value)) return value.map((each) => resolve(stack, each));
    if (typeof value !== 'object' || value === null) return value;

    const entries = Object.entries(value).map(([key, each]) => [key, resolve(stack, each)] as const);
    const [name = '', argument] = entries[0] ?? [];
    if (name !== 'Ref' && !name.startsWith('Fn::')) return Object.fromEntries(entries);

    return evaluate(stack, name, argument);
  }

  function evaluate(stack: Artifact, name: string, argument: unknown): unknown {
    const { 0: first, 1: second, StackName, OutputName } = Object(argument);
    const parameter = name === 'Ref' && stack.parameters?.[String(argument)];
    if (parameter && stack.parent) return resolve(stack.parent, parameter);
    if (name === 'Ref') return generateValue(stack, String(argument));
    if (name === 'Fn::GetAtt') return generateValue(stack, first, second);
    if (name === 'Fn::Join') return second.join(first);
    if (name === 'Fn::Split') return second.split(first);
    if (name === 'Fn::Select') return second[first];
    if (name === 'Fn::Cidr') return Array.from({ length: second }, () => first);
    if (name === 'Fn::GetAZs') return ['a', 'b', 'c'].map((zone) => `${stack.environment.region}${zone}`);
    if (name === 'Fn::Sub' && typeof argument === 'string') return argument;
    if (name === 'Fn::ImportValue' && exports.has(String(argument))) return exports.get(String(argument))?.();

    const producer = stacks.find(({ stackName }) => stackName === StackName);
    if (producer === undefined) throw new Error(`cannot resolve ${name} of ${JSON.stringify(argument)}`);
    return resolve(producer, producer.template.Outputs[OutputName].Value);
  }

  return stacks.map((stack) => ({
    name: stack.stackName,
    parentName: stack.parent?.stackName,
    templateBytes: statSync(stack.templateFullPath).size,
    template: stack.template,
    outputs: resolve(stack, stack.template.Outputs ?? {}) as DeployedStack['outputs'],
    resources: Object.entries<Written>(stack.template.Resources).map(([id, { Type, Properties = {} }]) => ({
      id,
      type: Type,
      ref: generateValue(stack, id),
      properties: resolve(stack, Properties) as DeployedResource['properties'],
    })),
  }));
}

/** It needs the asset metadata that the `cdk` command asks for. */
function listNested(directory: string, parent: Artifact): Artifact[] {
  return Object.entries<Written>(parent.template.Resources).flatMap(([id, { Type, Properties, Metadata }]) => {
    if (Type !== 'AWS::CloudFormation::Stack') return [];

    const templateFullPath = join(directory, String(Metadata?.['aws:asset:path']));
    return {
      stackName: `${parent.stackName}-${id}`.slice(0, 128),
      template: JSON.parse(readFileSync(templateFullPath, 'utf8')),
      templateFullPath,
      environment: parent.environment,
      parent,
      parameters: Object(Properties?.['Parameters']),
    };
  });
}

function generateValue({ stackName, template, environment }: Artifact, id: string, attribute?: string): string {
  const { account, region } = environment;
  const random = createHash('sha256').update(`${stackName}/${id}`).digest('hex');
  const uuid = random.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
  const toArn = (service: string, resource: string) => `arn:aws:${service}:${region}:${account}:${resource}`;
  const toName = (most: number) => `${`${stackName}-${id}`.slice(0, most - 13)}-${random.slice(0, 12)}`;
  const isArn = attribute?.endsWith('Arn') === true;
  const { Type = id, Properties = {} } = template.Resources[id] ?? {};

  const database = toName(63).toLowerCase().padEnd(63, 'x');
  const secret = toArn('secretsmanager', `secret:${Properties.Name ?? toName(64)}-AbCdEf`);

  const values: Record<string, string> = {
    'AWS::Partition': 'aws',
    'AWS::Region': region,
    'AWS::AccountId': account,
    'AWS::URLSuffix': 'amazonaws.com',
    'AWS::StackId': toArn('cloudformation', `stack/${stackName}/${uuid}`),
    'AWS::EC2::VPC': `vpc-${random.slice(0, 17)}`,
    'AWS::EC2::Subnet': `subnet-${random.slice(0, 17)}`,
    'AWS::EC2::SecurityGroup': `sg-${random.slice(0, 17)}`,
    'AWS::KMS::Key': isArn ? toArn('kms', `key/${uuid}`) : uuid,
    'AWS::S3::Bucket': `${isArn ? 'arn:aws:s3:::' : ''}${toName(63).toLowerCase()}`,
    'AWS::RDS::DBInstance': database,
    'AWS::RDS::DBCluster': database,
    'AWS::SecretsManager::Secret': secret,
    'AWS::SecretsManager::SecretTargetAttachment': secret,
    'AWS::IAM::Role': `${isArn ? `arn:aws:iam::${account}:role/` : ''}${toName(64)}`,
    'AWS::Lambda::Function': `${isArn ? toArn('lambda', 'function:') : ''}${Properties.FunctionName ?? toName(64)}`,
    'AWS::Logs::LogGroup': isArn ? toArn('logs', `log-group:${toName(512)}:*`) : toName(512),
    'AWS::StepFunctions::StateMachine': toArn('states', `stateMachine:${Properties.StateMachineName ?? toName(80)}`),
  };
  return values[Type] ?? toArn('service', toName(255));
}
