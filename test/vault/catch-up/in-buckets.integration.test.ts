import { S3Client } from '@aws-sdk/client-s3';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createS3Janitor, createS3Vault } from '#aws/s3/vault.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { applyCatchUp } from '#vault/catch-up/apply.ts';
import { carryOverForks } from '#vault/catch-up/carry-over.ts';
import { type CatchUpPlan, planCatchUp } from '#vault/catch-up/plan.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { OWNER } from '../../fakes/aws/s3-memory.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

let s3: FaultyS3;
let client: S3Client;
beforeEach(async () => {
  s3 = await startFaultyS3();
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  client = new S3Client({ region: 'eu-central-1', credentials, forcePathStyle: true, endpoint: s3.endpoint });
});
afterEach(async () => {
  client.destroy();
  await s3.stop();
});

test('resyncing a diverged S3 vault from its off-site copy needs permission to delete', async () => {
  const keys = generateKeys();
  const at = (prefix: string) => ({ client, bucket: 'bucket', account: OWNER, prefix });
  const vault = createS3Vault(at('first'));
  const second = createS3Vault(at('second'));
  await runToyBackup({ vault, keys }, 'common');
  await copyMissingVaultObjects(vault, second);
  await runToyBackup({ vault: second, keys }, 'lost');
  await runToyBackup({ vault, keys }, 'own');

  const signal = AbortSignal.any([]);
  const verifying = { publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, signal };
  const copy = { vault: second, isMember: false };
  const plan = (await planCatchUp({ ...verifying, vault, copy, network: 'toy-net', chains: [] })) as CatchUpPlan;
  const ports = { vault, signal, clock: { now: () => new Date() }, onObject() {} };
  const refusing = { remove: () => Promise.reject(new VaultUnavailable('AccessDenied', 'Ask the owner.')) };
  await expect(applyCatchUp(plan, second, { ...ports, janitor: refusing })).rejects.toMatchObject({
    remedy: expect.stringMatching(/an empty location/),
  });
  expect(await verifyVault({ ...verifying, vault, depth: 'bytes' })).toMatchObject({ status: 'proven' });

  await applyCatchUp(plan, second, { ...ports, janitor: createS3Janitor(at('first')) });
  const trust = await resolveTrustedKeys(vault, verifying.publicKeys);
  await carryOverForks({ ...ports, trust, signer: keys.signer });
  await copyMissingVaultObjects(vault, second);
  expect(await verifyVault({ ...verifying, vault: second, depth: 'bytes' })).toMatchObject({
    status: 'proven',
    sets: [{ slot: 'common' }, { slot: 'lost' }, { slot: 'own' }],
  });
});
