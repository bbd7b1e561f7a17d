import type { LedgerCommand } from '#protocols/contracts/ledger-command.ts';
import type { SpliceNode } from '../schema.ts';
import { RemoveSnapshotJson } from './json.ts';
import { listRemovableSnapshots } from './records.ts';

/** Retention never removes a data snapshot, because only the operator knows when the validator has started from it. */
export const removeSnapshot: LedgerCommand<SpliceNode> = {
  name: 'remove-snapshot',
  schema: RemoveSnapshotJson,
  summary: 'before Splice 0.6.2: delete a data snapshot from the vault, once the validator runs on the new network',
  options: [{ flags: '--at <time>', about: 'the snapshot’s time, as given to data-snapshot', isRequired: true }],
  run: async (node, { options, records, now }) => {
    const confirmed = String(options['at']);
    const names = await listRemovableSnapshots(records, node.name, { confirmed, now: now() });
    const remains = new Set<string>();
    for (const name of names) for (const location of await records.remove(name)) remains.add(location);
    const data = { node: node.name, confirmed, removed: names, remains: [...remains] };
    const text = [
      `Removed the data snapshot of ${node.name} at ${confirmed} from the vault:`,
      ...names.map((name) => `  ${name}`),
      ...(remains.size === 0
        ? []
        : ['', 'Copies, with encrypted keys, are still in:', ...[...remains].map((each) => `  ${each}`)]),
    ];
    return { code: 'SNAPSHOT_REMOVED', data, text };
  },
};
