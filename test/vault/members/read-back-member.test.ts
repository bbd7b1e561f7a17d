import { describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { MemberUnavailable } from '#core/members/delivery.ts';
import { READ_BACK_DAYS } from '#core/members/read-back.ts';
import { Instant } from '#core/names.ts';
import { ColdObject } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readMember } from '#vault/members/members.ts';
import { loadNewestReadBack } from '#vault/members/read-backs.ts';
import { readMemberStatusWithEstimate } from '#vault/members/status.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

const DAY = 86_400;
const HOUR = 3600;

/** A member that lets us read, with a few dozen objects. */
async function readable(files = 6) {
  const fixture = createDeliveryFixture();
  for (let n = 0; n < files; n++) await fixture.history.seal(Buffer.from(`file ${n}`));
  await fixture.joinReadable('bank-a');
  await fixture.run();
  const store = fixture.storeOf('bank-a');
  const member = async () => {
    const found = await readMember(fixture.vault, 'bank-a');
    if (found === undefined) throw new Error('bank-a is gone');
    return found.value;
  };
  const newest = async () => (await loadNewestReadBack(fixture.vault, await member())).newest;
  const week = async (bytes = 1e9) => {
    const ends = [];
    for (let n = 0; n < READ_BACK_DAYS; n++) {
      ends.push(await fixture.readBack('bank-a', { bytes }));
      fixture.later(DAY);
    }
    return ends;
  };
  return {
    ...fixture,
    store,
    member,
    newest,
    week,
    status: async () => readMemberStatusWithEstimate(fixture.vault, await member()),
  };
}

describe('reading back delivered files', () => {
  test('each file in a consortium member’s bucket is re-verified weekly, spread over daily runs', async () => {
    const { store, week, held, readBack, later } = await readable();
    const ends = await week();
    expect([...store.keysRead].sort()).toEqual(held('bank-a'));
    expect(new Set(ends.map(({ outcome }) => outcome))).toEqual(new Set(['whole']));
    expect(ends.filter(({ objects }) => objects > 0).length).toBeGreaterThan(3);
    later(-DAY);
    later(HOUR);
    expect(await readBack('bank-a')).toEqual({ outcome: 'idle', objects: 0, bytes: 0 });
    expect(store.keysRead).toHaveLength(held('bank-a').length);
    later(DAY);
    await readBack('bank-a');
    expect(store.keysRead.length).toBe(held('bank-a').length + (ends[0]?.objects ?? NaN));
  });

  test('auditing a member’s bucket reads limited bytes per run, and resumes where it stopped', async () => {
    const { store, readBack, later, held, newest } = await readable(12);
    let most = 0;
    for (let turn = 0; turn < READ_BACK_DAYS * 24; turn++) {
      most = Math.max(most, (await readBack('bank-a', { bytes: 2_000 })).bytes);
      later(HOUR);
    }
    expect([...store.keysRead].sort()).toEqual(held('bank-a'));
    expect([most > 0, most <= 2_000]).toEqual([true, true]);
    expect(await newest()).toMatchObject({ whole: true, fault: null, unread: 0 });
  });

  test('auditing a member’s bucket skips and reports files larger than the limit per run', async () => {
    const { store, history, run, readBack, later, held, newest } = await readable();
    await history.seal(Buffer.alloc(100_000));
    await run();
    const unread: number[] = [];
    for (let n = 0; n < READ_BACK_DAYS; n++, later(DAY)) {
      expect((await readBack('bank-a', { bytes: 50_000 })).outcome).toBe('whole');
      unread.push((await newest())?.unread ?? NaN);
    }
    expect(unread.toSorted()).toEqual([0, 0, 0, 0, 0, 0, 1]);
    expect(store.keysRead).toHaveLength(held('bank-a').length - 1);
  });

  test('files that a member has archived count as unread, and are no fault', async () => {
    const { store, week, member, newest } = await readable();
    store.read = async (key) => {
      const cause = new ColdObject(store.url, key, { command: 'thaw', name: key, isUnderWay: false });
      throw new MemberUnavailable(cause.message, cause.remedy, { cause });
    };

    for (const end of await week()) expect(end).toEqual({ outcome: 'whole', objects: 0, bytes: 0 });
    expect(await newest()).toMatchObject({ fault: null });
    expect(await member()).toMatchObject({ state: 'active' });
  });

  test('after a month without audits, auditing a member’s bucket reads each file only once', async () => {
    const { store, readBack, later, held } = await readable();
    await readBack('bank-a');
    later(30 * DAY);
    store.keysRead.length = 0;
    expect((await readBack('bank-a')).outcome).toBe('whole');
    expect([...store.keysRead].sort()).toEqual(held('bank-a'));
  });

  test('an audit that finds a changed byte in a member’s bucket suspends uploads as TAMPERED', async () => {
    const { store, week, member, newest, readBack, act, later } = await readable();
    const [key = ''] = [...store.objects.keys()].filter((each) => each.endsWith('.rlp'));
    const right = store.objects.get(key) as Uint8Array;
    const wrong = Buffer.from(right.map((byte, n) => (n === 0 ? byte ^ 1 : byte)));
    store.objects.set(key, wrong);
    const ends = await week();
    const fault = { name: 'TAMPERED', message: expect.stringContaining(key) };
    expect(ends.filter(({ outcome }) => outcome === 'suspended')).toMatchObject([{ fault }]);
    expect(await member()).toMatchObject({ state: 'suspended', fault });
    expect(await newest()).toMatchObject({ whole: false, fault: { name: 'TAMPERED', key } });
    expect(store.objects.get(key)).toBe(wrong);
    store.objects.set(key, right);
    const report = { ...(await member())?.check, at: Instant.parse('2026-11-02T00:00:00.000Z'), faults: [] };
    await act('bank-a', { what: 'check', report, comparedKeys: [key] }, { what: 'resume' });
    store.keysRead.length = 0;
    later(HOUR);
    expect((await readBack('bank-a')).outcome).toBe('whole');
    expect(store.keysRead[0]).toBe(key);
    expect((await member()).state).toBe('active');
  });

  test.each([
    ['longer', Buffer.from('file 0 and more')],
    ['shorter', Buffer.from('file')],
    ['empty', Buffer.alloc(0)],
  ])('a file in a consortium member’s bucket that is %s is reported as TAMPERED', async (_, bytes) => {
    const { store, week, member } = await readable(1);
    const [key = ''] = [...store.objects.keys()].filter((each) => each.endsWith('.rlp'));
    store.objects.set(key, bytes);
    await week();
    expect((await member()).fault?.name).toBe('TAMPERED');
  });

  test('auditing a consortium member’s bucket stops reading an object that never ends', async () => {
    const { store, week, member } = await readable(1);
    store.read = async () =>
      (async function* () {
        for (;;) yield Buffer.alloc(1_000);
      })();
    await week();
    expect((await member()).fault?.name).toBe('TAMPERED');
  });

  test('a file missing from a consortium member’s bucket is reported, and not uploaded again', async () => {
    const { store, week, member, run } = await readable();
    const [key = ''] = [...store.objects.keys()].filter((each) => each.endsWith('.rlp'));
    store.objects.delete(key);
    await week();
    expect(await member()).toMatchObject({
      state: 'suspended',
      fault: { name: 'MISSING_AT_MEMBER', message: expect.stringContaining(key) },
    });
    await run();
    expect(store.objects.has(key)).toBe(false);
  });

  test('a member’s bucket is audited only if the member allows reads, and withdrawing that causes no error', async () => {
    const { store, readBack, member, join, later, storeOf } = await readable();
    await join('bank-b');
    expect((await readBack('bank-b')).outcome).toBe('idle');
    expect(storeOf('bank-b').keysRead).toEqual([]);
    store.grantsReads = false;
    later(DAY);
    for (let n = 0; n < READ_BACK_DAYS; n++, later(DAY)) await readBack('bank-a');
    expect(await member()).toMatchObject({ state: 'active', fault: null, check: { faults: [], reads: false } });
  });

  test('a consortium member whose bucket is unreachable is marked as degraded, and retried later', async () => {
    const { store, readBack, member, later } = await readable();
    store.fault = 'away';
    for (let n = 0; n < READ_BACK_DAYS && (await member()).state === 'active'; n++, later(DAY))
      await readBack('bank-a');
    expect(await member()).toMatchObject({ state: 'degraded', fault: { name: MemberUnavailable.name } });
  });

  test('the audit of a consortium member’s files starts over when it switches buckets', async () => {
    const { store, readBack, joinReadable, run, newest } = await readable();
    await readBack('bank-a');
    const before = await newest();
    const count = store.keysRead.length;
    await joinReadable('bank-a');
    await run();
    store.keysRead.length = 0;
    await readBack('bank-a');
    const after = await newest();
    expect([after?.seq, after?.since === before?.since]).toEqual([2, false]);
    expect(store.keysRead).toHaveLength(count);
  });
});

