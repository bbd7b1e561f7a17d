import { beforeAll, describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Member } from '#core/members/members.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getMemberKey } from '#vault/layout/layout.ts';
import { computeSelfDigest } from '#vault/members/members.ts';
import { type VerifyReport, verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { type Objects, parseStoredJson } from '../../support/forge.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { sharedToySigner } from '../../support/members/toy-deliveries.ts';

/** `bank-a` has receipts and lets us read, `bank-c` was only registered. */
async function filled() {
  const all = createDeliveryFixture();
  await all.history.seal(Buffer.from('a'), Buffer.from('b'));
  await all.joinReadable('bank-a');
  await all.run();
  await all.register('bank-c');
  return all;
}

let fixture: Awaited<ReturnType<typeof filled>>;
beforeAll(async () => {
  fixture = await filled();
});

const prove = async (vault: MemoryVault): Promise<VerifyReport> =>
  verifyVault({
    vault,
    publicKeys: [await sharedToySigner.publicKeyPem()],
    lookupProtocol: getProtocol,
    depth: 'structure',
  });

async function changed(change: (objects: Objects) => unknown): Promise<MemoryVault> {
  const vault = new MemoryVault();
  for (const [key, bytes] of fixture.vault.objects) vault.objects.set(key, Uint8Array.from(bytes));
  await change(vault.objects);
  return vault;
}

const getFindings = ({ findings, members }: VerifyReport) =>
  [...findings, ...members.flatMap((each) => each.findings)].map(({ code, about }) => [code, about]);

const at = (n: number, member = 'bank-a'): string => getMemberKey(member, n);

/** Changes a version as whoever may write to the vault can, with all that follows it. */
const rewriting =
  (n: number, change: (value: Member) => object, member = 'bank-a') =>
  (objects: Objects): void => {
    let edit = change;
    for (let each = n; objects.has(at(each, member)); each += 1) {
      const value = parseStoredJson<Member>(objects, at(each, member));
      const next = { ...value, ...edit(value) };
      const bytes = toCanonicalBytes({ ...next, self: computeSelfDigest(next) });
      objects.set(at(each, member), bytes);
      edit = () => ({ previous: sha256(bytes) });
    }
  };

const elsewhere = { destination: { kind: 'folder', path: '/elsewhere' } };

const WRONG: readonly (readonly [what: string, change: (objects: Objects) => unknown, code: string, about: string])[] =
  [
    ['a missing version', (all) => all.delete(at(2)), 'LINK_MISSING', at(2)],
    ['a stray version with a huge number', (all) => all.set(at(99_999_999), Buffer.of()), 'LINK_MISSING', at(4)],
    ['an empty version', (all) => all.set(at(2), Buffer.of()), 'DOCUMENT_DAMAGED', at(2)],
    [
      'a version of another member',
      (all) => all.set(at(1), all.get(at(1, 'bank-c')) ?? Buffer.of()),
      'LINK_FOREIGN',
      at(1),
    ],
    [
      'two swapped versions',
      (all) => {
        const one = all.get(at(1)) ?? Buffer.of();
        const two = all.get(at(2)) ?? Buffer.of();
        all.set(at(1), two).set(at(2), one);
      },
      'LINK_FOREIGN',
      at(1),
    ],
    [
      'an edited version',
      (all) => all.set(at(3), toCanonicalBytes({ ...parseStoredJson<Member>(all, at(3)), by: 'somebody else' })),
      'DOCUMENT_DAMAGED',
      at(3),
    ],
    ['another destination in the newest version', rewriting(3, () => elsewhere), 'REGISTRY_WRONG', at(3)],
    ['another destination from the first version on', rewriting(1, () => elsewhere), 'REGISTRY_WRONG', at(1)],
    ['a member without receipts, edited', rewriting(2, () => elsewhere, 'bank-c'), 'REGISTRY_WRONG', at(2, 'bank-c')],
    ['a registration that keeps an earlier one', rewriting(3, () => ({ what: 'register' })), 'REGISTRY_WRONG', at(3)],
    ['an invitation that keeps a destination', rewriting(3, () => ({ what: 'invite' })), 'REGISTRY_WRONG', at(3)],
    ['a version with a broken hash link', rewriting(2, () => ({ previous: '7'.repeat(64) })), 'LINK_BROKEN', at(2)],
  ];

describe('the registry of members', () => {
  test('the vault’s list of consortium members passes verification if it is unmodified', async () => {
    const report = await prove(fixture.vault);
    expect([getFindings(report), report.status]).toEqual([[], 'proven']);
  });

  test.each(WRONG)('verifying the vault’s list of consortium members reports %s', async (_, change, code, about) => {
    const report = await prove(await changed(change));
    expect(report.status).toBe('violated');
    expect(getFindings(report)).toContainEqual([code, about]);
  });

  test('verify is inconclusive, not failed, if the vault lacks its list of consortium members', async () => {
    const report = await prove(await changed((all) => [1, 2, 3].map((n) => all.delete(at(n)))));
    expect([report.status, getFindings(report)]).toEqual(['unknown', [['REGISTRY_MISSING', at(1)]]]);
  });
});

test('verify fails while the latest audit of a consortium member’s bucket shows a changed file', async () => {
  const { vault, storeOf, readBack, later, joinReadable, run } = await filled();
  const store = storeOf('bank-a');
  for (const [key, bytes] of store.objects)
    if (key.endsWith('.rlp'))
      store.objects.set(
        key,
        bytes.map((byte) => byte ^ 1),
      );
  for (let day = 0; day < 7; day += 1, later(86_400)) await readBack('bank-a');
  const report = await prove(vault);
  expect(report.members).toMatchObject([
    { member: 'bank-a', status: 'unknown', findings: [{ code: 'MEMBER_COPY_DAMAGED' }] },
  ]);
  // It begins anew: what lay there before does not count.
  store.objects.clear();
  await joinReadable('bank-a');
  expect((await prove(vault)).status).toBe('unknown');
  await run();
  expect((await prove(vault)).status).toBe('proven');
});
