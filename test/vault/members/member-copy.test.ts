import { beforeAll, describe, expect, test } from '@jest/globals';
import { getProtocol } from '#protocols/registry.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { CHAIN_NODE, type HistoryFixture } from '../../support/chain/toy-history.ts';
import { createMemberCopy, createThreeRunHistory } from '../../support/members/copy.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { createToySigner, sharedToySigner } from '../../support/members/toy-deliveries.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

let fixture: HistoryFixture;
beforeAll(async () => {
  fixture = await createThreeRunHistory();
});

async function prove(vault: MemoryVault, more = {}) {
  const options = {
    vault,
    publicKeys: [fixture.keys.publicKey],
    lookupProtocol: getProtocol,
    depth: 'bytes' as const,
    newest: true,
  };
  const report = await verifyVault({ ...options, ...more });
  const findings = [...report.findings, ...report.chains.flatMap((chain) => chain.findings)];
  return { ...report, all: findings, codes: findings.map(({ code }) => code) };
}

test('after a signing key rotation, a member’s copy still verifies with the old public key', async () => {
  const { history, join, run, storeOf } = createDeliveryFixture();
  await history.seal(Buffer.from('a'));
  await join('bank-a');
  await run();
  const successor = createToySigner();
  Object.assign(history, { signer: successor, endorser: sharedToySigner });
  await history.seal(Buffer.from('b'));
  await run();
  const vault = new MemoryVault();
  for (const [key, bytes] of storeOf('bank-a').objects) vault.objects.set(key, bytes);
  const publicKeys = [await sharedToySigner.publicKeyPem()];
  const report = await verifyVault({ vault, publicKeys, lookupProtocol: getProtocol, depth: 'bytes' });
  expect(report).toMatchObject({ status: 'proven', heads: [{ seq: 2 }], findings: [{ code: 'SIGNER_SUCCEEDED' }] });
  expect(report.findings[0]?.text).toContain(await successor.fingerprint());
});

describe('a member’s copy', () => {
  test('a consortium member’s copy of a chain backup verifies on its own', async () => {
    const vault = await createMemberCopy(fixture.vault);
    expect([...vault.objects.keys()].filter((key) => /^(sets|leases)\//.test(key))).toEqual([]);
    const files = [...vault.objects].filter(([key]) => key.endsWith('.rlp'));
    const bytes = files.reduce((sum, [, each]) => sum + each.length, 0);
    const report = await prove(vault);
    expect(report).toMatchObject({ status: 'proven', codes: [], chains: [{ files: files.length, bytes }] });
  });

  test('a consortium member’s chain backup verifies mid-upload, noting files that have no manifest yet', async () => {
    const { status, codes, heads, all } = await prove(await createMemberCopy(fixture.vault, 2));
    expect([status, codes]).toEqual(['proven', ['OBJECT_UNCITED']]);
    expect(heads).toMatchObject([{ seq: 2 }]);
    expect(all[0]?.text).toContain(`4 objects that no manifest of ${CHAIN_NODE} refers to`);
  });

  test('a consortium member’s chain backup cannot be verified before the first manifest arrives', async () => {
    const { status, codes } = await prove(await createMemberCopy(fixture.vault, 0));
    expect([status, codes]).toEqual(['unknown', ['NOTHING_TO_PROVE']]);
  });

  test('verify finds a consortium member’s chain backup given only the enclosing folder or bucket', async () => {
    const share = await createMemberCopy(fixture.vault);
    const bucket = new MemoryVault();
    for (const [key, bytes] of share.objects) await bucket.putOnce(`ledgerhold/lab/bank-a/${key}`, bytes);
    const { status, all } = await prove(bucket);
    expect(status).toBe('unknown');
    expect(all.map(({ text }) => text).join()).toContain('add ledgerhold/lab/bank-a/ to the address');
  });

  test.each([
    'readme.txt',
    'chain/consortium/readme.txt',
    'chain/consortium/records/a/b.json',
    'zzz/1.json',
    'keyring/1.pem',
  ])('an unrelated file (%s) in a consortium member’s bucket is reported, but verification passes', async (key) => {
    const vault = await createMemberCopy(fixture.vault);
    await vault.putOnce(key, Buffer.from('x'));
    const { status, codes, all } = await prove(vault);
    expect([status, codes]).toEqual(['proven', ['OBJECT_FOREIGN']]);
    expect(all[0]?.text).toContain(`1 object outside the layout of a vault (${key})`);
  });

  test('verify detects any missing object or flipped bit in a consortium member’s chain backup', async () => {
    const whole = await createMemberCopy(fixture.vault);
    for (const [key, bytes] of whole.objects) {
      const gone = await createMemberCopy(fixture.vault);
      gone.objects.delete(key);
      const turned = await createMemberCopy(fixture.vault);
      turned.objects.set(
        key,
        bytes.map((byte, at) => (at === bytes.length >> 1 ? byte ^ 1 : byte)),
      );
      expect([key, (await prove(turned)).status]).toEqual([key, 'violated']);
      // The newest manifest may be on its way: only a memory of it, or another member, knows.
      if (!key.endsWith('/00000003.json')) expect([key, (await prove(gone)).status]).toEqual([key, 'violated']);
    }
  });

  test('a consortium member’s chain backup fails verification with the wrong public key', async () => {
    const report = await prove(await createMemberCopy(fixture.vault), { publicKeys: [generateKeys().publicKey] });
    expect([report.status, new Set(report.codes)]).toEqual(['violated', new Set(['SIGNER_UNTRUSTED'])]);
  });
});
