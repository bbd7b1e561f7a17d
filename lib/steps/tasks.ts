import { DefaultStackSynthesizer, Stack } from 'aws-cdk-lib';
import { Repository } from 'aws-cdk-lib/aws-ecr';
import { Platform } from 'aws-cdk-lib/aws-ecr-assets';
import {
  type AssetImageProps,
  CfnCluster,
  ContainerImage,
  CpuArchitecture,
  FargateTaskDefinition,
  LogDriver,
  OperatingSystemFamily,
} from 'aws-cdk-lib/aws-ecs';
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs';
import type { Construct } from 'constructs';
import { bundleTask, type TaskName } from '../bundle-step.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { acknowledgeWildcards } from '../permissions/acknowledge-wildcards.ts';
import { addRolePermission, recordPermissionReasons } from '../permissions/grants.ts';
import { UNBUNDLED } from './step-lambda.ts';

export const createCluster = (scope: Construct): CfnCluster =>
  new CfnCluster(scope, 'Cluster', { clusterSettings: [{ name: 'containerInsights', value: 'enabled' }] });

/** Docker builds the image when the stack is deployed, not before. */
export function createTaskImage(scope: Construct, task: TaskName, build: AssetImageProps = {}): ContainerImage {
  if (scope.node.tryGetContext(UNBUNDLED) === true) return createPlaceholderImage(scope);
  return ContainerImage.fromAsset(bundleTask(task), { ...build, platform: Platform.LINUX_AMD64 });
}

export interface TaskProps {
  /** CPU units, MiB and GiB. */
  readonly cpu: number;
  readonly memory: number;
  readonly disk?: number;
  readonly image: ContainerImage;
  readonly environment: Record<string, string>;
  readonly grant: (role: Role) => void;
}

/** Defines a Fargate task of one container, with roles and a log group of its own. */
export function createTask(scope: Construct, container: string, props: TaskProps) {
  const { cpu, memory, disk, image, environment } = props;
  const assumedBy = new ServicePrincipal('ecs-tasks.amazonaws.com');
  const taskRole = new Role(scope, 'TaskRole', { assumedBy });
  const executionRole = new Role(scope, 'ExecutionRole', { assumedBy });
  props.grant(taskRole);
  const definition = new FargateTaskDefinition(scope, 'Task', {
    cpu,
    memoryLimitMiB: memory,
    ...(disk !== undefined && { ephemeralStorageGiB: disk }),
    taskRole,
    executionRole,
    runtimePlatform: { cpuArchitecture: CpuArchitecture.X86_64, operatingSystemFamily: OperatingSystemFamily.LINUX },
  });
  const logGroup = new LogGroup(scope, 'Logs', { retention: RetentionDays.THREE_MONTHS });
  const logging = LogDriver.awsLogs({ streamPrefix: container, logGroup });
  definition.addContainer(container, { image, environment, logging });
  recordExecutionRolePermissionReasons(executionRole);
  const reason =
    'They name the vault and the key, and contain no secret: secrets are read by ARN when they are needed.';
  acknowledge(definition, 'AwsSolutions-ECS2', reason);
  return { definition, logGroup };
}

/** CDK never splits a statement, and a managed policy of 6,144 characters has room for about 60 ARNs of roles. */
const TASKS_PER_STATEMENT = 15;

/** Allows starting these tasks, and no others. */
export function allowStartingTasks(role: Role, cluster: CfnCluster, all: FargateTaskDefinition[], because: string) {
  for (const tasks of Map.groupBy(all, (_, index) => Math.floor(index / TASKS_PER_STATEMENT)).values()) {
    addRolePermission(role, {
      because,
      actions: ['ecs:RunTask'],
      resources: tasks.map(({ taskDefinitionArn }) => taskDefinitionArn),
      conditions: { ArnEquals: { 'ecs:cluster': cluster.attrArn } },
    });
    addRolePermission(role, {
      because: 'A task runs with the two roles of its definition. They can be passed only to ECS.',
      actions: ['iam:PassRole'],
      resources: tasks.flatMap((task) => [task.taskRole.roleArn, task.obtainExecutionRole().roleArn]),
      conditions: { StringEquals: { 'iam:PassedToService': 'ecs-tasks.amazonaws.com' } },
    });
  }
}

/** For templates that are never deployed: a nonexistent image in the real repository, so permissions are the same. */
function createPlaceholderImage(scope: Construct): ContainerImage {
  const { account, region } = Stack.of(scope);
  const name = `cdk-${DefaultStackSynthesizer.DEFAULT_QUALIFIER}-container-assets-${account}-${region}`;
  return ContainerImage.fromEcrRepository(Repository.fromRepositoryName(scope, 'Image', name), 'made-without-it');
}

/** Records the reasons for the permissions that CDK adds to the execution role: pulling the image and logging. */
function recordExecutionRolePermissionReasons(role: Role): void {
  acknowledgeWildcards(role, ['*'], 'ECR has no narrower resource for the login.');
  recordPermissionReasons(
    role,
    { because: 'It fetches the image of the task.', actions: IMAGE_PULL_ACTIONS },
    { because: 'It logs in to ECR, which has no narrower resource.', actions: ['ecr:GetAuthorizationToken'] },
    { because: 'It writes the task’s log.', actions: ['logs:CreateLogStream', 'logs:PutLogEvents'] },
  );
}

const IMAGE_PULL_ACTIONS = ['ecr:BatchCheckLayerAvailability', 'ecr:GetDownloadUrlForLayer', 'ecr:BatchGetImage'];
