import { toWarnFinding } from '#core/checks/results.ts';
import { findStandstill } from '#core/sets/ledger-time.ts';
import type { Inspector, VaultCheck } from './inspect.ts';
import type { CheckedNode } from './ports.ts';

export const STANDSTILL_REMEDY =
  'Check that the node runs and is connected, that the config names the databases that it uses, and that this machine’s clock is right. Then back up again.';

/** Describes each source whose newest event was already old at the newest backup. */
export async function listStandstills(node: CheckedNode, inspector: Inspector): Promise<string[]> {
  const { set } = (await inspector.readBackups(node)).newest ?? {};
  if (set === undefined) return [];

  const receipts = [...set.receipts.values()];
  const captures = [...receipts, ...(await inspector.readRelatedCaptures(node, set))];
  return receipts.flatMap((end) => {
    const since = findStandstill(end, captures)?.toISOString().replace(/\.\d+/, '');
    return since === undefined ? [] : `${end.node}/${end.component} stands still: its newest event is from ${since}`;
  });
}

/** For sets only a warning: their backups age from that event, so `restorable` raises the alarm once the limit is passed. */
export const standstillCheck: VaultCheck = {
  id: 'standstill',
  title: 'newest event',
  needs: 'vault',
  run: async (node, inspector) => {
    const { standstill } = await inspector.readBackups(node);
    if (standstill === undefined)
      return (await listStandstills(node, inspector)).map((text) =>
        toWarnFinding('LEDGER_STANDSTILL', text, STANDSTILL_REMEDY),
      );
    const remedy = `Check the validators and their peers. Once blocks come again, run \`ledgerhold backup --node ${node.name}\`.`;
    const finding = toWarnFinding('CHAIN_STANDSTILL', `${node.name}: ${standstill.text}`, remedy);
    const isWatched = standstill.isHalted && (await inspector.readSchedule(node))?.enabled !== false;
    return [isWatched ? { ...finding, alarm: 'CHAIN_HALTED' } : finding];
  },
};
