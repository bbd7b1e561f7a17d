import { beforeEach, expect, test } from '@jest/globals';
import { NetworkName, toInstant } from '#core/names.ts';
import { buildRestorePlan, type RestorePlan } from '#core/restore/plan.ts';
import type { Reading } from '#core/sets/positions.ts';
import { assertValidSet, verifyCurrentSet } from '#features/restore/shared/planned-set.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { generateKeys, healthy, runToyBackup, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { loadCheckedSet } from '#vault/verify/verified-set.ts';

const keys = generateKeys();
const atHour = (hour: number): Date => new Date(Date.UTC(2026, 10, 1, hour));
const TOO_LATE = 24 * toyProtocol.restore.maxAgeDays + 1;
const accepting = (hazard: 'unproven' | 'old') => ({ accepted: [{ hazard, why: 'a person said so' }] });

let vault: MemoryVault;
beforeEach(async () => {
  vault = new MemoryVault();
  await initOrAssertVaultNetwork(vault, NetworkName.parse('toy-net'));
});

const getOptions = () => ({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol });

const backUp = (hour: number, readings: Record<string, Reading> = healthy) =>
  runToyBackup({ vault, keys, now: () => atHour(hour) }, `hour-${hour}`, {}, readings);

/** Backs up at hour 0, and plans at hour 2. */
async function planFirstBackup(readings?: Record<string, Reading>): Promise<RestorePlan> {
  await backUp(0, readings);
  const { manifest, proof } = await loadCheckedSet('toy-1', 1, getOptions());
  return buildRestorePlan({
    id: 'plan',
    createdAt: toInstant(atHour(2)),
    vault: vault.url,
    manifest,
    accepted: [],
    protocol: toyProtocol,
    artifacts: Object.fromEntries(proof.artifacts.map(({ component, artifact }) => [component, artifact])),
    targets: { app: { how: 'by hand' }, ledger: { how: 'by hand' } },
    digest: sha256,
  });
}

const verify = (plan: RestorePlan, hour = 4, options: object = {}): Promise<string> =>
  verifyCurrentSet(plan, { ...getOptions(), clock: { now: () => atHour(hour) }, ...options }).then(
    () => 'passes',
    (error: Error) => error.name,
  );

test('a plan must name the files that its backup has', async () => {
  const plan = await planFirstBackup();
  const components = plan.components.map((part) =>
    part.component === 'ledger' ? { ...part, artifact: { ...part.artifact, sha256: sha256(Buffer.of()) } } : part,
  );

  expect([await verify(plan), await verify({ ...plan, components })]).toEqual(['passes', 'PlanOutdated']);
});

test('a backup that has lost a receipt, or has an unknown signer, is refused whatever was accepted', async () => {
  const plan = { ...(await planFirstBackup()), ...accepting('unproven') };
  expect(await verify(plan, 4, { publicKeys: [generateKeys().publicKey] })).not.toBe('passes');

  const { manifest } = await loadCheckedSet('toy-1', 1, getOptions());
  await vault.remove(manifest.value.components[0]?.start.key ?? '');

  expect(await verify(plan)).toBe('SetNotSound');
});

test('an expired backup is refused', async () => {
  await backUp(0);
  const set = await loadCheckedSet('toy-1', 1, getOptions());

  expect(() => assertValidSet({ ...set, report: { ...set.report, expired: true } })).toThrow('retention has removed');
});

test('a backup of unknown order needs that hazard to be accepted', async () => {
  const plan = await planFirstBackup({ ...healthy, ledger: { status: 'unknown', reason: 'too new' } });

  expect(await verify({ ...plan, ...accepting('old') })).toBe('SetNotProven');
  expect(await verify({ ...plan, accepted: [...accepting('old').accepted, ...accepting('unproven').accepted] })).toBe(
    'passes',
  );
});

test('a backup that has become too old needs that hazard to be accepted', async () => {
  const plan = await planFirstBackup();

  expect(await verify({ ...plan, ...accepting('unproven') }, TOO_LATE)).toBe('NoSafeSet');
  expect(await verify({ ...plan, ...accepting('old') }, TOO_LATE)).toBe('passes');
});

test('only a backup after the plan outdates it, also behind a damaged manifest', async () => {
  const plan = await planFirstBackup();
  await backUp(2);
  expect(await verify(plan)).toBe('passes');

  await backUp(3);
  await backUp(4);
  vault.objects.set(getManifestKey('toy-1', 4), Buffer.from('damaged'));

  expect(await verify(plan)).toBe('PlanOutdated');
});
