import { AspectPriority, Aspects, CfnResource } from 'aws-cdk-lib';
import { type Alarm, CfnAlarm, TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch';
import { CfnSecurityGroupIngress } from 'aws-cdk-lib/aws-ec2';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { Construct } from 'constructs';

/** With what they refer to, these are all resources but alarms and dashboards. Naming every resource would make templates too large. */
const PREREQUISITE_TYPES = new Set([
  'AWS::ApiGateway::Stage',
  'AWS::EC2::Route',
  'AWS::EC2::SubnetRouteTableAssociation',
  'AWS::EC2::VPCEndpoint',
  'AWS::EC2::VPCGatewayAttachment',
  'AWS::IAM::Policy',
  'AWS::KMS::Alias',
  'AWS::Lambda::EventInvokeConfig',
  'AWS::Lambda::Function',
  'AWS::Lambda::Permission',
  'AWS::Logs::MetricFilter',
  'AWS::S3::BucketPolicy',
  'AWS::SNS::Subscription',
  'AWS::SNS::TopicPolicy',
  'AWS::SQS::QueuePolicy',
  'AWS::StepFunctions::StateMachine',
]);

/** A large network has hundreds of security group rules, for whose names its template has no room. */
const MAX_NAMED_RULES = 40;

/**
 * Has CloudFormation create the schedules of `scope` after its other resources, and alarms on missing data last.
 * A schedule can run as soon as it exists, and a rollback cannot delete a vault that has locked records.
 */
export function createSchedulesLast(scope: Construct): void {
  const visit = (each: Construct): void => {
    if (each === scope) addDependencies(scope.node.findAll().filter((child) => CfnResource.isCfnResource(child)));
  };
  Aspects.of(scope).add({ visit }, { priority: AspectPriority.MUTATING });
}

function addDependencies(resources: readonly CfnResource[]): void {
  const [first, ...others] = resources.filter((each) => each instanceof CfnSchedule);
  if (first === undefined) return;
  // Only the first and the last schedule get long lists.
  const last = others.at(-1) ?? first;
  first.node.addDependency(...resources.filter(({ cfnResourceType }) => PREREQUISITE_TYPES.has(cfnResourceType)));
  const rules = resources.filter((each) => each instanceof CfnSecurityGroupIngress);
  if (rules.length <= MAX_NAMED_RULES) first.node.addDependency(...rules);
  for (const schedule of others) schedule.node.addDependency(first);
  last.node.addDependency(...others.slice(0, -1));
  for (const each of resources)
    if (each instanceof CfnAlarm && each.treatMissingData === TreatMissingData.BREACHING) each.node.addDependency(last);
}

/**
 * CloudWatch counts the time before an alarm's creation as missing data. This delays the first evaluation until the
 * metric fills the alarm's periods, or for one period more than those.
 */
export function addWarmUp(alarm: Alarm): void {
  const resource = alarm.node.defaultChild as CfnAlarm;
  const { period = 60, evaluationPeriods = 1 } = resource;
  const minutes = ((evaluationPeriods + 1) * period) / 60;
  // The oldest supported CDK lacks this property.
  resource.addPropertyOverride('WarmUpConfiguration.WarmUpPeriodDurationInMinutes', minutes);
}