describe('a read-back record', () => {
  test('each audit result for a member’s bucket is signed, and hash-chained to the previous one', async () => {
    const { vault, readBack, later } = await readable();
    await readBack('bank-a');
    later(DAY);
    await readBack('bank-a');
    const [first, second] = [1, 2].map((n) => Buffer.from(vault.objects.get(`proofs/bank-a/0000000${n}.json`) ?? []));
    expect(JSON.parse(String(second)).previous).toBe(sha256(first ?? Buffer.of()));
    for (const [n, bytes] of [first, second].entries()) {
      expect(vault.objects.has(`proofs/bank-a/0000000${n + 1}-${sha256(bytes ?? Buffer.of())}.sig`)).toBe(true);
    }
  });

  test('an edited audit result for a consortium member’s bucket is refused', async () => {
    const { vault, readBack, later } = await readable();
    await readBack('bank-a');
    const key = 'proofs/bank-a/00000001.json';
    const edited = {
      ...JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString()),
      fault: null,
      whole: true,
      day: 99_999,
    };
    vault.objects.set(key, Buffer.from(toCanonicalBytes(edited)));
    later(DAY);
    await expect(readBack('bank-a')).rejects.toMatchObject({ name: 'NotADocument' });
  });

  test('auditing a member’s bucket also verifies files that the upload skipped as already present', async () => {
    const { store, joinReadable, run, week, status } = await readable();
    const put = store.put.bind(store);
    // A bucket does not look: it says no more than that the key is taken.
    store.put = async (...asked) => {
      const stored = await put(...asked);
      return stored.outcome === 'same' ? { outcome: 'there' } : stored;
    };
    await joinReadable('bank-a');
    await run();
    const { objects, unproven } = (await status()).totals;
    expect([unproven, unproven]).toEqual([objects, store.objects.size]);
    await week();
    expect((await status()).totals).toMatchObject({ objects, unproven: 0 });
    await week();
    expect((await status()).totals.unproven).toBe(0);
  });
});
