import { toWarnFinding } from '../../core/checks/results.ts';
import { findStandstill } from '../../core/sets/ledger-time.ts';
import type { CheckedNode, NodeBackups } from './ports.ts';

export const STANDSTILL_REMEDY =
  'Check that the node runs and is connected, that the config names the databases that it uses, and that this machine’s clock is right. Then back up again.';

/** Describes each source whose newest event was already old at the newest backup. */
export const listStandstills = (newest: NodeBackups['newest']): string[] =>
  [...(newest?.set?.receipts.values() ?? [])].flatMap((end) => {
    const since = findStandstill(end)?.toISOString().replace(/\.\d+/, '');
    return since === undefined ? [] : `${end.node}/${end.component} stands still: its newest event is from ${since}`;
  });

/** Only a warning: the backups age from that event, so `restorable` raises the alarm once the limit is passed. */
export const standstillCheck = {
  id: 'standstill',
  title: 'newest event',
  needs: 'vault' as const,
  appliesTo: ({ kind }: CheckedNode) => kind === 'sets',
  run: async (node: CheckedNode, inspector: { readBackups(node: CheckedNode): Promise<NodeBackups> }) =>
    listStandstills((await inspector.readBackups(node)).newest).map((text) => toWarnFinding(text, STANDSTILL_REMEDY)),
};
