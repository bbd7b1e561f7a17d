import { createPublicKey, verify } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { Instant } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { appendReceipt, readDeliveredState } from '#vault/members/deliveries.ts';
import { readMember, updateMember } from '#vault/members/members.ts';
import { appendReadBack, loadNewestReadBack, type ReadBackResult } from '#vault/members/read-backs.ts';
import { BANK_A, BANK_B, createApiFixture } from '../../support/members/api-fixture.ts';
import { sharedToySigner, ToyHistory } from '../../support/members/toy-deliveries.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const BUCKET = { bucket: 'bank-a-ledgers', region: 'eu-west-1' };

describe('the receipts of a member', () => {
  test('the API pages a member’s upload records oldest first, exactly as they were signed', async () => {
    const fixture = createApiFixture();
    const { signer } = generateKeys();
    await fixture.call(BANK_A, 'PUT', '/members/bank-a/destination', BUCKET);
    const member = await readMember(fixture.vault, 'bank-a');
    if (member === undefined) throw new Error('it is registered');
    let state = await readDeliveredState(fixture.vault, member.value);
    const ports = { vault: fixture.vault, clock: fixture.ports.clock, signer };
    for (let n = 1; n <= 51; n++) {
      const delivered = [
        {
          key: `chain/consortium/${n}.rlp`,
          size: n,
          sha256: 'a'.repeat(64) as never,
          kind: 'file' as const,
          at: Instant.parse('2026-11-01T00:00:00.000Z'),
          outcome: 'written' as const,
        },
      ];
      state = await appendReceipt(ports, member.value, state, { url: 's3://x', delivered, cursors: {} });
    }
    const first = (await fixture.call(BANK_A, 'GET', '/members/bank-a/receipts')).json;
    expect(first).toMatchObject({ receipts: { length: 50 }, next: 50 });
    const last = (await fixture.call(BANK_A, 'GET', `/members/bank-a/receipts?after=${first.next}`)).json;
    expect(last).toMatchObject({ receipts: [{ seq: 51 }], next: null });
    const key = createPublicKey(await signer.publicKeyPem());
    for (const { seq, document, signature } of [...first.receipts, ...last.receipts]) {
      expect(JSON.parse(document)).toMatchObject({ seq, member: 'bank-a', delivered: [{ size: seq }] });
      expect(verify('sha256', Buffer.from(document), key, Buffer.from(signature, 'base64'))).toBe(true);
    }
    expect((await fixture.call(BANK_A, 'GET', '/members/bank-a/receipts?after=51')).json.receipts).toEqual([]);
  });
});

/** One turn of reading that found other bytes behind `after`. */
const TAMPERED: ReadBackResult = {
  destination: 's3://x',
  at: Instant.parse('2026-11-01T00:00:00.000Z'),
  day: 20_758,
  receipts: 0,
  whole: false,
  after: 'chain/consortium/a.rlp',
  objects: 2,
  bytes: 30,
  unread: 1,
  newlyProven: 0,
  fault: { name: 'TAMPERED', key: 'chain/consortium/b.rlp' },
};

/** A registered member that lets us read. */
async function readableFixture() {
  const fixture = createApiFixture();
  const { signer } = generateKeys();
  const register = () => fixture.call(BANK_A, 'PUT', '/members/bank-a/destination', BUCKET);
  const member = async () => {
    const found = await readMember(fixture.vault, 'bank-a');
    if (found === undefined) throw new Error('it is registered');
    return found.value;
  };
  const registered = async () => {
    await register();
    const report = { at: Instant.parse('2026-11-01T00:00:00.000Z'), faults: [], reads: true };
    await updateMember({ ...fixture.ports, by: 'a test' }, 'bank-a', { what: 'check', report });
  };
  await registered();
  const prove = async (read: Partial<ReadBackResult> = {}) => {
    const ports = { vault: fixture.vault, clock: fixture.ports.clock, signer };
    await appendReadBack(ports, await member(), await loadNewestReadBack(fixture.vault, await member()), {
      ...TAMPERED,
      ...read,
    });
  };
  return {
    ...fixture,
    signer,
    registered,
    prove,
    leave: () => fixture.call(BANK_A, 'DELETE', '/members/bank-a/destination'),
  };
}

