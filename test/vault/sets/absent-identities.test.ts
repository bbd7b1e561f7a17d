import { beforeEach, describe, expect, test } from '@jest/globals';
import { findIdentitiesAbsence, getIdentitiesState } from '#core/sets/absent-identities.ts';
import type { Vault } from '#core/vault.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { planRetention } from '#vault/retention/retain.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import {
  buildToyRun,
  createToySteps,
  generateKeys,
  healthy,
  runToyBackup,
  toyProtocol,
  WITH_IDENTITIES,
  whole,
  withheld,
} from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
let vault: Vault;
beforeEach(() => {
  vault = new MemoryVault();
});

const slot = (hour: number) => `2026-11-01T0${hour}:00:00Z`;
const sealAt = (hour: number, readings: Parameters<typeof runToyBackup>[3] = healthy) =>
  runToyBackup({ vault, keys, now: () => new Date(slot(hour)) }, slot(hour), WITH_IDENTITIES, readings);
const manifestOf = async (seq: number) => {
  const manifest = await readManifest(vault, 'toy-1', seq);
  if (manifest === undefined) throw new Error(`there is no backup ${seq}`);
  return manifest.value;
};

describe('a backup whose identities could not be fetched', () => {
  test('a backup without node identities still finishes, and records why they are missing', async () => {
    await sealAt(1);
    const manifest = await manifestOf(1);
    expect(manifest.verdict.status).toBe('proven');
    expect(getIdentitiesState(manifest)).toEqual({
      state: 'missing',
      error: 'CaptureFailed',
      why: withheld.message,
      remedy: withheld.remedy,
    });
    const report = await verifyVault({
      vault,
      publicKeys: [keys.publicKey],
      lookupProtocol: () => toyProtocol,
      depth: 'bytes',
    });
    expect(report.status).toBe('proven');
    expect(report.sets[0]?.findings).toMatchObject([{ level: 'note', code: 'IDENTITIES_ABSENT' }]);
  });

  test('a backup that lacks a database fails verification; only node identities may be absent', async () => {
    await sealAt(1);
    const asDatabase = { ...toyProtocol.roles, identities: { kind: 'database', holds: '', required: false } } as const;
    const lookupProtocol = () => ({ ...toyProtocol, roles: asDatabase });
    const report = await verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol, depth: 'structure' });
    expect(report.sets[0]?.findings.map(({ code }) => code)).toContain('COMPONENT_MISSING');
  });

  test('a backup without the node’s keys names the last backup that has them, which retention then keeps', async () => {
    await sealAt(1, { ...healthy, ...whole });
    await sealAt(2);
    await sealAt(3);
    expect(findIdentitiesAbsence(await manifestOf(2))?.lastIn).toBe('toy-1/1');
    expect(findIdentitiesAbsence(await manifestOf(3))?.lastIn).toBe('toy-1/1');
    const question = {
      vault,
      node: 'toy-1',
      keep: { keepLast: 1 },
      timeZone: 'UTC',
      network: 'toy-net',
      publicKeys: [keys.publicKey],
    };
    const { sets } = await planRetention({ ...question, now: new Date(slot(4)) });
    expect(sets.filter(({ keep }) => keep).map(({ set }) => set.seq)).toEqual([3, 1]);
    await sealAt(4, { ...healthy, ...whole });
    const later = await planRetention({ ...question, now: new Date(slot(5)) });
    expect(later.sets.filter(({ keep }) => keep).map(({ set }) => set.seq)).toEqual([4]);
  });

  test('a backup still finishes and verifies if its dump step is run twice', async () => {
    const run = buildToyRun(slot(1), WITH_IDENTITIES);
    const steps = createToySteps({ vault, keys }, run);
    await steps.claim();
    await steps.capture();
    await steps.capture();
    await expect(steps.seal()).resolves.toMatchObject({ verdict: 'proven' });
  });
});
