import { Resource, Stack, Token } from 'aws-cdk-lib';
import type { IBaseService } from 'aws-cdk-lib/aws-ecs';
import { Construct } from 'constructs';
import type { Config } from '#config/schema.ts';
import { ECS_STOP_TAG, listEcsServices } from '#core/restore/deployments.ts';
import type { CommonNodeProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { toEksConfig } from './eks-deployment.ts';
import { findCommonPrefix } from './fleet-grants.ts';
import { estimateCharacters, type Permission } from './restore-grants.ts';

const isServiceList = (value: unknown): boolean =>
  Array.isArray(value) &&
  value.every((each) => Construct.isConstruct(each) && 'serviceName' in each && 'cluster' in each);

/** The ECS services in a node's props. Throws `PropsInvalid`. */
export function listServiceConstructs({ name, deployment }: CommonNodeProps): IBaseService[] {
  if (deployment?.ecs === undefined) return [];
  const { services, apps = [] } = { ...deployment.ecs };
  if (isServiceList(services) && isServiceList(apps) && services.length > 0) return [...services, ...apps];
  const remedy = 'Give `{ services: [service] }`. Import a service with `BaseService.fromServiceArnWithCluster`.';
  throw new PropsInvalid(`\`deployment.ecs\` of ${name} needs ECS services that know their cluster`, remedy);
}

/** A node's `deployment` as the config has it. Throws `PropsInvalid`. */
export function toDeploymentConfig(node: CommonNodeProps): object | undefined {
  const { name, deployment } = node;
  if (deployment?.eks !== undefined) return { ...deployment, eks: toEksConfig(name, { ...deployment.eks }) };
  if (deployment?.ecs === undefined) return deployment;
  const clusters = listServiceConstructs(node).map(({ cluster }) => cluster);
  // Two imports of one cluster can have different tokens.
  const known = clusters.filter((each) => Resource.isOwnedResource(each) || !Token.isUnresolved(each.clusterName));
  if (new Set(known.map(({ clusterName }) => clusterName)).size > 1)
    throw new PropsInvalid(`the ECS services of ${name} are in several clusters`, 'Give services of one cluster.');
  const { services, apps = [], ...unknown } = deployment.ecs;
  const toNames = (list: readonly IBaseService[]): string[] => list.map(({ serviceName }) => serviceName);
  const names = { services: toNames(services), apps: apps.length > 0 ? toNames(apps) : undefined };
  return { ...deployment, ecs: { ...unknown, cluster: clusters[0]?.clusterName, ...names } };
}

export interface EcsPermissions {
  /** Has a resource for each service, so it may need several policies. */
  readonly services: Permission;
  readonly shared: readonly Permission[];
}

/** The clusters are in one statement, which shares a managed policy with others. */
const MAX_CLUSTER_CHARACTERS = 4_000;

/** The permissions to stop and start the nodes' ECS services. Names in `nodes` may be tokens. */
export function buildEcsPermissions(
  scope: Construct,
  nodes: readonly Pick<Config['nodes'][number], 'deployment'>[],
): EcsPermissions | undefined {
  const { partition, region: ownRegion, account } = Stack.of(scope);
  const deployments = nodes.flatMap(({ deployment }) => deployment?.ecs ?? []);
  if (deployments.length === 0) return undefined;
  const listArns = (service: string, toResource: (cluster: string, name: string) => string): string[] => {
    const arns = deployments.flatMap((ecs) => {
      const prefix = `arn:${partition}:${service}:${ecs.region ?? ownRegion}:${account}`;
      return listEcsServices(ecs).map((name) => `${prefix}:${toResource(ecs.cluster, name)}`);
    });
    return [...new Set(arns)];
  };
  const services = listArns('ecs', (cluster, name) => `service/${cluster}/${name}`);
  const named = listArns('ecs', (cluster) => `cluster/${cluster}`);
  const common = findCommonPrefix(deployments.map(({ cluster }) => cluster));
  const clusters =
    estimateCharacters(named) <= MAX_CLUSTER_CHARACTERS ? named : listArns('ecs', () => `cluster/${common}*`);

  // The condition also holds for the requests that have no tags.
  const onlyOurTag = { 'ForAllValues:StringEquals': { 'aws:TagKeys': [ECS_STOP_TAG] } };
  // ECS Exec would open a shell in the node's container.
  const withoutExec = { StringNotEquals: { 'ecs:enable-execute-command': 'true' } };
  const actions = ['DescribeServices', 'ListTagsForResource', 'UpdateService', 'TagResource', 'UntagResource'];
  const shared: Permission[] = [
    [['ecs:ListTasks', 'ecs:DescribeTasks'], ['*'], { ArnEquals: { 'ecs:cluster': clusters } }],
    [['application-autoscaling:DescribeScalableTargets'], ['*']],
    // A target's ARN is random. Application Auto Scaling checks that the caller may update the service itself.
    [
      ['application-autoscaling:RegisterScalableTarget'],
      listArns('application-autoscaling', () => 'scalable-target/*'),
      { StringEquals: { 'application-autoscaling:service-namespace': 'ecs' } },
    ],
    // It also tests that the caller may manage alarms, with calls that name no alarm:
    // https://docs.aws.amazon.com/autoscaling/application/userguide/security_iam_permission_validation.html
    [
      ['cloudwatch:DescribeAlarms', 'cloudwatch:PutMetricAlarm', 'cloudwatch:DeleteAlarms'],
      ['*'],
      { StringEquals: { 'aws:CalledViaLast': 'application-autoscaling.amazonaws.com' } },
    ],
  ];
  return { services: [actions.map((action) => `ecs:${action}`), services, { ...onlyOurTag, ...withoutExec }], shared };
}
