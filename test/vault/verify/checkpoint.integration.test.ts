import { beforeAll, describe, expect, test } from '@jest/globals';
import type { ChainManifest } from '#core/chain/chain.ts';
import type { DeliveryReceipt } from '#core/members/delivery.ts';
import type { ReadBack } from '#core/members/read-back.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getChainManifestKey, getDeliveryReceiptKey, getReadBackKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { verifyVaultUsingCheckpoints } from '#vault/verify/checkpoint.ts';
import { type VerifyReport, verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { TimedVault } from '../../fakes/timed-vault.ts';
import { createMemoryCheckpoints } from '../../support/checkpoints.ts';
import { forgeDocument, type Objects } from '../../support/forge.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { createToySigner, sharedToySigner } from '../../support/members/toy-deliveries.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const BOUNDS = { fewest: 1, alwaysProved: 2 };
const DAY = 86_400;

let publicKey: string;
let vault: TimedVault;
let checkpoints: ReturnType<typeof createMemoryCheckpoints>;

/** Five runs with deliveries and proofs, a checkpoint, and two more. */
beforeAll(async () => {
  publicKey = await sharedToySigner.publicKeyPem();
  const fixture = createDeliveryFixture();
  const run = async (...texts: string[]) => {
    await fixture.history.seal(...texts.map((text) => Buffer.from(text)));
    await fixture.run();
    fixture.later(DAY);
    await fixture.readBack('bank-a');
  };
  await fixture.joinReadable('bank-a');
  await fixture.join('bank-b');
  await run('a');
  await run('b', 'b 2');
  // It has left with a part of the second manifest.
  await fixture.join('bank-c');
  await fixture.run({ objects: 6 });
  await fixture.act('bank-c', { what: 'leave' });
  for (const text of ['c', 'd', 'e']) await run(text);
  checkpoints = createMemoryCheckpoints();
  await since(TimedVault.of(fixture.vault));
  expect(checkpoints.kept?.members.map(({ isAhead }) => isAhead)).toEqual([false, false, true]);
  for (const text of ['f', 'g']) await run(text);
  vault = TimedVault.of(fixture.vault);
});

const options = (of: TimedVault, key = publicKey) => ({
  ...({ vault: of, publicKeys: [key], lookupProtocol: getProtocol, newest: true, depth: 'bytes' } as const),
});
const since = (of: TimedVault, key?: string) => verifyVaultUsingCheckpoints(options(of, key), checkpoints, BOUNDS);

const codes = ({ findings, chains, members }: VerifyReport) =>
  [...findings, ...[...chains, ...members].flatMap((each) => each.findings)].map(({ code }) => code);

async function changed(change: (objects: Objects) => unknown): Promise<TimedVault> {
  const copy = TimedVault.of(vault);
  await change(copy.objects);
  return copy;
}

describe('verifying from a checkpoint', () => {
  test('an incremental verify gives the same result as a full one, and reads only what is new', async () => {
    const read = new Set<string>();
    const watched = TimedVault.of(vault);
    const get = watched.read.bind(watched);
    watched.read = (key, range) => {
      read.add(key);
      return get(key, range);
    };
    const from = await verifyVault(options(vault));
    const report = await since(watched);
    const { status, heads, trails, members, findings } = from;
    expect(status).toBe('proven');
    expect(report).toMatchObject({ status, heads, trails, members, findings });
    expect(report.chains).toMatchObject([{ files: 8, orphaned: 0, head: from.chains[0]?.head }]);
    expect(report.checkpoint?.objects).toBe(checkpoints.kept?.listed.objects);
    expect(report.skipped.map(({ code }) => code)).toContain('SINCE_CHECKPOINT');
    const old = [getChainManifestKey('consortium', 3), getDeliveryReceiptKey('bank-a', 4), getReadBackKey('bank-a', 4)];
    const now = [getChainManifestKey('consortium', 4), getDeliveryReceiptKey('bank-a', 6), getReadBackKey('bank-a', 6)];
    expect([...old, ...now].filter((key) => read.has(key))).toEqual(now);
  });

  test('an incremental verify finds missing or changed files, just as a full one does', async () => {
    const kinds = Map.groupBy(vault.objects.keys(), (key) => key.replaceAll(/[0-9a-f]{64}|\d+|bank-./g, '#'));
    expect(kinds.size).toBeGreaterThan(10);
    for (const [first = '', ...more] of kinds.values()) {
      const last = more.at(-1) ?? first;
      for (const other of [
        await changed((objects) => objects.delete(first)),
        await changed((objects) => objects.set(last, Buffer.from('{}'))),
      ]) {
        const report = await since(other);
        const full = await verifyVault(options(other));
        expect([first, last, report.status, codes(report)]).toEqual([first, last, full.status, codes(full)]);
      }
    }
  });

  const saying =
    <T extends object>(key: string, change: (value: T) => object) =>
    (objects: Objects) =>
      forgeDocument<T>(objects, sharedToySigner, key, change);
  const receipt = (change: (value: DeliveryReceipt) => object) => saying(getDeliveryReceiptKey('bank-a', 7), change);
  const proof = (change: (value: ReadBack) => object) => saying(getReadBackKey('bank-a', 7), change);

  test.each([
    [
      'a manifest with an earlier scheduled time',
      saying(getChainManifestKey('consortium', 7), () => ({ slot: 'slot-1' })),
    ],
    [
      'a manifest that removes an unknown record',
      saying<ChainManifest>(getChainManifestKey('consortium', 7), ({ agreement }) => ({ orphaned: [agreement] })),
    ],
    ['a receipt with wrong totals', receipt(({ totals }) => ({ totals: { ...totals, objects: 1 } }))],
    ['a receipt that lists nothing', receipt(() => ({ delivered: [] }))],
    ['a receipt whose progress goes backwards', receipt(() => ({ cursors: {} }))],
    ['a receipt of an unknown registration', receipt(() => ({ since: 99 }))],
    ['a receipt for another destination', receipt(() => ({ destination: 'file:///elsewhere' }))],
    [
      'a receipt that repeats an earlier one’s object',
      async (objects: Objects) => {
        const [first] = JSON.parse(
          Buffer.from(objects.get(getDeliveryReceiptKey('bank-a', 2)) ?? []).toString(),
        ).delivered;
        await receipt(({ delivered }) => ({ delivered: [...delivered, first] }))(objects);
      },
    ],
    ['an audit result whose date goes backwards', proof(() => ({ day: 1 }))],
    ['an audit result of more receipts than exist', proof(() => ({ receipts: 99 }))],
    ['an audit result that reports a damaged copy', proof(() => ({ fault: { name: 'TAMPERED', key: 'chain/x' } }))],
  ])('an incremental verify finds a forgery made since its last run: %s', async (_, tell) => {
    const other = await changed(tell);
    const report = await since(other);
    const full = await verifyVault(options(other));
    expect(full.status).not.toBe('proven');
    expect([report.status, codes(report)]).toEqual([full.status, codes(full)]);
  });
});

test('an incremental verify fails if a newly expired backup’s deletion record has the wrong manifest hash', async () => {
  const fixture = { vault: new MemoryVault(), keys: generateKeys() };
  for (const slot of ['one', 'two', 'three', 'four']) await runToyBackup(fixture, slot);
  const own = createMemoryCheckpoints();
  const prove = (of: TimedVault) => {
    const named = { ...options(of, fixture.keys.publicKey), lookupProtocol: () => toyProtocol };
    return Promise.all([verifyVaultUsingCheckpoints(named, own, BOUNDS), verifyVault(named)]);
  };
  await prove(TimedVault.of(fixture.vault));
  const expired = async (manifest: string) => {
    const of = TimedVault.of(fixture.vault);
    await putSigned(of, fixture.keys.signer, getTombstoneKey('toy-1', 1), {
      format: 'ledgerhold/tombstone/1',
      network: 'toy-net',
      node: 'toy-1',
      seq: 1,
      manifest,
      expiredAt: '2026-11-01T00:00:00.000Z',
      reasons: ['old'],
      removed: [],
      signer: await fixture.keys.signer.fingerprint(),
    });
    const [report, full] = await prove(of);
    expect([report.status, codes(report)]).toEqual([full.status, codes(full)]);
    return [report.status, report.checkpoint !== undefined];
  };
  const [first] = own.kept?.logs[0]?.manifests ?? [];
  expect(await expired(first?.sha256 ?? '')).toEqual(['proven', true]);
  expect(await expired('7'.repeat(64))).toEqual(['violated', false]);
});

describe('starting over without the checkpoint', () => {
  const isRead = async (change: Partial<ReturnType<typeof createMemoryCheckpoints>>, key = publicKey) => {
    const own = { ...checkpoints, write: async () => {}, ...change };
    return (await verifyVaultUsingCheckpoints(options(vault, key), own, BOUNDS)).checkpoint === undefined;
  };

  test('an incremental verify starts over if its saved progress is 7 days old, or from another version', async () => {
    expect(await isRead({})).toBe(false);
    expect(await isRead({ clock: { now: () => new Date('2026-11-08T23:59:59Z') } })).toBe(false);
    expect(await isRead({ clock: { now: () => new Date('2026-11-09T00:00:00Z') } })).toBe(true);
    expect(await isRead({ version: '1.0.1' })).toBe(true);
  });

  test('an incremental verify starts over if the signing keys it relied on are no longer trusted', async () => {
    expect(await isRead({}, await createToySigner().publicKeyPem())).toBe(true);
  });
});
