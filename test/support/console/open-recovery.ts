import { toInstant } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { ALL_STEPS } from '#core/restore/notes/run.ts';
import { noteOpenStep } from '#core/restore/open-step.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import type { Vault } from '#core/vault.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { NETWORK } from '../growth/long-histories.ts';
import type { ToyVault } from './toy-vault.ts';

/** Records a recovery of `validator-1` that is at the third of four steps. */
export async function addOpenRecovery(
  { vault, keys }: { vault: Vault; keys: ToyVault['keys'] },
  state: RunRecord['state'],
  now: Date,
) {
  const at = toInstant(now);
  const record = { node: 'validator-1', network: NETWORK, plan: 'a'.repeat(64), at, user: 'ops', by: 'ops on vm' };
  const titles = { stop: 'Stop the node', data: 'Restore the data', keys: 'Add keys', start: 'Start the node' };
  const notes = {};
  const noted = openNotes({ notes });
  noted.set(
    ALL_STEPS,
    Object.entries(titles).map(([id, title]) => ({ id, title })),
  );
  noteOpenStep(noted, { id: 'keys', title: 'Add keys', place: { number: 3, of: 4 } }, true);
  const steps = [
    { id: 'stop', how: 'confirmed', at },
    { id: 'data', how: 'ran', at },
  ];
  const run = {
    turn: 1,
    state,
    holder: 'vm',
    nodes: [record.node],
    startedAt: at,
    file: 'p',
    options: {},
    steps,
    notes,
  };
  const append = (entry: object) => appendRestoreEntry(vault, keys.signer, { ...record, ...entry } as never);
  await append({ act: 'restored', set: 'validator-1/30' });
  await append({ act: 'run', run });
  return { append, run };
}