describe('a member’s read-back results', () => {
  test('a member’s status shows the latest verification result of its current bucket, not of an old one', async () => {
    const { call, prove, leave, registered } = await readableFixture();
    const getReadBack = async () => (await call(BANK_A, 'GET', '/members/bank-a')).json.readBack;
    expect(await getReadBack()).toBeNull();
    await prove({ fault: null, whole: true });
    await prove();
    const { destination: _, receipts: __, after: ___, newlyProven: ____, ...shown } = TAMPERED;
    expect(await getReadBack()).toEqual({ ...shown, seq: 2, proven: 0 });
    await leave();
    await registered();
    expect(await getReadBack()).toBeNull();
  });

  test('the members’ API returns a member’s signed bucket audit results oldest first, 50 per page', async () => {
    const { call, prove, signer, leave } = await readableFixture();
    expect((await call(BANK_A, 'GET', '/members/bank-a/proofs')).json).toEqual({ proofs: [], next: null });
    for (let n = 1; n <= 51; n++) await prove({ bytes: n });
    await leave();
    const first = (await call(BANK_A, 'GET', '/members/bank-a/proofs')).json;
    expect(first).toMatchObject({ proofs: { length: 50 }, next: 50 });
    const last = (await call(BANK_A, 'GET', `/members/bank-a/proofs?after=${first.next}`)).json;
    expect(last).toMatchObject({ proofs: [{ seq: 51 }], next: null });
    const key = createPublicKey(await signer.publicKeyPem());
    for (const { seq, document, sha256: digest, signature } of [...first.proofs, ...last.proofs]) {
      expect(JSON.parse(document)).toMatchObject({ seq, member: 'bank-a', bytes: seq, fault: TAMPERED.fault });
      expect(sha256(Buffer.from(document))).toBe(digest);
      expect(verify('sha256', Buffer.from(document), key, Buffer.from(signature, 'base64'))).toBe(true);
    }
  });

  test('only a consortium member itself can read the verification results of its bucket', async () => {
    const { call, prove } = await readableFixture();
    await prove();
    const { status, json } = await call(BANK_B, 'GET', '/members/bank-a/proofs');
    expect({ status, name: json.error.name }).toEqual({ status: 403, name: 'NotYourMember' });
    expect((await call(BANK_A, 'GET', '/members/bank-a/proofs')).json.proofs).toHaveLength(1);
  });

  test('the API withholds a bucket’s verification result if its signature is invalid', async () => {
    const { call, prove, vault, failures } = await readableFixture();
    for (let n = 1; n <= 3; n++) await prove({ bytes: n });
    const one = Buffer.from(vault.objects.get('proofs/bank-a/00000001.json') ?? []).toString();
    vault.objects.set('proofs/bank-a/00000001.json', Buffer.from(one.replace('"bytes":1', '"bytes":9')));
    expect((await call(BANK_A, 'GET', '/members/bank-a/proofs')).status).toBe(500);
    expect(failures).toMatchObject([{ name: 'NotADocument' }]);
    expect((await call(BANK_A, 'GET', '/members/bank-a/proofs?after=1')).json.proofs).toHaveLength(2);
  });
});

describe('a chain’s history in the members’ API', () => {
  test('the API pages a chain’s backups, with every file’s size and digest', async () => {
    const fixture = createApiFixture();
    const history = new ToyHistory(fixture.vault);
    for (let n = 0; n < 52; n++) await history.seal(Buffer.from(`file ${n}`), Buffer.from(`and ${n}`));
    const first = (await fixture.call(BANK_A, 'GET', '/members/bank-a/history')).json;
    expect(first).toMatchObject({ node: 'consortium', manifests: { length: 50 }, next: 50 });
    expect(first.manifests[1].files[0]).toMatchObject({
      key: 'chain/consortium/slot-2-block-2-2.rlp',
      size: 6,
      firstBlock: 2,
      lastBlock: 2,
      sha256: expect.stringMatching(/^[0-9a-f]{64}$/),
    });
    const rest = (await fixture.call(BANK_A, 'GET', '/members/bank-a/history?node=consortium&after=50')).json;
    expect(rest).toMatchObject({ manifests: [{ seq: 51 }, { seq: 52 }], next: null });
  });

  test('a consortium member can list backups only of existing chains that it subscribes to', async () => {
    const fixture = createApiFixture();
    const named = async (url: string) => (await fixture.call(BANK_A, 'GET', url)).json.error?.name;
    expect(await named('/members/bank-a/history')).toBe('NoSuchChain');
    for (const node of ['consortium', 'another'])
      await new ToyHistory(fixture.vault, undefined, node).seal(Buffer.from(node));
    expect(await named('/members/bank-a/history')).toBe('NoSuchChain');
    expect(await named('/members/bank-a/history?node=..%2fsets')).toBe('RequestInvalid');
    expect(await named('/members/bank-a/history?node=third')).toBe('NoSuchChain');
    expect(await named('/members/bank-a/history?node=another')).toBeUndefined();
    await fixture.call(BANK_A, 'PUT', '/members/bank-a/destination', BUCKET);
    await fixture.call(BANK_A, 'PATCH', '/members/bank-a', { chains: ['consortium'] });
    expect(await named('/members/bank-a/history?node=another')).toBe('NoSuchChain');
    expect(await named('/members/bank-a/history')).toBeUndefined();
  });
});

test('a consortium member’s status omits a chain with damaged backups, and shows the others', async () => {
  const fixture = createApiFixture();
  await fixture.call(BANK_A, 'PUT', '/members/bank-a/destination', BUCKET);
  await new ToyHistory(fixture.vault).seal(Buffer.from('a'));
  await new ToyHistory(fixture.vault, sharedToySigner, 'second').seal(Buffer.from('b'));
  fixture.vault.objects.set('chain/second/manifests/00000001.json', Buffer.from('{}'));
  const { status, json } = await fixture.call(BANK_A, 'GET', '/members/bank-a');
  expect({ status, behind: json.behind }).toMatchObject({
    status: 200,
    behind: [{ node: 'consortium', manifests: 1 }],
  });
});
