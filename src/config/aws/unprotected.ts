/**
 * A config file shows no VPC for a probe, and the commands that read it cannot know what a default has deployed. So it
 * must choose both its probes and its restore tests.
 */

import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { lacksProbe } from './probes.ts';
import type { AwsProblem } from './problems.ts';
import { listRdsNodes } from './snapshots.ts';

/** One refusal for all that the file leaves open. `document`: as it was written, because `false` is parsed as absent. */
export function findUnprotectedSnapshots(config: Config, document: unknown): AwsProblem[] {
  const { nodes = [], aws }: { nodes?: { name: string; probe?: unknown }[]; aws?: { drills?: unknown } } =
    Object(document);
  const declined = nodes.filter(({ probe }) => probe === false).map(({ name }) => name);
  const enabled = config.nodes.filter(isSetNode).filter((node) => node.enabled);
  const unprobed = enabled.filter((node) => lacksProbe(node) && !declined.includes(node.name)).map(({ name }) => name);

  const inRds = listRdsNodes(config).filter(({ name }) => enabled.some((node) => node.name === name));
  const isUntested = inRds.length > 0 && config.aws !== undefined && aws?.drills === undefined;

  const choices: Pick<AwsProblem, 'message' | 'remedy'>[] = [];
  if (unprobed.length > 0)
    choices.push({
      message: `no probe reads the databases of ${unprobed.join(', ')}, so the snapshot of an emptied database counts as restorable`,
      remedy:
        'Give each of these nodes `probe: { subnets: [ID], securityGroups: [ID] }`, and its components `positions`: see docs/aws/set-up.md#use-a-config-file-instead. To accept unchecked snapshots instead, give it `probe: false`.',
    });
  if (isUntested)
    choices.push({
      message: 'no test restores the RDS snapshots',
      remedy:
        'Add `drills: { every: 30 days }` to `aws`, which creates a VPC for the tests: `ledgerhold plan` shows their cost. To accept untested snapshots instead, add `drills: false`.',
    });
  if (choices.length === 0) return [];

  const message = choices.map((each) => each.message).join(', and ');
  const remedy = choices.map((each) => each.remedy).join(' ');
  return [{ id: 'unprotected', subject: config.network, severity: 'warn', isRefused: true, message, remedy }];
}
