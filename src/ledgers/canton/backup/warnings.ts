import { runsOnAws } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { getLayout } from '#config/sections/layout.ts';
import { getQuiesceStatus } from '#config/sections/topology.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { adviseNextBackup, describeRestartProblem } from '#protocols/canton/orderer/advice.ts';
import { listLayoutWarnings } from '#protocols/canton/orderer/layout.ts';
import { findRestartProblems, hasPeersByDefault, listBackedUpParts } from '#protocols/canton/orderer/outlook.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { getProtocol } from '#protocols/registry.ts';
import { readIfCited } from '#vault/logs/documents.ts';

/** A super validator is expected to have peers. `status` warns if its backups show that it has none. */
export function listOrdererWarnings(config: Config, { node, protocol }: PreparedNode): string[] {
  const isAtOneMoment = getQuiesceStatus(node) === 'yes';
  if (isAtOneMoment || hasPeersByDefault(protocol) || node.archiveOf !== undefined) return [];
  return listLayoutWarnings(getLayout(node), !runsOnAws(config, node));
}

/** What a restore of a new set would mean for its synchronizer. */
export async function listRestartWarnings(node: SetNode, vault: Vault, set: Manifest): Promise<string[]> {
  const { components } = set;
  if (!components.some(({ role }) => role === SEQUENCER)) return [];

  const ends = await mapConcurrent(components, ({ end }) => readIfCited(vault, end, EndReceipt));
  const receipts = new Map(ends.flatMap((end) => (end === undefined ? [] : [[end.component, end] as const])));
  const problems = findRestartProblems(listBackedUpParts(set, receipts, getProtocol(node.protocol)));
  return problems
    .filter(({ kind }) => kind !== 'unread')
    .map((problem) => `${describeRestartProblem(problem)}. ${adviseNextBackup(problem, 'the backup again')}`);
}
