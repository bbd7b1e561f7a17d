import type { Need } from './policies.ts';
import type { Properties, Resource } from './resources.ts';

type Call = Omit<Need, 'role'>;

export const getRoleName = (arn: string): string => arn.slice(arn.lastIndexOf('/') + 1);

const makeCallsAs = (roleArn: string, calls: readonly Call[]): Need[] =>
  calls.map((call) => ({ role: getRoleName(roleArn), ...call }));

/** The calls that AWS makes with the app's roles. They have no code of ours, so they are read from the definitions. */
export const listServiceNeeds = (resources: readonly Resource[]): Need[] =>
  resources.flatMap((resource) => {
    const { type, properties } = resource;
    switch (type) {
      case 'AWS::Scheduler::Schedule':
        return listTargetNeeds(properties['Target']);
      case 'AWS::Events::Rule':
        return properties['Targets']
          .filter((each: Properties) => each['RoleArn'] !== undefined)
          .flatMap(listTargetNeeds);
      case 'AWS::StepFunctions::StateMachine':
        return makeCallsAs(
          properties['RoleArn'],
          listWorkflowCalls(JSON.parse(properties['DefinitionString']), resources),
        );
      case 'AWS::ECS::TaskDefinition':
        return makeCallsAs(properties['ExecutionRoleArn'], listTaskStartCalls(resource, resources));
      default:
        return [];
    }
  });

function listTargetNeeds({ Arn: resource, RoleArn, DeadLetterConfig }: Properties): Need[] {
  const action = resource.includes(':stateMachine:') ? 'states:StartExecution' : 'lambda:InvokeFunction';
  const calls: Call[] = [{ action, resource }];
  if (DeadLetterConfig !== undefined) calls.push({ action: 'sqs:SendMessage', resource: DeadLetterConfig.Arn });
  return makeCallsAs(RoleArn, calls);
}

function listWorkflowCalls({ States }: Properties, resources: readonly Resource[]): Call[] {
  return Object.values<Properties>(States).flatMap((state) => {
    const { Type, ItemProcessor = [], Branches = [] } = state;
    if (Type === 'Task') return listStateCalls(state, resources);
    return [ItemProcessor, Branches].flat().flatMap((inner) => listWorkflowCalls(inner, resources));
  });
}

function listStateCalls({ Resource: resource, Parameters }: Properties, resources: readonly Resource[]): Call[] {
  if (resource.includes(':function:')) return [{ action: 'lambda:InvokeFunction', resource }];
  if (resource.endsWith(':sns:publish')) return [{ action: 'sns:Publish', resource: Parameters.TopicArn }];
  if (!resource.endsWith(':ecs:runTask.sync')) throw new Error(`the permissions that ${resource} needs are not known`);

  const { Cluster: cluster, TaskDefinition: definition } = Parameters;
  const context = { 'ecs:cluster': cluster };
  const task = `${cluster.replace(':cluster/', ':task/')}/1`;
  return [
    { action: 'ecs:RunTask', resource: definition, context },
    { action: 'ecs:DescribeTasks', resource: task, context },
    { action: 'ecs:StopTask', resource: task, context },
    ...listPassedRoles(definition, resources),
  ];
}

/** Whoever starts a task passes the roles of its definition to ECS. */
export function listPassedRoles(definitionArn: string, resources: readonly Resource[]): Call[] {
  const { TaskRoleArn, ExecutionRoleArn } = resources.find(({ arn }) => arn === definitionArn)?.properties ?? {};
  const context = { 'iam:PassedToService': 'ecs-tasks.amazonaws.com' };
  return [TaskRoleArn, ExecutionRoleArn].map((resource) => ({ action: 'iam:PassRole', resource, context }));
}

function listTaskStartCalls({ properties, region, account }: Resource, resources: readonly Resource[]): Call[] {
  const [{ Image, LogConfiguration }] = properties['ContainerDefinitions'];
  const [, name] = /\/([^/:]+):\w+$/.exec(Image['Fn::Sub']) ?? [];
  const repository = `arn:aws:ecr:${region}:${account}:repository/${name}`;
  const logGroup = resources.find((each) => each.name === LogConfiguration.Options['awslogs-group']);
  const stream = logGroup?.arn.replace('*', 'log-stream:task') ?? '';

  return [
    { action: 'ecr:GetAuthorizationToken', resource: '*' },
    { action: 'ecr:BatchGetImage', resource: repository },
    { action: 'ecr:GetDownloadUrlForLayer', resource: repository },
    { action: 'logs:CreateLogStream', resource: stream },
    { action: 'logs:PutLogEvents', resource: stream },
  ];
}
