/**
 * A config file shows no VPC for a probe, and the commands that read it cannot know what a default has deployed. So it
 * must choose both its probes and its restore tests.
 */

import { lacksProbe } from '#config/aws/probes.ts';
import { listRdsNodes } from '#config/aws/snapshots.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { Settings } from '../props.ts';
import type { Remark } from './remarks.ts';

/** One refusal for all that the file leaves open. `document`: as it was written, because `false` is parsed as absent. */
export function listUndecidedRemarks(config: Config, document: Settings): Remark[] {
  const written = (document['nodes'] ?? []) as readonly Settings[];
  const declined = written.filter(({ probe }) => probe === false).map(({ name }) => name);
  const enabled = config.nodes.filter(isSetNode).filter((node) => node.enabled);
  const unprobed = enabled.filter((node) => lacksProbe(node) && !declined.includes(node.name)).map(({ name }) => name);

  const inRds = listRdsNodes(config).filter(({ name }) => enabled.some((node) => node.name === name));
  const isUntested = inRds.length > 0 && config.aws !== undefined && Object(document['aws']).drills === undefined;

  const choices: string[] = [];
  if (unprobed.length > 0)
    choices.push(
      `no probe reads the databases of ${unprobed.join(', ')}, so the snapshot of an emptied database counts as restorable. Give each of these nodes \`probe: { subnets: [ID], securityGroups: [ID] }\`, and its components \`positions\`: see docs/aws/set-up.md#use-a-config-file-instead. To accept unchecked snapshots instead, give it \`probe: false\`.`,
    );
  if (isUntested)
    choices.push(
      'no test restores the RDS snapshots. Add `drills: { every: 30 days }` to `aws`, which creates a VPC for the tests: `ledgerhold plan` shows their cost. To accept untested snapshots instead, add `drills: false`.',
    );

  const text = choices.join('\n');
  return choices.length === 0 ? [] : [{ id: 'ledgerhold:unprotected', text, warns: true, refuses: true }];
}
