import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import {
  formatVaultLocation,
  openJanitor,
  openVault,
  openWritableVault,
  parseVaultLocation,
} from '#features/shared/vaults.ts';
import { AsOf } from '#stores/kind.ts';
import { listManifestSeqs, readManifest, readTombstone } from '#vault/logs/manifests.ts';
import { endorseKey, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const day = (n: number) => new Date(Date.UTC(2026, 10, n));
const THEFT = day(5).toISOString();
const environment = { ...process.env };

let s3: FaultyS3;
let whole: Vault;
let address: string;

beforeAll(async () => {
  s3 = await startFaultyS3();
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b', AWS_EC2_METADATA_DISABLED: 'true' });
  whole = createS3Vault({ client: createS3Client({ region: 'eu-west-1', endpoint: s3.endpoint }), bucket: 'second' });
  address = `s3://second/?region=eu-west-1&endpoint=${s3.endpoint}&asOf=${THEFT}`;
  const backUp = (n: number) => runToyBackup({ vault: whole, keys, now: () => day(n) }, toSlot(day(n)));
  await backUp(1);
  await backUp(2);
  for (const { modified } of s3.memory.objects.values()) modified.setTime(day(2).getTime());

  // The thief signs a backup and a tombstone that are dated before the theft, and endorses another key.
  await backUp(3);
  const manifest = await readManifest(whole, 'toy-1', 2);
  if (manifest === undefined) throw new Error('there is no second backup');
  const janitor = { remove: async () => false, sweepUnfinished: async () => 0 };
  const ports = { vault: whole, janitor, signer: keys.signer, clock: { now: () => day(4) } };
  await expireSet(
    { stored: { id: 'toy-1/2', manifest, tombstone: undefined }, snapshots: new Map() },
    ['a lie'],
    ports,
  );
  await endorseKey(whole, keys.signer, generateKeys().publicKey);
  for (const { modified } of s3.memory.objects.values()) if (+modified !== +day(2)) modified.setTime(day(6).getTime());
});

afterAll(async () => {
  process.env = environment;
  await s3.stop();
});

const locate = (text = address) => parseVaultLocation(text, '/');

test('reading a vault as it was before a key was stolen shows only the earlier backups, which verify', async () => {
  const vault = await openVault(locate(), { path: String });
  expect([await listManifestSeqs(whole, 'toy-1'), await listManifestSeqs(vault, 'toy-1')]).toEqual([
    [1, 2, 3],
    [1, 2],
  ]);
  expect([await readManifest(vault, 'toy-1', 3), await readTombstone(vault, 'toy-1', 2)]).toEqual([
    undefined,
    undefined,
  ]);
  expect((await resolveTrustedKeys(vault, [keys.publicKey])).size).toBe(1);
  const options = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' } as const;
  expect(await verifyVault(options)).toMatchObject({ status: 'proven' });
});

test('a vault opened to show its contents at a past time refuses writes and deletions', async () => {
  const refused = { name: 'VaultReadOnly' };
  await expect((await openVault(locate(), { path: String })).putOnce('a', new Uint8Array())).rejects.toMatchObject(
    refused,
  );
  await expect(openWritableVault(locate(), { path: String })).rejects.toMatchObject(refused);
  await expect(openJanitor(locate(), { path: String })).rejects.toMatchObject(refused);
});

test('a vault URL that asks for the vault as of a past time keeps that time when printed and parsed', () => {
  expect(locate(formatVaultLocation(locate(), String))).toEqual(locate());
  expect(locate(address.replace('asOf', 'as-of'))).toEqual(locate());
  expect(locate('s3://second?asOf=2026-11-21 08:00 UTC').s3?.asOf).toBe('2026-11-21T08:00:00Z');
  expect(locate('s3://second?asOf=2026-11-21T09:00:00+01:00').s3?.asOf).toBe('2026-11-21T08:00:00Z');
  expect(() => locate('s3://second?asOf=2026-11-21T09:00:00+99:99')).toThrow('no time zone has the offset +99:99');
  expect(AsOf.parse('2026-11-21 09:00 (Europe/Zurich)')).toBe('2026-11-21T08:00:00Z');
  expect(() => AsOf.parse('2026-11-21 09:00')).toThrow('it has no time zone');
  expect(() => locate('s3://second?asOf=yesterday')).toThrow('"yesterday" is not a time');
});
