import { CfnResource, Stack } from 'aws-cdk-lib';
import { type IVpc, SecurityGroup, SubnetType } from 'aws-cdk-lib/aws-ec2';
import type { Construct } from 'constructs';
import { planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getFunctionNeeds, listTestTaskServices } from '#config/aws/vpc-needs.ts';
import type { TestVpc, VpcPlacement } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { requireRoutes } from '../network/api-routes.ts';
import { isRegionKnown } from '../network/known-region.ts';
import { readProperties, warnAtSynthesis } from '../permissions/roles.ts';
import type { LedgerholdProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { selectSubnets } from './node-networks.ts';
import { assertSameEnvironment } from './own-resources.ts';

/** `Vpc.fromLookup` has dummy ids until `cdk` has looked them up, for which this synthesis must succeed. */
const PENDING_LOOKUP = { id: 'vpc-00000000', subnets: ['subnet-00000000', 'subnet-00000001'] };

/** The config's `aws.vpc`. Undefined without the prop `vpc`. Throws `PropsInvalid`. */
export function placeFunctions(scope: Construct, props: LedgerholdProps): VpcPlacement | undefined {
  const { vpc, vpcSubnets, securityGroups } = props;
  if ((vpc ?? vpcSubnets ?? securityGroups) === undefined) return undefined;
  assertVpc(scope, vpc, 'vpc');

  // The nodes' databases admit the nodes' group, and these functions need no access to them.
  const description = 'Ledgerhold: functions that call AWS';
  const groups = securityGroups ?? [new SecurityGroup(scope, 'Functions', { vpc, description })];
  if (!Array.isArray(groups) || !groups.every((each) => 'securityGroupId' in Object(each)))
    throw new PropsInvalid(
      '`securityGroups` is not a list of constructs',
      'Import ids with `SecurityGroup.fromSecurityGroupId`.',
    );

  const { subnetIds, hasPublic, isPendingLookup } = selectSubnets('the network', vpc, vpcSubnets);
  if (hasPublic && !isPendingLookup)
    throw new PropsInvalid(
      'the functions would run in public subnets, where a Lambda reaches nothing outside',
      'Choose private subnets with `vpcSubnets`, which reach AWS by a NAT gateway or by endpoints.',
    );
  const subnets = isPendingLookup ? PENDING_LOOKUP : { id: vpc.vpcId, subnets: subnetIds };
  return { ...subnets, securityGroups: groups.map(({ securityGroupId }) => securityGroupId) };
}

/** The config's `aws.drills.vpc`. Undefined without the prop `testRestoreVpc`. Throws `PropsInvalid`. */
export function placeRestoreTests(scope: Construct, props: LedgerholdProps): TestVpc | undefined {
  const { testRestoreVpc: vpc, testRestoreSubnets: given } = props;
  if ((vpc ?? given) === undefined) return undefined;
  assertVpc(scope, vpc, 'testRestoreVpc');

  const remedy = 'Choose private subnets in two Availability Zones with `testRestoreSubnets`.';
  if (given === undefined && vpc.isolatedSubnets.length === 0)
    throw new PropsInvalid('`testRestoreVpc` has no isolated subnets', remedy);

  const selection = given ?? { subnetType: SubnetType.PRIVATE_ISOLATED };
  const { subnetIds, hasPublic, isPendingLookup } = selectSubnets('the restore tests', vpc, selection);
  if (isPendingLookup) return PENDING_LOOKUP;
  if (hasPublic) throw new PropsInvalid('restore tests would put the nodes’ keys into public subnets', remedy);
  return { id: vpc.vpcId, subnets: subnetIds };
}

function assertVpc(scope: Construct, vpc: IVpc | undefined, prop: string): asserts vpc is IVpc {
  if (typeof vpc?.selectSubnets !== 'function')
    throw new PropsInvalid(`\`${prop}\` is not an \`ec2.IVpc\``, 'Give it, or leave out its subnets and groups.');
  assertSameEnvironment(scope, vpc);
}

/** At synthesis, reports subnets that cannot reach a service, and functions of the stack that are still outside a VPC. */
export function checkOwnVpcs(scope: Construct, props: LedgerholdProps, config: Config): void {
  const { vpc, drills } = config.aws ?? {};
  if (props.testRestoreVpc !== undefined && drills?.vpc !== undefined) {
    const services = listTestTaskServices(planDrillTasks(config)?.nodes ?? [], false);
    const about = { caller: 'each restore test in Fargate', warningId: 'ledgerhold:test-routes' };
    requireRoutes(scope, { ...about, prop: 'testRestoreSubnets' }, drills.vpc.subnets, { services });
  }
  if (vpc === undefined) return;

  const about = { caller: 'each function', warningId: 'ledgerhold:function-routes' };
  // Without `env`, a member's Region may be another one, even if it equals the config's stand-in.
  const located = isRegionKnown(scope) ? config : { ...config, aws: config.aws && { ...config.aws, region: '' } };
  if (props.vpc !== undefined) requireRoutes(scope, about, vpc.subnets, getFunctionNeeds(located));
  warnAtSynthesis(scope, 'ledgerhold:outside-vpc', () => describeFunctionsOutsideVpc(Stack.of(scope)));
}

/** CDK adds functions for some props of the app's own resources. They are not ours to move. */
function describeFunctionsOutsideVpc(stack: Stack): string | undefined {
  const outside = stack.node
    .findAll()
    .filter((each) => CfnResource.isCfnResource(each) && each.cfnResourceType === 'AWS::Lambda::Function')
    .filter((each) => readProperties(each)?.['VpcConfig'] === undefined)
    .map(({ node }) => node.path);
  if (outside.length === 0) return undefined;

  return `these functions of the app run outside a VPC, so a policy that requires one denies the deployment: ${outside.join(', ')}. See docs/organization.md#functions-that-cdk-adds.`;
}
