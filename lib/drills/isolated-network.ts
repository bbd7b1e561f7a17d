import { Fn, Names, Stack, Tags } from 'aws-cdk-lib';
import {
  CfnInternetGateway,
  CfnRoute,
  CfnRouteTable,
  CfnSecurityGroup,
  type CfnSecurityGroupProps,
  CfnSubnet,
  CfnSubnetRouteTableAssociation,
  CfnVPC,
  CfnVPCGatewayAttachment,
} from 'aws-cdk-lib/aws-ec2';
import { CfnDBSubnetGroup } from 'aws-cdk-lib/aws-rds';
import { Construct } from 'constructs';
import type { VpcPlacement } from '../../src/config/nodes.ts';
import { DRILL_PORT, type DrillNetwork } from '../../src/core/drills/copies.ts';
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

/**
 * A dedicated VPC with no gateway, peering or endpoint; its subnets have only the local route. It holds one Lambda,
 * which can reach only the restored databases. The databases cannot open any connection.
 */
export class IsolatedNetwork extends Construct {
  /** The VPC placement of the reader Lambda. */
  readonly reader: VpcPlacement;
  /** The subnet group and security group of the restored databases. */
  readonly databases: DrillNetwork;

  /** `zones`: RDS wants two for instances and Aurora, three for Multi-AZ clusters. */
  constructor(scope: Construct, id: string, { zones, callsAws }: { readonly zones: 2 | 3; readonly callsAws?: true }) {
    super(scope, id);
    const vpc = new CfnVPC(this, 'Vpc', { cidrBlock: CIDR_BLOCK, enableDnsSupport: true });
    Tags.of(vpc).add('Name', `${Stack.of(this).stackName} (${callsAws ? 'restore tests' : 'isolated'})`);
    const reason = `It has ${callsAws ? '' : 'no way out and '}no way in, and nothing but a drill uses it.`;
    acknowledge(vpc, 'AwsSolutions-VPC7', reason);
    const subnets = Array.from({ length: zones }, (_, n) => {
      const cidrBlock = Fn.select(n, Fn.cidr(CIDR_BLOCK, zones, HOST_BITS));
      const availabilityZone = Fn.select(n, Fn.getAzs());
      return new CfnSubnet(this, `Subnet${n + 1}`, { vpcId: vpc.ref, cidrBlock, availabilityZone }).ref;
    });
    const toDatabases = { ipProtocol: 'tcp', fromPort: DRILL_PORT, toPort: DRILL_PORT };
    const reader = this.#createSecurityGroup('Reader', vpc, 'reads restored databases', {
      securityGroupEgress: [
        { cidrIp: CIDR_BLOCK, ...toDatabases, description: 'restored databases' },
        ...(callsAws
          ? [{ cidrIp: '0.0.0.0/0', ipProtocol: 'tcp', fromPort: 443, toPort: 443, description: 'AWS' }]
          : []),
      ],
    });
    const databases = this.#createSecurityGroup('Databases', vpc, 'restored databases', {
      securityGroupIngress: [{ sourceSecurityGroupId: reader.attrGroupId, ...toDatabases, description: 'the reader' }],
      securityGroupEgress: [DENY_ALL_EGRESS],
    });
    const group = new CfnDBSubnetGroup(this, 'SubnetGroup', {
      dbSubnetGroupDescription: `Ledgerhold: restored databases of drills, ${Names.uniqueId(this)}`,
      subnetIds: subnets,
    });
    this.reader = { id: vpc.ref, subnets, securityGroups: [reader.attrGroupId] };
    this.databases = { subnetGroup: group.ref, securityGroup: databases.attrGroupId };
  }

  #createSecurityGroup(
    id: string,
    vpc: CfnVPC,
    purpose: string,
    rules: Partial<CfnSecurityGroupProps>,
  ): CfnSecurityGroup {
    return new CfnSecurityGroup(this, id, { vpcId: vpc.ref, groupDescription: `Ledgerhold: ${purpose}`, ...rules });
  }
}

/** The same for a task, which calls AWS from a public address. Unlike endpoints, that costs nothing between tests. */
export class TaskNetwork extends IsolatedNetwork {
  constructor(scope: Construct, id: string, zones: 2 | 3 = 2) {
    super(scope, id, { zones, callsAws: true });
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
