import { Annotations, Stack } from 'aws-cdk-lib';
import { type ISecurityGroup, type ISubnet, type IVpc, SecurityGroup, Subnet, Vpc } from 'aws-cdk-lib/aws-ec2';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import type { VpcPlacement } from '#config/nodes.ts';
import { getEndpointName } from '#core/aws/vpc-routes.ts';
import { addRolePermission } from '../permissions/grants.ts';

/** The VPC, subnets and security groups of a Lambda. */
export interface LambdaNetwork {
  readonly vpc: IVpc;
  readonly vpcSubnets: { readonly subnets: ISubnet[] };
  readonly securityGroups: ISecurityGroup[];
}

/**
 * Imports the VPC by id without a context lookup, so the same config always gives the same template. A user's own app
 * may also pass the ids of a VPC that it creates.
 */
export function importVpcPlacement(scope: Construct, { id, subnets, securityGroups }: VpcPlacement): LambdaNetwork {
  // CDK requires Availability Zones to import a VPC, but they do not appear in the template.
  const vpc = Vpc.fromVpcAttributes(scope, 'Vpc', { vpcId: id, availabilityZones: ['any'] });
  return {
    vpc,
    vpcSubnets: { subnets: subnets.map((subnet, n) => importSubnet(scope, `Subnet${n + 1}`, subnet)) },
    securityGroups: securityGroups.map((group, n) =>
      SecurityGroup.fromSecurityGroupId(scope, `SecurityGroup${n + 1}`, group),
    ),
  };
}

function importSubnet(scope: Construct, id: string, subnetId: string): ISubnet {
  const subnet = Subnet.fromSubnetId(scope, id, subnetId);
  // CDK's warning about the imported subnet's missing route table id is harmless: nothing here reads it.
  Annotations.of(subnet).acknowledgeWarning('@aws-cdk/aws-ec2:noSubnetRouteTableId');
  return subnet;
}

/** The VPC endpoints that captures need in a private network. S3's is a gateway endpoint, the others are interfaces. */
export const listCaptureVpcEndpoints = (hasDumpTasks: boolean): readonly string[] =>
  ['s3', 'kms', 'secretsmanager', 'rds'].concat(hasDumpTasks ? ['ecs', 'ecr.api', 'ecr.dkr', 'logs'] : []);

/** The VPC endpoints that a chain's steps need. With members, the last step starts deliveries in Step Functions. */
export const listChainVpcEndpoints = (hasMembers: boolean): readonly string[] =>
  ['s3', 'kms', 'secretsmanager'].concat(hasMembers ? ['states'] : []);

/** `remote`: the full names of the endpoints of global services. */
export const formatVpcEndpoints = (
  scope: Construct,
  services: readonly string[],
  remote: readonly string[] = [],
): string => [...services.map((service) => getEndpointName(Stack.of(scope).region, service)), ...remote].join(', ');

/** Lambda uses the function's own role to attach it to a private network. */
export function allowVpcAttachment(role: Role): void {
  addRolePermission(role, {
    because: 'Lambda manages the function’s network interfaces with this role. AWS requires these for all resources.',
    actions: [
      'ec2:CreateNetworkInterface',
      'ec2:DescribeNetworkInterfaces',
      'ec2:DescribeSubnets',
      'ec2:DeleteNetworkInterface',
      'ec2:AssignPrivateIpAddresses',
      'ec2:UnassignPrivateIpAddresses',
    ],
    resources: ['*'],
  });
}
