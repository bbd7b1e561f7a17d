import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Checkpoint } from '#core/verify/checkpoint.ts';
import { createSignedCheckpointStore } from '#local/state/checkpoint-file.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const VAULT = 'file:///vault';
const { signer } = generateKeys();
const checkpoint = Checkpoint.parse({
  format: 'ledgerhold/checkpoint/1',
  vault: VAULT,
  network: 'acme',
  version: '1.0.0',
  at: '2026-11-01T00:00:00.000Z',
  filesRead: true,
  logs: [],
  members: [],
  signers: [],
  listed: { upTo: '2026-11-01T00:00:00.000Z', objects: 1, sha256: '7'.repeat(64) },
});

let state: string;
beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'ledgerhold-checkpoint-'));
});
afterEach(() => rmSync(state, { recursive: true }));

test('saved verification progress is reused only for the same vault and signing key', async () => {
  expect(await createSignedCheckpointStore(state, VAULT, signer).read()).toBeUndefined();
  await createSignedCheckpointStore(state, VAULT, signer).write(checkpoint);
  expect(await createSignedCheckpointStore(state, VAULT, signer).read()).toEqual(checkpoint);
  expect(await createSignedCheckpointStore(state, 'file:///other', signer).read()).toBeUndefined();
  expect(await createSignedCheckpointStore(state, VAULT, generateKeys().signer).read()).toBeUndefined();
});

test.each([
  ['was edited', (text: string) => text.replace('"objects":1', '"objects":2')],
  ['is truncated', (text: string) => text.slice(0, -9)],
  ['is of a later format', (text: string) => text.replace('checkpoint/1', 'checkpoint/2')],
])('a file with the saved progress of a backup verification is ignored if it %s', async (_, change) => {
  await createSignedCheckpointStore(state, VAULT, signer).write(checkpoint);
  const file = join(state, 'checkpoints', readdirSync(join(state, 'checkpoints'))[0] ?? '');
  writeFileSync(file, change(readFileSync(file, 'utf8')));
  expect(await createSignedCheckpointStore(state, VAULT, signer).read()).toBeUndefined();
});
