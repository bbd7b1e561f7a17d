import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { RestorePlan } from '#core/restore/plan.ts';
import { tryRecordRestore } from '#features/restore/records/record.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { readRestoresNewestFirst } from '#vault/records/restores.ts';
import { loadTestContext } from '../../support/context.ts';

let folder = '';

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-record-'));
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  await writeFile(
    join(folder, 'ledgerhold.yaml'),
    `network: acme\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./signing-key.pem }
nodes:\n  - { name: bank, protocol: canton, components: { participant: { postgres: { url: { env: PARTICIPANT } } } } }\n`,
  );
});
afterEach(() => rm(folder, { recursive: true }));

/** Runs commands, each `<act> <set> <component>`. Resolves to those that the vault has an entry for. */
async function recorded(commands: readonly string[]): Promise<string[]> {
  const ctx = await loadTestContext({ cwd: folder, clock: { now: () => new Date('2026-11-02T00:00:00Z') } });
  const vault = createFolderVault(join(folder, 'vault'));
  for (const command of commands) {
    const [act, set, component = ''] = command.split(' ');
    const plan = { network: 'acme', node: 'bank', set, manifest: 'a'.repeat(64) } as unknown as RestorePlan;
    const databases = [{ component, database: component, keptAs: null }];
    await tryRecordRestore(ctx, vault, plan, { act: act === 'undone' ? act : 'restored', databases });
  }
  const entries = await Array.fromAsync(readRestoresNewestFirst(vault, 'bank'));
  return entries.toReversed().map(({ value: { act, set, databases } }) => `${act} ${set} ${databases?.[0]?.component}`);
}

test('running the same two restores of a node a second time adds no duplicates to the restore log', async () => {
  const both = ['restored bank/5 participant', 'restored bank/4 app'];
  expect(await recorded([...both, ...both])).toEqual(both);
});

test.each(['restored bank/4 app', 'undone bank/5 app'])(
  'a repeated restore is logged again if another restore or an undo came in between (%s)',
  async (between) => {
    const commands = ['restored bank/5 app', between, 'restored bank/5 app'];
    expect(await recorded(commands)).toEqual(commands);
  },
);
