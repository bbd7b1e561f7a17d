import type { DeployedResource, DeployedStack } from './deployed-stacks.ts';

/** How much of one of AWS's limits a stack or resource uses. */
export interface Usage {
  readonly subject: string;
  readonly what: string;
  readonly used: number;
  readonly limit: number;
}

type Measure = readonly [what: string, used: number, limit: number];

const KIB = 1024;
const countBytes = (value: unknown = ''): number =>
  Buffer.byteLength(typeof value === 'string' ? value : JSON.stringify(value));
const countItems = (value: unknown): number => Object.keys(value ?? {}).length;
const toList = (value: unknown): unknown[] => [value ?? []].flat();

/** The most bytes of a property, by resource type and path. */
const BYTE_LIMITS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'AWS::CloudFormation::Stack': { Parameters: 4 * KIB },
  'AWS::CloudWatch::Alarm': { AlarmName: 255, AlarmDescription: KIB },
  'AWS::CloudWatch::Dashboard': { DashboardName: 255, DashboardBody: 1_000_000 },
  'AWS::EC2::SecurityGroupIngress': { Description: 255 },
  'AWS::EC2::VPCEndpoint': { PolicyDocument: 20 * KIB },
  'AWS::ECS::TaskDefinition': { ContainerDefinitions: 64 * KIB },
  'AWS::Events::Rule': { EventPattern: 2 * KIB, Targets: 8 * KIB },
  'AWS::IAM::ManagedPolicy': { PolicyDocument: 6 * KIB },
  'AWS::IAM::Policy': { PolicyName: 128 },
  'AWS::IAM::Role': { RoleName: 64, AssumeRolePolicyDocument: 2 * KIB },
  'AWS::KMS::Key': { KeyPolicy: 32 * KIB },
  'AWS::Lambda::Function': { FunctionName: 64, 'Environment.Variables': 4 * KIB },
  'AWS::Logs::LogGroup': { LogGroupName: 512 },
  'AWS::Logs::MetricFilter': { FilterPattern: KIB },
  'AWS::S3::BucketPolicy': { PolicyDocument: 20 * KIB },
  'AWS::Scheduler::Schedule': { Name: 64, Description: 512, 'Target.Input': 256 * KIB },
  'AWS::SecretsManager::Secret': { Name: 256, Description: 2 * KIB },
  'AWS::SNS::TopicPolicy': { PolicyDocument: 30 * KIB },
  'AWS::SQS::QueuePolicy': { PolicyDocument: 8 * KIB },
  'AWS::StepFunctions::StateMachine': { StateMachineName: 80, DefinitionString: 1_000_000 },
};

/** The most items of a list. */
const ITEM_LIMITS: typeof BYTE_LIMITS = {
  'AWS::CloudWatch::Alarm': { AlarmActions: 5, OKActions: 5, Dimensions: 30, Metrics: 10 },
  'AWS::Events::Rule': { Targets: 5 },
  'AWS::Lambda::Function': { 'VpcConfig.SubnetIds': 16, 'VpcConfig.SecurityGroupIds': 5 },
  'AWS::S3::Bucket': { 'LifecycleConfiguration.Rules': 1000 },
};

/** Every limit that AWS does not raise, and the default quotas of a role, a security group and an account's roles. */
export function listUsages(stacks: readonly DeployedStack[]): Usage[] {
  const all = stacks.flatMap(({ resources }) => resources);
  const byType = Map.groupBy(all, ({ type }) => type);
  const listOfType = (type: string) => byType.get(type) ?? [];
  const toUsages = (subject: string, measures: readonly Measure[]): Usage[] =>
    measures.map(([what, used, limit]) => ({ subject, what, used, limit }));

  const exports = stacks.flatMap(({ outputs }) => Object.values(outputs)).filter(({ Export }) => Export);

  return [
    ...toUsages('the app', [
      ['roles', listOfType('AWS::IAM::Role').length, 1000],
      ['exports', exports.length, 5000],
    ]),
    ...stacks.flatMap((stack) => [
      ...toUsages(stack.name, [...measureStack(stack), measureNested(stack, stacks)]),
      ...stack.resources.flatMap((each) =>
        toUsages(`${stack.name}/${each.id}`, [...measureProperties(each), ...measureAttached(each, listOfType)]),
      ),
    ]),
  ];
}

