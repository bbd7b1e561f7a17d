import { Connections, type IVpc, SecurityGroup } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import type { VpcPlacement } from '../../src/config/nodes.ts';
import type { CommonNodeProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { assertSameEnvironment } from './own-resources.ts';

/** The security groups from which nodes are called: the given ones, or one for each VPC. */
export class NodeNetworks extends Construct {
  readonly connections: Connections = new Connections();
  readonly #groups = new Map<IVpc, SecurityGroup>();

  /** Opens what the node connects to. Returns undefined if it has no VPC. Throws `PropsInvalid`. */
  place({ name, vpc, vpcSubnets, securityGroups, connectsTo }: CommonNodeProps): VpcPlacement | undefined {
    if (vpc === undefined && (vpcSubnets ?? securityGroups ?? connectsTo) === undefined) return undefined;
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
    for (const target of connectsTo ?? [])
      new Connections({ securityGroups: groups }).allowToDefaultPort(target, `Ledgerhold backs up ${name}`);
    const { subnetIds, hasPublic, isPendingLookup } = vpc.selectSubnets(vpcSubnets);
    const groupIds = groups.map((group) => group.securityGroupId);
    // `Vpc.fromLookup` has dummy ids until `cdk` has looked them up, for which this synthesis must succeed.
    if (isPendingLookup) return { id: 'vpc-00000000', subnets: ['subnet-00000000'], securityGroups: groupIds };
    if (hasPublic) {
      const remedy = 'Choose private subnets with `vpcSubnets`, which reach AWS by a NAT gateway or by endpoints.';
      throw new PropsInvalid(`${name} would run in public subnets, where a Lambda reaches nothing outside`, remedy);
    }
    return { id: vpc.vpcId, subnets: subnetIds, securityGroups: groupIds };
  }

  #getGroup(vpc: IVpc): SecurityGroup {
    const description = 'Ledgerhold: functions and tasks that call nodes';
    const group = this.#groups.get(vpc) ?? new SecurityGroup(this, `Group-${vpc.node.addr}`, { vpc, description });
    this.#groups.set(vpc, group);
    return group;
  }
}
