import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Run } from '#core/sets/run.ts';
import { ExtractJson, extractComponent } from '#features/restore/kinds/file/extract.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { buildReading, generateKeys, runToyBackup } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
let cwd = '';

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-extract-'));
  const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);
  const readings = { participant: buildReading('participant', 'ledger-end', 7) };
  const deps = { vault: createFolderVault(join(cwd, 'vault')), keys, protocol: canton, now: () => new Date() };
  for (const slot of ['first', 'second']) await runToyBackup(deps, slot, { protocol: 'canton', components }, readings);
});
afterEach(() => rm(cwd, { recursive: true }));

test('extracting one dump from the newest backup writes a new file that only its owner can read', async () => {
  const ctx = createTestVaultContext({ cwd }, { vault: 'vault', publicKey: [keys.publicKey] });
  const request = { component: 'participant', to: 'participant.dump' };
  const result = await extractComponent(ctx, request);
  assertMatchesSchema(ExtractJson, result);
  const { size, mode } = await stat(join(cwd, request.to));
  expect(result).toMatchObject({ set: 'toy-1/2', file: join(cwd, request.to), bytes: size, unpacked: false });
  expect(mode & 0o777).toBe(0o600);
  await expect(extractComponent(ctx, request)).rejects.toMatchObject({ name: 'FileExists' });
});

test('extracting a dump without a public key warns that the backup is unverified', async () => {
  const events: ProgressEvent[] = [];
  const ctx = createTestVaultContext({ cwd, events }, { vault: 'vault' });
  expect(await extractComponent(ctx, { component: 'participant', to: 'x', set: '1' })).toMatchObject({
    set: 'toy-1/1',
  });
  expect(events).toEqual([{ type: 'warning', message: expect.stringContaining('toy-1/1 is not verified here') }]);
});
