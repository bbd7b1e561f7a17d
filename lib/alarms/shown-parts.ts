import { ArnFormat, type CfnResource, Stack, Stage, Token } from 'aws-cdk-lib';
import { CfnAlarm } from 'aws-cdk-lib/aws-cloudwatch';
import { CfnStateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import type { Construct } from 'constructs';
import { getNamePrefix } from '#core/aws/deployed-names.ts';
import { getRegionPartition } from '#core/aws/partitions.ts';
import { StepLambda } from '../steps/step-lambda.ts';

/** What a network's dashboard shows of the app. */
export interface ShownParts {
  readonly alarmArns: readonly string[];
  readonly workflows: readonly { readonly name: string; readonly arn: string; readonly region: string }[];
  /** The logs of the steps in the dashboard's stack. */
  readonly logGroupNames: readonly string[];
}

/**
 * Finds a network's parts in the account of `backup`, once the app is complete. The other stacks import from this one,
 * so their resources are known by their fixed names, and not by reference.
 */
export function findShownParts(backup: Construct, network: string): ShownParts {
  const own = Stack.of(backup);
  const all = (Stage.of(backup) ?? own).node.findAll();
  const prefix = getNamePrefix(network);
  const readOurName = ({ stack }: CfnResource, token: string | undefined): string | undefined => {
    const isInAccount = stack.account === own.account || [stack.account, own.account].every(Token.isUnresolved);
    const name: unknown = isInAccount && stack.resolve(token);
    return typeof name === 'string' && name.includes(prefix) ? name : undefined;
  };
  // A reference in each ARN would double the size of the dashboard in the template.
  const partition = Token.isUnresolved(own.region) ? own.partition : getRegionPartition(own.region);
  const formatArn = ({ stack: { region } }: CfnResource, service: string, resource: string, resourceName: string) =>
    own.formatArn({ partition, service, region, resource, resourceName, arnFormat: ArnFormat.COLON_RESOURCE_NAME });
  // The network's own alarms come first, because a dashboard may not have room for all.
  const alarmArns = [...new Set([...backup.node.findAll(), ...all])].flatMap((each) => {
    const name = each instanceof CfnAlarm && readOurName(each, each.alarmName);
    return name ? formatArn(each, 'cloudwatch', 'alarm', name) : [];
  });
  const workflows = all.flatMap((each) => {
    if (!(each instanceof CfnStateMachine)) return [];
    const { region } = each.stack;
    const name = readOurName(each, each.stateMachineName);
    if (name) return { name: name.replace(prefix, ''), arn: formatArn(each, 'states', 'stateMachine', name), region };
    // Those without a name belong to a child of `backup`, such as Retention.
    const part = each.node.scopes.find(({ node }) => node.scope === backup);
    return part ? { name: part.node.id, arn: each.ref, region } : [];
  });
  const logGroupNames = all.flatMap((each) =>
    each instanceof StepLambda && Stack.of(each) === own ? each.lambda.logGroup.logGroupName : [],
  );
  return { alarmArns, workflows, logGroupNames };
}