function measureStack({ name, template, templateBytes, resources, outputs }: DeployedStack): Measure[] {
  const exported = Object.values(outputs).filter(({ Export }) => Export !== undefined);
  const findLongest = (texts: readonly unknown[]) => Math.max(0, ...texts.map((each) => countBytes(each)));
  return [
    ['stack name', name.length, 128],
    ['template bytes', templateBytes, 1_000_000],
    ['resources', resources.length, 500],
    ['parameters', countItems(template['Parameters']), 200],
    ['mappings', countItems(template['Mappings']), 200],
    ['outputs', countItems(outputs), 200],
    ['logical id', findLongest([...resources.map(({ id }) => id), ...Object.keys(outputs)]), 255],
    ['export name', findLongest(exported.map(({ Export }) => Export?.Name)), 255],
    ['export value', findLongest(exported.map(({ Value }) => Value)), KIB],
  ];
}

function measureNested({ name }: DeployedStack, stacks: readonly DeployedStack[]): Measure {
  const family = stacks.filter((each) => each.name === name || each.parentName === name);
  return ['resources with nested stacks', family.flatMap(({ resources }) => resources).length, 2500];
}

function measureProperties({ type, properties }: DeployedResource): Measure[] {
  const read = (path: string) => path.split('.').reduce<unknown>((at, key) => Object(at)[key], properties);
  const measure = (limits: typeof BYTE_LIMITS, count: (value: unknown) => number) =>
    Object.entries(limits[type] ?? {}).map(([path, limit]): Measure => [`${type} ${path}`, count(read(path)), limit]);
  const isCustom = type.startsWith('Custom::') || type === 'AWS::CloudFormation::CustomResource';
  return [
    // The limit of the response, which may repeat the properties.
    ['custom resource', isCustom ? countBytes(properties) : 0, 4 * KIB],
    ['tags', countItems(properties['Tags']), 50],
    ...measure(BYTE_LIMITS, countBytes),
    ...measure(ITEM_LIMITS, countItems),
    ...(type === 'AWS::CloudWatch::Dashboard' ? measureDashboard(String(properties['DashboardBody'])) : []),
  ];
}

function measureDashboard(body: string): Measure[] {
  const widgets: { properties: { metrics?: unknown[]; alarms?: unknown[] } }[] = JSON.parse(body).widgets;
  const metrics = widgets.map(({ properties }) => countItems(properties.metrics));
  return [
    ['widgets', widgets.length, 500],
    ['metrics of a widget', Math.max(...metrics), 500],
    ['metrics of a dashboard', metrics.reduce((sum, each) => sum + each, 0), 2500],
    ['alarms of a widget', Math.max(...widgets.map(({ properties }) => countItems(properties.alarms))), 100],
  ];
}

/** The limits toward which other resources count, in any stack. */
function measureAttached(
  { type, ref, properties }: DeployedResource,
  listOfType: (type: string) => readonly DeployedResource[],
): Measure[] {
  const listAttached = (attachedType: string, key: string, ownKey: string): unknown[] => [
    ...toList(properties[ownKey]),
    ...listOfType(attachedType)
      .map((each) => each.properties)
      .filter((each) => toList(each[key]).includes(ref)),
  ];
  if (type === 'AWS::EC2::SecurityGroup')
    return ['SecurityGroupIngress', 'SecurityGroupEgress'].map((rules) => [
      rules,
      listAttached(`AWS::EC2::${rules}`, 'GroupId', rules).length,
      60,
    ]);
  if (type !== 'AWS::IAM::Role') return [];

  const inline = listAttached('AWS::IAM::Policy', 'Roles', 'Policies');
  return [
    [
      'inline policies',
      inline.reduce<number>((sum, each) => sum + countBytes(Object(each).PolicyDocument), 0),
      10 * KIB,
    ],
    ['managed policies', listAttached('AWS::IAM::ManagedPolicy', 'Roles', 'ManagedPolicyArns').length, 10],
  ];
}
