import { expect, test } from '@jest/globals';
import { emitEndangeredKmsKeyCount, type KeyPorts } from '../../../lambdas/watchdog/watch-keys.ts';
import type { KmsKeyStatus } from '../../../src/core/kms.ts';
import { VaultUnavailable } from '../../../src/core/vault.ts';

const SIGHTS: Readonly<Record<string, KmsKeyStatus>> = {
  gone: { fault: 'PendingDeletion' },
  foreign: { unseen: 'AccessDeniedException' },
};

async function measured(changes: Partial<KeyPorts> = {}) {
  const log: unknown[] = [];
  const kept = {
    all: ['a/1', 'a/2', 'b/1'],
    byKey: new Map(Object.entries({ gone: ['a/1', 'a/2'], foreign: ['b/1'], sound: ['b/1'] })),
  };
  await emitEndangeredKmsKeyCount('net', ['signing', 'bucket'], {
    gauges: { set: (name, value) => void log.push([name, value]) },
    journal: { note: (what, about) => void log.push([what, about]), failure: (what) => void log.push(what) },
    vaultKeys: ['bucket'],
    findKeyProblem: async (key) => (key === 'bucket' ? 'Disabled' : undefined),
    inspectKey: async (key) => SIGHTS[key] ?? {},
    listRetainedSets: async () => kept,
    ...changes,
  });
  return log;
}

test('each key in danger is told with the sets that are lost without it', async () => {
  expect(await measured()).toEqual([
    ['key endangered', { key: 'bucket', sets: 'a/1–2, b/1', why: 'Disabled' }],
    ['key endangered', { key: 'gone', sets: 'a/1–2', why: 'PendingDeletion' }],
    ['key not watched', { key: 'foreign', sets: 'b/1', why: 'AccessDeniedException' }],
    ['KeysEndangered', 2],
  ]);
});

test('our own keys are watched also while the vault cannot be read', async () => {
  const keptSets = () => Promise.reject(new VaultUnavailable('the vault is away', 'Wait.'));
  expect(await measured({ listRetainedSets: keptSets })).toEqual([
    'the keys that sets need are not known',
    ['key endangered', { key: 'bucket', why: 'Disabled' }],
    ['KeysEndangered', 1],
  ]);
});
