import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { type Commitments, type CounterpartyCounts, countCounterparties } from '#core/sets/commitments.ts';
import type { Vault } from '#core/vault.ts';
import type { CheckedNode, VaultCheckPorts } from './ports.ts';
import { findLastRecovery, isOpen } from './recoveries.ts';

/** When the node was started after its last restore. A restore by hand records no start, so its own end counts. */
export async function findRestartTime(
  vault: Vault,
  node: string,
  log: readonly RestoreEntry[],
  now: Date,
): Promise<Date | undefined> {
  const restored = log.findLast(({ act }) => act === 'restored' || act === 'undone');
  if (restored?.act !== 'restored') return undefined;
  const last = await findLastRecovery(vault, node);
  if (last === undefined || (last.run.state !== 'finished' && !isOpen(last))) return new Date(restored.at);
  const start = last.run.steps.find(({ id }) => id === `start-nodes-${node}` || id === `start-${node}`);
  if (start === undefined && isOpen(last)) return now;
  return new Date(Math.max(Date.parse(restored.at), Date.parse(start?.at ?? restored.at)));
}

/** Undefined unless every participant of the node was read. */
export function countAnswers(readings: readonly Commitments[], restart: Date): CounterpartyCounts | undefined {
  if (readings.length === 0 || readings.some(({ unread }) => unread !== undefined)) return undefined;
  return countCounterparties(
    readings.flatMap(({ counterparties }) => counterparties),
    restart,
  );
}

/** By then every counterparty that shares a contract has had many periods to answer. */
const COUNTED_FOR_MS = 7 * 86_400_000;

export async function countAnswersAfterRecovery(
  node: CheckedNode,
  { vault, now }: Pick<VaultCheckPorts, 'vault' | 'now'>,
  readLog: () => Promise<readonly RestoreEntry[]>,
): Promise<CounterpartyCounts | undefined> {
  if (node.readCommitments === undefined) return undefined;
  const restart = await findRestartTime(vault, node.name, await readLog(), now);
  if (restart === undefined || now.getTime() - restart.getTime() > COUNTED_FOR_MS) return undefined;
  return countAnswers([...((await node.readCommitments())?.values() ?? [])], restart);
}
