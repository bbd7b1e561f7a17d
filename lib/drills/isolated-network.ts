import { Fn, Names, Stack, Tags } from 'aws-cdk-lib';
import {
  CfnInternetGateway,
  CfnRoute,
  CfnRouteTable,
  CfnSecurityGroup,
  CfnSecurityGroupEgress,
  type CfnSecurityGroupProps,
  CfnSubnet,
  CfnSubnetRouteTableAssociation,
  CfnVPC,
  CfnVPCGatewayAttachment,
} from 'aws-cdk-lib/aws-ec2';
import { CfnDBSubnetGroup } from 'aws-cdk-lib/aws-rds';
import { Construct } from 'constructs';
import type { TestVpc, VpcPlacement } from '#config/nodes.ts';
import { DRILL_PORT, type DrillNetwork } from '#core/drills/copies.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { acknowledge } from '../permissions/acknowledge.ts';

/** This range cannot conflict with another network, because the VPC is connected to none. */
const CIDR_BLOCK = '10.255.0.0/24';
/** Host bits of each subnet's CIDR block: the subnet of each Availability Zone gets 2^6 = 64 addresses. */
const HOST_BITS = '6';

/** A security group without egress rules allows all outbound traffic. This rule matches nothing, which prevents that. */
const DENY_ALL_EGRESS = {
  cidrIp: '127.0.0.1/32',
  ipProtocol: 'icmp',
  fromPort: 252,
  toPort: 86,
  description: 'nothing may go out',
};

const TO_DATABASES = { ipProtocol: 'tcp', fromPort: DRILL_PORT, toPort: DRILL_PORT };
const TO_AWS = { cidrIp: '0.0.0.0/0', ipProtocol: 'tcp', fromPort: 443, toPort: 443, description: 'AWS' };

/** A name for a value that may be a token, whose text differs between two syntheses. */
const getStableName = (scope: Construct, value: string): string =>
  sha256(Buffer.from(JSON.stringify(Stack.of(scope).resolve(value)))).slice(0, 8);

interface IsolatedNetworkProps {
  /** RDS wants two for instances and Aurora, three for Multi-AZ clusters. */
  readonly zones: 2 | 3;
  readonly callsAws?: true;
  /** Subnets to use instead of a new VPC. */
  readonly existing?: TestVpc | undefined;
}

/**
 * The network of restore tests. It holds one Lambda, which can reach only the restored databases. The databases cannot
 * open any connection. Unless subnets are given, it is a dedicated VPC with no gateway, peering or endpoint.
 */
export class IsolatedNetwork extends Construct {
  /** The VPC placement of the reader Lambda. */
  readonly reader: VpcPlacement;
  /** The subnet group and security group of the restored databases. */
  readonly databases: DrillNetwork;

  constructor(scope: Construct, id: string, { zones, callsAws, existing }: IsolatedNetworkProps) {
    super(scope, id);
    const { id: vpcId, subnets } = existing ?? this.#createVpc(zones, callsAws);

    const toOwnVpc = { cidrIp: CIDR_BLOCK, ...TO_DATABASES, description: 'restored databases' };
    const reader = this.#createSecurityGroup('Reader', vpcId, 'reads restored databases', {
      securityGroupEgress: [existing ? DENY_ALL_EGRESS : toOwnVpc, ...(callsAws ? [TO_AWS] : [])],
    });
    const databases = this.#createSecurityGroup('Databases', vpcId, 'restored databases', {
      securityGroupIngress: [{ sourceSecurityGroupId: reader.attrGroupId, ...TO_DATABASES, description: 'the reader' }],
      securityGroupEgress: [DENY_ALL_EGRESS],
    });
    // Other databases may share an existing VPC, so this rule names the group. Inline, it would be a circular reference.
    if (existing)
      new CfnSecurityGroupEgress(this, 'ReaderToDatabases', {
        groupId: reader.attrGroupId,
        destinationSecurityGroupId: databases.attrGroupId,
        ...TO_DATABASES,
        description: 'restored databases',
      });

    // RDS cannot move a subnet group to another VPC, so each VPC has its own logical id.
    const groupId = existing ? `SubnetGroup-${getStableName(this, vpcId)}` : 'SubnetGroup';
    const group = new CfnDBSubnetGroup(this, groupId, {
      dbSubnetGroupDescription: `Ledgerhold: restored databases of drills, ${Names.uniqueId(this)}`,
      subnetIds: subnets,
    });
    this.reader = { id: vpcId, subnets, securityGroups: [reader.attrGroupId] };
    this.databases = { subnetGroup: group.ref, securityGroup: databases.attrGroupId };
  }

  #createVpc(zones: number, callsAws: boolean | undefined): TestVpc {
    const vpc = new CfnVPC(this, 'Vpc', { cidrBlock: CIDR_BLOCK, enableDnsSupport: true });
    Tags.of(vpc).add('Name', `${Stack.of(this).stackName} (${callsAws ? 'restore tests' : 'isolated'})`);
    const reason = `It has ${callsAws ? '' : 'no way out and '}no way in, and nothing but a drill uses it.`;
    acknowledge(vpc, 'AwsSolutions-VPC7', reason);

    const subnets = Array.from({ length: zones }, (_, n) => {
      const cidrBlock = Fn.select(n, Fn.cidr(CIDR_BLOCK, zones, HOST_BITS));
      const availabilityZone = Fn.select(n, Fn.getAzs());
      return new CfnSubnet(this, `Subnet${n + 1}`, { vpcId: vpc.ref, cidrBlock, availabilityZone }).ref;
    });
    return { id: vpc.ref, subnets };
  }

  #createSecurityGroup(
    id: string,
    vpcId: string,
    purpose: string,
    rules: Partial<CfnSecurityGroupProps>,
  ): CfnSecurityGroup {
    return new CfnSecurityGroup(this, id, { vpcId, groupDescription: `Ledgerhold: ${purpose}`, ...rules });
  }
}

/**
 * The same for a task. In a new VPC, it calls AWS from a public address: unlike endpoints, that costs nothing between
 * tests. Existing subnets must reach AWS by themselves.
 */
export class TaskNetwork extends IsolatedNetwork {
  constructor(scope: Construct, id: string, zones: 2 | 3, existing: TestVpc | undefined) {
    super(scope, id, { zones, callsAws: true, existing });
    if (existing !== undefined) return;

    const { id: vpcId, subnets } = this.reader;
    const gatewayId = new CfnInternetGateway(this, 'Gateway').ref;
    const attached = new CfnVPCGatewayAttachment(this, 'Attachment', { vpcId, internetGatewayId: gatewayId });
    const routeTableId = new CfnRouteTable(this, 'Routes', { vpcId }).ref;
    const route = new CfnRoute(this, 'Route', { routeTableId, gatewayId, destinationCidrBlock: '0.0.0.0/0' });
    route.node.addDependency(attached);
    for (const [n, subnetId] of subnets.entries())
      new CfnSubnetRouteTableAssociation(this, `Routes${n + 1}`, { routeTableId, subnetId });
  }
}
