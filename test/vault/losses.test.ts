import { beforeEach, expect, test } from '@jest/globals';
import { NetworkName } from '../../src/core/names.ts';
import { viewVaultAsOf } from '../../src/vault/as-of.ts';
import { toLossFindings } from '../../src/vault/checks/loss.ts';
import { copyMissingVaultObjects } from '../../src/vault/copies/copy-vault.ts';
import { getManifestKey } from '../../src/vault/layout.ts';
import { acceptLosses, findLosses, type LossSearch } from '../../src/vault/losses.ts';
import { resolveTrustedKeys } from '../../src/vault/trust.ts';
import { verifyVault } from '../../src/vault/verify/verify.ts';
import { VersionedVault } from '../fakes/versioned-vault.ts';
import { generateKeys, type Keys, runToyBackup, toyProtocol } from '../support/sets/toy-sets.ts';

const keys = generateKeys();
let vault: VersionedVault;
let slots = 0;

async function backUp(count: number): Promise<void> {
  for (let n = 0; n < count; n += 1) await runToyBackup({ vault, keys }, `slot-${++slots}`);
}

const find = (more: Partial<LossSearch> = {}) =>
  findLosses({ vault, readTrust: () => resolveTrustedKeys(vault, [keys.publicKey]), ...more });

const accept = async ({ signer }: Keys) =>
  acceptLosses({ vault, signer, clock: { now: () => new Date(0) } }, await find(), {
    network: NetworkName.parse('acme'),
    by: 'ann',
  });

async function openBefore(more?: Partial<LossSearch>) {
  return viewVaultAsOf(vault, (await find(more)).hidden?.asOf.toISOString() ?? 'no loss');
}

async function countWholeBackupsBefore(more?: Partial<LossSearch>): Promise<number> {
  const options = { publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' } as const;
  const { status, sets } = await verifyVault({ ...options, vault: await openBefore(more) });
  expect(status).toBe('proven');
  return sets.length;
}

beforeEach(async () => {
  vault = new VersionedVault();
  await backUp(3);
});

test('an intact bucket has no loss, which takes one listing for each node', async () => {
  expect((await find({ nodes: [{ name: 'toy-1', kind: 'sets' }] })).hidden).toBeUndefined();
  expect(vault.listings).toBe(1);
});

test.each<[string, () => Promise<unknown> | void]>([
  ['everything is deleted', () => vault.removeAll()],
  ['the newest backup is deleted', () => vault.removeAll(/manifests\/00000003/)],
  ['the files go long before the manifests', () => vault.removeAll(/runs/).then(() => vault.removeAll())],
  [
    'everything is overwritten',
    () => [...vault.objects.keys()].sort().forEach((key) => vault.overwrite(key, 'pay us')),
  ],
  [
    'everything is zeroed in place',
    () => [...vault.objects].forEach(([key, { length }]) => vault.overwrite(key, '0'.repeat(length))),
  ],
  ['more backups follow than were deleted', () => vault.removeAll().then(() => backUp(5))],
])('if %s, the versions give a time at which all backups verify', async (_, attack) => {
  await attack();
  expect(await countWholeBackupsBefore()).toBe(3);
});

test('a deleted dump is found only by the search that includes files', async () => {
  await vault.removeAll(new RegExp(`runs/slot-${slots}/1/[^/]+$`));
  expect((await find()).hidden).toBeUndefined();
  expect(await countWholeBackupsBefore({ includesFiles: true })).toBe(3);
});

test('the loss ends when the files are put back', async () => {
  await vault.removeAll();
  await copyMissingVaultObjects(await openBefore(), vault);
  expect((await find()).hidden).toBeUndefined();
});

test('a manifest that `catch-up` has moved to a fork is no loss', async () => {
  const key = getManifestKey('toy-1', 3);
  await vault.putOnce(`forks/20261101T000000000Z/${key}`, vault.objects.get(key) ?? new Uint8Array());
  await vault.remove(key);
  expect((await find()).hidden).toBeUndefined();
});

test('only a trusted key accepts a loss, and a later loss counts again', async () => {
  await vault.removeAll();
  await backUp(1);
  await accept(generateKeys());
  expect((await find()).hidden).toBeDefined();
  await accept(keys);
  await backUp(1);
  expect((await find()).hidden).toBeUndefined();
  await vault.removeAll(/^sets/);
  expect(await countWholeBackupsBefore()).toBe(2);
});

test('the finding says when a lifecycle rule deletes the versions, and names both ways out', async () => {
  vault.expiryDays = 30;
  await vault.removeAll();
  const [finding] = await toLossFindings(await find(), { first: { vault, address: 's3://backups/?region=eu-west-1' } });
  expect(finding?.text).toMatch(/toy-1 .* at 2026-11-01T.*from 2026-12-01T\S+ on, a lifecycle rule/);
  expect(finding?.remedy).toMatch(/catch-up --from 's3:\/\/backups\/\?region=eu-west-1&asOf=\S+Z'.*--accept-loss/);
});
