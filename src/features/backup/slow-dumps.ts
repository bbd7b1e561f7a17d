import { getIntervalSeconds } from '#config/sets/every.ts';
import { adviseDumpJobs } from '#core/checks/dump-jobs.ts';
import { PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { describeSlowDumps, findSlowestDump, type TimedDump } from '#core/sets/slow-dumps.ts';
import type { Vault } from '#core/vault.ts';
import { readIfIntact } from '#vault/logs/documents.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { getDatabaseVolumes } from '../shared/inventory/node-snapshots.ts';
import { getDatabaseRepositories } from '../shared/inventory/pgbackrest.ts';
import type { PreparedNode } from '../shared/nodes.ts';

/** Judges the dumps of the node's newest backup, for the databases that are still dumped. */
export async function findSlowDumps(
  vault: Vault,
  { node, databases }: PreparedNode,
): Promise<ReturnType<typeof describeSlowDumps>> {
  const physical = new Set([...getDatabaseRepositories(node).keys(), ...getDatabaseVolumes(node).keys()]);
  const dumped = [...databases.keys()].filter((component) => !physical.has(component));
  if (dumped.length === 0) return undefined;
  const { value: newest } = await readManifestsNewestFirst(vault, node.name, []).next();
  const dumps: TimedDump[] = [];
  for (const { component, end } of newest?.value.components ?? []) {
    const receipt = dumped.includes(component) ? await readIfIntact(vault, end.key, EndReceipt) : undefined;
    if (receipt !== undefined) dumps.push(receipt.value);
  }
  const found = describeSlowDumps(dumps, getIntervalSeconds(node));
  if (found === undefined) return undefined;

  const jobsAdvice = adviseDumpJobs(findSlowestDump(dumps)?.notes, node.dumpJobs);
  if (jobsAdvice !== undefined) {
    return { ...found, remedy: `${renderRemedy(jobsAdvice, PLAIN_SETUP).remedy} Otherwise: ${found.remedy}` };
  }

  if (node.rateLimit === undefined) return found;
  return { ...found, remedy: `Raise \`rateLimit\`, if it slows them. ${found.remedy}` };
}
