import { CfnResource, Stack } from 'aws-cdk-lib';
import { Connections, type IConnectable, type ISecurityGroup, Port } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import type { Config } from '#config/schema.ts';
import { getEksFunctionName } from '#core/restore/eks-function.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { formatArn } from '../permissions/grants.ts';
import type { CommonNodeProps, EksDeploymentProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { refuseAtSynthesis } from '../refusals.ts';

function getClusterName(node: string, { cluster }: EksDeploymentProps): string {
  // In older releases of the CDK, `eks.ICluster` has no `clusterRef`.
  const name: unknown = Construct.isConstruct(cluster) ? (cluster.clusterRef ?? cluster).clusterName : cluster;
  if (typeof name === 'string') return name;
  throw new PropsInvalid(`\`deployment.eks\` of ${node} has no cluster`, 'Give `cluster` as a construct, or its name.');
}

function listIds(node: string, prop: string, given: unknown, field: string): string[] | undefined {
  if (given === undefined) return undefined;

  const ids: unknown[] = [given].flat().map((each) => Object(each)[field]);
  if (ids.every((id) => typeof id === 'string')) return ids;
  throw new PropsInvalid(
    `\`deployment.eks.${prop}\` of ${node} is not a list of constructs`,
    'Import ids with `Subnet.fromSubnetId` or `SecurityGroup.fromSecurityGroupId`.',
  );
}

/** A node's `deployment.eks` as the config has it. Throws `PropsInvalid`. */
export const toEksConfig = (node: string, eks: EksDeploymentProps): object => ({
  ...eks,
  cluster: getClusterName(node, eks),
  subnets: listIds(node, 'subnets', eks.subnets, 'subnetId'),
  securityGroups: listIds(node, 'securityGroups', eks.securityGroups, 'securityGroupId'),
});

const isResourceOfType = (type: string) => (each: Construct) =>
  CfnResource.isCfnResource(each) && each.cfnResourceType === type;

/** The mode of a cluster that the app defines. Undefined if it is not known, as for an imported one. */
function findAuthenticationMode(cluster: Construct): unknown {
  const parts = cluster.node.findAll();
  // `eks.Cluster` is a custom resource, whose properties cannot be read.
  if (parts.some(isResourceOfType('Custom::AWSCDK-EKS-Cluster')))
    return Object(cluster).authenticationMode ?? 'CONFIG_MAP';

  const plain = parts.find(isResourceOfType('AWS::EKS::Cluster'));
  if (plain === undefined) return undefined;
  return Stack.of(plain).resolve(Object(plain).accessConfig)?.authenticationMode ?? 'CONFIG_MAP';
}

/** EKS refuses an access entry in the mode CONFIG_MAP, and the deployment would roll back. */
function refuseClusterWithoutAccessEntries(name: string, cluster: unknown): void {
  if (!Construct.isConstruct(cluster)) return;

  refuseAtSynthesis(cluster, 'ledgerhold:eks-authentication', () =>
    findAuthenticationMode(cluster) === 'CONFIG_MAP'
      ? `${cluster.node.path} has the authentication mode CONFIG_MAP, in which EKS refuses the access entry that stops and starts ${name}. Give the cluster the mode API_AND_CONFIG_MAP, which cannot be reverted. Or replace \`deployment.eks\` with \`deployment.kubernetes\`, which uses your own kubectl.`
      : undefined,
  );
}

/** Checks that the cluster can admit the node's function, and opens a private endpoint if the app knows its security groups. */
export function openClusterEndpoint({ name, deployment }: CommonNodeProps, inherited: readonly ISecurityGroup[]): void {
  const { cluster, securityGroups = inherited } = { ...deployment?.eks };
  refuseClusterWithoutAccessEntries(name, cluster);

  const { connections } = Object(cluster) as Partial<IConnectable>;
  if (connections === undefined || !Array.isArray(securityGroups)) return;

  const groups = securityGroups.filter((each) => Construct.isConstruct(each)) as ISecurityGroup[];
  new Connections({ securityGroups: groups }).allowTo(
    connections,
    Port.tcp(443),
    `Ledgerhold stops and starts ${name}`,
  );
}

export const hasEksNode = (nodes: readonly Pick<Config['nodes'][number], 'deployment'>[]): boolean =>
  nodes.some(({ deployment }) => deployment?.eks !== undefined);

/** Matches the functions of a network's nodes on EKS, in all its stacks. */
export const formatEksFunctionPattern = (scope: Construct, network: string): string =>
  formatArn(scope, 'lambda', `function:${getEksFunctionName(network, '*', sha256)}`);
