import type { LedgerVerb } from '../../ledger-verb.ts';
import type { SpliceNode } from '../schema.ts';
import { removableSnapshots } from './records.ts';

/** Retention never does this: only a person knows that the validator has started from the state. */
export const removeSnapshot: LedgerVerb<SpliceNode> = {
  name: 'remove-snapshot',
  summary: 'remove a state that data-snapshot has kept from the vault, when the validator runs again',
  options: [{ flags: '--at <time>', about: 'the confirmed time of the state', isRequired: true }],
  run: async (node, { options, records, now }) => {
    const confirmed = String(options['at']);
    const names = await removableSnapshots(records, node.name, { confirmed, now: now() });
    const remains = new Set<string>();
    for (const name of names) for (const place of await records.remove(name)) remains.add(place);
    const nouns = { node: node.name, confirmed, removed: names, remains: [...remains] };
    const text = [
      'Removed from the vault:',
      ...names.map((name) => `  ${name}`),
      ...(remains.size === 0
        ? []
        : ['', 'They, with encrypted keys, are still in:', ...[...remains].map((each) => `  ${each}`)]),
    ];
    return { code: 'SNAPSHOT_REMOVED', nouns, text };
  },
};
