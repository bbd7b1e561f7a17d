import { describe, expect, test } from '@jest/globals';
import type { ByteFilter } from '#core/ports.ts';
import { findDecidingStep, listUnopenedComponents } from '#core/sets/drill.ts';
import type { Reading } from '#core/sets/positions.ts';
import { backUpWithFiles, createBackupKmsMock } from '../../support/drills/files.ts';
import { createDrillFixture, type DrillFixture } from '../../support/drills/fixture.ts';
import { healthy, whole } from '../../support/sets/toy-sets.ts';

const ledger = { ...healthy.ledger, identity: 'toy' } as Reading;

/** A node whose identities are a file in the vault, and its databases too if `dumps`. */
async function createFixtureWith({ dumps = false, opens = true, identities = whole.identities, minutes = 0 } = {}) {
  const kms = createBackupKmsMock();
  /** Each piece takes so many minutes. */
  const decrypt: ByteFilter = async function* (source) {
    for await (const bytes of kms.decrypt(source)) {
      fixture.days(minutes / 1440);
      yield bytes;
    }
  };
  const fixture: DrillFixture = createDrillFixture(opens ? { decrypt } : {});
  await backUpWithFiles(fixture, { identities, ...(dumps && { app: healthy.app, ledger }) }, kms.encryption);
  return { ...fixture, kms: kms.state };
}

const fileOf = async ({ vault }: DrillFixture, component: string) => {
  const keys = await Array.fromAsync(vault.list('sets/toy-1/runs/'), ({ key }) => key);
  const key = keys.find((each) => each.includes(`/${component}.`));
  if (key === undefined) throw new Error(`there is no file of ${component}`);
  return { key, bytes: Buffer.from((await vault.get(key)) ?? []) };
};

const replace = ({ vault: { objects } }: DrillFixture, key: string, bytes: Buffer | undefined) =>
  bytes === undefined ? objects.delete(key) : objects.set(key, bytes);

/** The step of a component's files in the newest record. */
const stepOf = async (fixture: DrillFixture, component: string) =>
  (await fixture.newest())?.steps.find(({ name }) => name === `open ${component}`);

describe('a restore test on AWS that may decrypt', () => {
  test('a restore test on AWS decrypts the node’s keys as well as restoring its databases', async () => {
    const fixture = await createFixtureWith();
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'passed' });
    expect(record && listUnopenedComponents(record)).toEqual([]);
    expect(await stepOf(fixture, 'identities')).toMatchObject({ outcome: 'passed' });
  });

  test('a restore test on AWS fails if the node’s backed-up keys are truncated, changed or missing', async () => {
    const spoil: Readonly<Record<string, (bytes: Buffer) => Buffer | undefined>> = {
      cut: (bytes) => bytes.subarray(0, -5),
      changed: (bytes) => Buffer.concat([bytes.subarray(0, -1), Buffer.from([(bytes.at(-1) ?? 0) ^ 1])]),
      missing: () => undefined,
    };
    for (const [how, spoilt] of Object.entries(spoil)) {
      const fixture = await createFixtureWith();
      const { key, bytes } = await fileOf(fixture, 'identities');
      replace(fixture, key, spoilt(bytes));
      await fixture.drill();
      expect([how, (await fixture.newest())?.outcome]).toEqual([how, 'failed']);
      expect(await stepOf(fixture, 'identities')).toMatchObject({ outcome: 'failed' });
      expect(fixture.left()).toEqual([]);
    }
  });

  test('a restore test on AWS fails if the node’s keys do not belong to the restored database', async () => {
    const identities: Reading = { status: 'known', role: 'identities', identity: 'another', counters: [] };
    const fixture = await createFixtureWith({ identities });
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'failed' });
    expect(record?.steps.map(({ text }) => text).join()).toContain('ledger belongs to toy, but identities to another');
  });

  test.each([
    ['KMSInvalidStateException', 'failed', 'nobody can decrypt it'],
    ['DisabledException', 'failed', 'nobody can decrypt it'],
    ['AccessDeniedException', 'unknown', 'not opened: KmsKeyUnusable'],
  ])('if decrypting fails with the KMS error %s, a restore test’s result is "%s"', async (refusal, outcome, text) => {
    const fixture = await createFixtureWith();
    fixture.kms.refusal = refusal;
    await fixture.drill();
    expect(await fixture.newest()).toMatchObject({ outcome });
    expect(await stepOf(fixture, 'identities')).toMatchObject({ outcome, text: expect.stringContaining(text) });
  });

  test('a restore test on AWS decrypts a dump-only backup, but creates no RDS instance', async () => {
    const fixture = await createFixtureWith({ dumps: true });
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'passed', rtoMilliseconds: 0 });
    const steps = ['prove the set', 'check positions and identity', 'open app', 'open ledger', 'open identities'];
    expect(record?.steps.map(({ name }) => name).toSorted()).toEqual(steps.toSorted());
    expect(fixture.here.log.filter(({ action }) => action.startsWith('Restore'))).toEqual([]);
  });

  test('an inconclusive restore test reports the root cause, not the files skipped because of it', async () => {
    const kms = createBackupKmsMock();
    const fixture = createDrillFixture({ decrypt: kms.decrypt });
    await backUpWithFiles(fixture, { ...whole, app: healthy.app }, kms.encryption);
    const step = fixture.steps['drillOpen'];
    if (step === undefined) throw new Error('there is no such step');
    const ends = {
      app: { outcome: 'unopened', text: 'too large' },
      identities: { outcome: 'unknown', text: 'no right' },
    };
    const run = async ({ component }: { readonly component: keyof typeof ends }) => ({
      ...ends[component],
      milliseconds: 1,
    });
    fixture.steps['drillOpen'] = { ...step, run };
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'unknown' });
    expect(findDecidingStep(record?.steps ?? [])).toMatchObject({
      name: 'open identities',
      text: 'not opened: no right',
    });
  });

  test('a restore test on AWS stops decrypting a file before the Lambda times out, and reports it unchecked', async () => {
    const fixture = await createFixtureWith({ minutes: 14 });
    await fixture.drill();
    expect(await fixture.newest()).toMatchObject({ outcome: 'passed' });
    const text = expect.stringMatching(/^not opened: only .* could be read in 13 minutes/);
    expect(await stepOf(fixture, 'identities')).toMatchObject({ outcome: 'unknown', text });
  });
});

describe('a restore test on AWS that may not decrypt', () => {
  test('a restore test with decryption turned off passes, and lists what it has not decrypted', async () => {
    const fixture = await createFixtureWith({ opens: false });
    await fixture.drill();
    const record = await fixture.newest();
    expect(record).toMatchObject({ outcome: 'passed' });
    expect(record && listUnopenedComponents(record)).toEqual(['identities']);
    const text = expect.stringContaining('`open: true`');
    expect(await stepOf(fixture, 'identities')).toMatchObject({ outcome: 'unknown', text });
  });

  test('a restore test with decryption turned off still fails if a file differs from the manifest', async () => {
    const fixture = await createFixtureWith({ opens: false });
    const { key, bytes } = await fileOf(fixture, 'identities');
    replace(fixture, key, bytes.subarray(0, -5));
    await fixture.drill();
    expect(await fixture.newest()).toMatchObject({ outcome: 'failed' });
  });

  test('a restore test with decryption turned off skips a backup without snapshots', async () => {
    const fixture = await createFixtureWith({ opens: false, dumps: true });
    await fixture.drill();
    expect(await fixture.newest()).toBeUndefined();
    await expect(fixture.drill('person')).rejects.toMatchObject({ name: 'NothingToDrill' });
  });
});
