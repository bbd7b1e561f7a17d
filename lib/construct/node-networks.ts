import { Annotations, CfnResource } from 'aws-cdk-lib';
import {
  CfnRoute,
  CfnVPCEndpoint,
  CfnVPNGatewayRoutePropagation,
  Connections,
  type IConnectable,
  type ISecurityGroup,
  type ISubnet,
  type IVpc,
  Port,
  SecurityGroup,
  type SelectedSubnets,
  Subnet,
  type SubnetSelection,
} from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import { isDrilledInFargate } from '#config/aws/drill-tasks.ts';
import type { AnyNode, SetNode, VpcPlacement } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { findSecretReferences } from '#config/secrets.ts';
import { toArchiveName } from '#config/sets/archives.ts';
import { getErrorMessage } from '#core/errors.ts';
import { hasMembersWithAwsAccount } from '../members/list.ts';
import { listMissingEndpoints } from '../network/api-routes.ts';
import { listCaptureVpcEndpoints, listChainVpcEndpoints } from '../network/private-network.ts';
import { openClusterEndpoint } from '../operator/eks-deployment.ts';
import type { CommonNodeProps, Database, NodeProps, ProbeProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { addRefusal } from '../refusals.ts';
import { toComponentProps } from './components.ts';
import { assertSameEnvironment } from './own-resources.ts';
import { getRequestedProbe, isDatabase } from './prop-values.ts';

type Placement = {
  readonly [Prop in 'vpc' | 'vpcSubnets' | 'securityGroups' | 'connectsTo']?: CommonNodeProps[Prop] | undefined;
};

/** Only a database that the app defines knows its VPC. */
export const findVpc = (database: Database): IVpc | undefined =>
  'vpc' in database ? (database.vpc as IVpc) : undefined;

function getPlacementBesideDatabases(node: NodeProps, own: Placement): Placement {
  const databases = Object.values(node.components ?? {})
    .map((each) => toComponentProps(each).database)
    .filter(isDatabase);
  const vpc = own.vpc ?? node.vpc ?? databases.map(findVpc).find((each) => each !== undefined);
  const inherited: Placement = vpc === node.vpc ? node : {};
  return {
    vpc,
    vpcSubnets: own.vpcSubnets ?? inherited.vpcSubnets,
    securityGroups: own.securityGroups ?? inherited.securityGroups,
    // A cluster that was imported without its port cannot be opened here.
    connectsTo: [...databases.filter(({ connections }) => connections.defaultPort), ...(inherited.connectsTo ?? [])],
  };
}

/** The security groups from which nodes are called: the given ones, or one for each VPC. */
export class NodeNetworks extends Construct {
  readonly connections: Connections = new Connections();
  readonly #groups = new Map<IVpc, SecurityGroup>();
  readonly #givenGroups = new Map<string, readonly ISecurityGroup[]>();
  readonly #places = new Map<string, { readonly vpc: IVpc; readonly subnets: readonly ISubnet[] }>();

  /** Opens what the node connects to. Returns undefined if it has no VPC. Throws `PropsInvalid`. */
  place(node: CommonNodeProps): VpcPlacement | undefined {
    const { vpc, vpcSubnets, securityGroups, connectsTo } = node;
    return (vpc ?? vpcSubnets ?? securityGroups ?? connectsTo) === undefined
      ? undefined
      : this.#place(node.name, node, `Ledgerhold backs up ${node.name}`);
  }

  /** Opens the node's databases to its probe. Returns undefined if it has none. Throws `PropsInvalid`. */
  placeProbe(node: NodeProps, byDefault: ProbeProps | undefined): SetNode['probe'] {
    const { name } = node;
    const probe = byDefault ?? getRequestedProbe(node);
    if (probe === undefined) return undefined;
    const placement = getPlacementBesideDatabases(node, probe);
    const { subnets, securityGroups } = this.#place(`the probe of ${name}`, placement, `Ledgerhold probes ${name}`);
    return { subnets, securityGroups, ...(byDefault && { automatic: true }) };
  }

  /** The same for the dump tasks of its archive. */
  placeArchive(node: NodeProps): VpcPlacement | undefined {
    const { name, archive } = node;
    const probe = getRequestedProbe(node);
    if (archive === undefined) return undefined;
    const placement = getPlacementBesideDatabases(node, { ...(archive.vpc === undefined && probe), ...archive });
    return this.#place(toArchiveName(name), placement, `Ledgerhold archives ${name}`);
  }

  /** Opens the node's cluster on EKS to its function. Call it after the node and its probe are placed. */
  connectCluster(node: CommonNodeProps, probe: SetNode['probe']): void {
    const ofProbe = probe?.automatic === true ? undefined : this.#givenGroups.get(`the probe of ${node.name}`);
    const inherited = ofProbe ?? this.#givenGroups.get(node.name);
    openClusterEndpoint(node, inherited ?? []);
  }

  #place(name: string, { vpc, vpcSubnets, securityGroups, connectsTo }: Placement, ruleText: string): VpcPlacement {
    if (typeof vpc?.selectSubnets !== 'function')
      throw new PropsInvalid(
        `${name} has no \`ec2.IVpc\``,
        'Give `vpc`, or leave out its subnets and security groups.',
      );
    assertSameEnvironment(this, vpc);
    const peers = [securityGroups ?? [], connectsTo ?? []];
    if (!peers.every((all) => Array.isArray(all) && all.every((each) => 'connections' in Object(each))))
      throw new PropsInvalid(
        `\`securityGroups\` or \`connectsTo\` of ${name} is not a list of constructs`,
        'Import ids with `SecurityGroup.fromSecurityGroupId`.',
      );
    const groups = [...(securityGroups ?? [this.#getGroup(vpc)])];
    this.connections.addSecurityGroup(...groups);
    this.#givenGroups.set(name, groups);
    for (const target of connectsTo ?? [])
      for (const port of listPorts(name, target))
        new Connections({ securityGroups: groups }).allowTo(target, port, ruleText);
    const { subnets, subnetIds, hasPublic, isPendingLookup } = selectSubnets(name, vpc, vpcSubnets);
    const groupIds = groups.map((group) => group.securityGroupId);
    // `Vpc.fromLookup` has dummy ids until `cdk` has looked them up, for which this synthesis must succeed.
    if (isPendingLookup) return { id: 'vpc-00000000', subnets: ['subnet-00000000'], securityGroups: groupIds };
    if (hasPublic) {
      const remedy = 'Choose private subnets with `vpcSubnets`, which reach AWS by a NAT gateway or by endpoints.';
      throw new PropsInvalid(`${name} would run in public subnets, where a Lambda reaches nothing outside`, remedy);
    }
    this.#places.set(name, { vpc, subnets });
    return { id: vpc.vpcId, subnets: subnetIds, securityGroups: groupIds };
  }

  /** Checks at synthesis, because an app may add routes and endpoints until then. */
  checkRoutesOut(config: Config): void {
    const validate = (): string[] => {
      const all = this.node.root.node.findAll().filter((each) => NETWORK_PARTS.some((type) => each instanceof type));
      for (const node of config.nodes) {
        const { vpc, subnets = [] } = this.#places.get(node.name) ?? {};
        if (vpc === undefined || subnets.every((subnet) => hasRoute(vpc, subnet, all))) continue;
        const services = isChainNode(node)
          ? listChainVpcEndpoints(hasMembersWithAwsAccount(config))
          : listCaptureVpcEndpoints(node.fargate !== undefined);
        const missing = listMissingEndpoints(all, vpc.vpcId, services);
        const text = `${node.name} runs in subnets without a route out, and this app has no VPC endpoint for ${missing.join(', ')}: without them every backup fails. Add them, or choose other \`vpcSubnets\`. Snapshots in RDS need no \`vpc\`.`;
        const isCertain = node.enabled && subnets.every((subnet) => areRoutesKnown(subnet, all));
        if (isCertain && missing.some((service) => isCalled(service, node)))
          addRefusal(this, 'ledgerhold:no-way-out', text);
        else if (missing.length > 0) Annotations.of(this).addWarningV2('ledgerhold:no-way-out', text);

        const forTask = listMissingEndpoints(all, vpc.vpcId, ['ecr.api', 'ecr.dkr', 'logs']);
        const untested = `the restore test of ${node.name} cannot start in subnets without a route out: add VPC endpoints for ${forTask.join(', ')}.`;
        if (forTask.length > 0 && isDrilledInFargate(config, node.name))
          Annotations.of(this).addWarningV2('ledgerhold:no-way-out', untested);
      }
      return [];
    };
    this.node.addValidation({ validate });
  }

  #getGroup(vpc: IVpc): SecurityGroup {
    const description = 'Ledgerhold: functions and tasks that call nodes';
    const group = this.#groups.get(vpc) ?? new SecurityGroup(this, `Group-${vpc.node.addr}`, { vpc, description });
    // `allowTo` also asks for an egress rule, which a group that allows all outbound traffic does not need.
    Annotations.of(group).acknowledgeWarning('@aws-cdk/aws-ec2:ipv4IgnoreEgressRule');
    this.#groups.set(vpc, group);
    return group;
  }
}

const NETWORK_PARTS = [CfnRoute, CfnVPCEndpoint, CfnVPNGatewayRoutePropagation];

/** An imported VPC may have endpoints that the app does not know, and a VPN gateway adds routes by itself. */
function areRoutesKnown(subnet: ISubnet, all: readonly Construct[]): boolean {
  const propagations = all.filter((each) => each instanceof CfnVPNGatewayRoutePropagation);
  const isPropagated = propagations.some(({ routeTableIds }) => routeTableIds.includes(subnet.routeTable.routeTableId));
  return subnet instanceof Subnet && !isPropagated;
}

/** Only some nodes call RDS or Secrets Manager. */
function isCalled(service: string, node: AnyNode): boolean {
  if (service === 'secretsmanager') return [...findSecretReferences(node)].length > 0;
  if (service !== 'rds') return true;
  if (isChainNode(node)) return false;

  const components = Object.values(node.components);
  return node.archiveOf !== undefined || components.some(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined);
}

const hasRoute = (vpc: IVpc, subnet: ISubnet, all: readonly Construct[]): boolean =>
  subnet instanceof Subnet
    ? all.some((each) => each instanceof CfnRoute && each.routeTableId === subnet.routeTable.routeTableId)
    : !vpc.isolatedSubnets.includes(subnet);

export function selectSubnets(node: string, vpc: IVpc, selection: SubnetSelection | undefined): SelectedSubnets {
  try {
    return vpc.selectSubnets(selection);
  } catch (error) {
    const remedy = 'Choose private subnets that the VPC has.';
    throw new PropsInvalid(`the \`vpcSubnets\` of ${node} select nothing: ${getErrorMessage(error)}`, remedy);
  }
}

/** The default port, or for a load balancer those of its listeners. */
function listPorts(node: string, target: IConnectable): Port[] {
  if (target.connections.defaultPort !== undefined) return [target.connections.defaultPort];
  const ports = (Construct.isConstruct(target) ? target.node.findAll() : [])
    .filter((each) => CfnResource.isCfnResource(each) && each.cfnResourceType.endsWith('V2::Listener'))
    .map((listener) => Port.tcp(Object(listener).port));
  if (ports.length > 0) return ports;
  const remedy =
    'Give a load balancer’s listener, or call `connections.allowTo(target, Port.tcp(…))` on the construct.';
  throw new PropsInvalid(`something in \`connectsTo\` of ${node} has no port`, remedy);
}
