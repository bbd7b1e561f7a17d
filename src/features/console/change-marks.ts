import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listKeys, NEWEST_KEYS } from '#vault/access/listing.ts';
import { describeError } from '../shared/errors/describe-error.ts';

/** The small logs that change a plan, a report or what retention keeps, although no backup was added. */
const LOGS = ['restores/', 'rollbacks/', 'holds/', 'settings/', 'members/'];

/**
 * Reads values that differ after somebody has verified, tested, restored or held a backup, or changed a schedule or a
 * member. Takes one request for each node, and one for each log.
 */
export async function readChangeMarks(vault: Vault, nodes: readonly string[]): Promise<unknown[]> {
  const readers = [
    ...LOGS.map((prefix) => async () => (await listKeys(vault, prefix)).length),
    ...nodes.map((node) => () => findNewestEvidence(vault, node)),
  ];
  // A view that needs an unreadable log reports it. Here it only has to differ from a readable one.
  return mapConcurrent(
    readers,
    (read): Promise<unknown> => read().catch((error: unknown) => describeError(error).name),
  );
}

async function findNewestEvidence(vault: Vault, node: string): Promise<string | null> {
  for await (const { key } of vault.list(`evidence/${node}/`, '', NEWEST_KEYS)) if (key.endsWith('.json')) return key;
  return null;
}
