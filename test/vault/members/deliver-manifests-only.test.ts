import { describe, expect, test } from '@jest/globals';
import { evaluateMemberAlarms } from '#core/members/alarms.ts';
import { readDeliveredState } from '#vault/members/deliveries.ts';
import { readMember } from '#vault/members/members.ts';
import { readMemberStatusWithEstimate } from '#vault/members/status.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

const bytes = (text: string) => Buffer.from(text);
const isFile = (key: string) => key.endsWith('.rlp');
const bodies = (of: string, count: number) => Array.from({ length: count }, (_, n) => bytes(`${of} ${n}`));

/** A world in which what is put into each member's store is written down. */
function witnessFixture() {
  const fixture = createDeliveryFixture();
  const { act, storeOf, held, shared, vault } = fixture;
  const puts = new Map<string, string[]>();
  const join = async (member: string, ...wishes: { chainFiles: boolean }[]) => {
    await fixture.join(member);
    for (const wish of wishes) await act(member, { what: 'set', ...wish });
    const own: string[] = [];
    puts.set(member, own);
    storeOf(member).onPut = ({ key }) => void own.push(key);
  };
  const memberNow = async (member: string) => {
    const found = await readMember(vault, member);
    if (found === undefined) throw new Error(`there is no ${member}`);
    return found.value;
  };
  return {
    ...fixture,
    join,
    memberNow,
    take: (member: string, chainFiles: boolean) => act(member, { what: 'set', chainFiles }),
    /** What was put there since this was asked last. */
    putsOf: (member: string) => (puts.get(member) ?? []).splice(0).sort(),
    status: async (member: string) => readMemberStatusWithEstimate(vault, await memberNow(member)),
    cursor: async (member: string) => (await readDeliveredState(vault, await memberNow(member))).cursors['consortium'],
    lacks: (member: string) => shared().filter((key) => !held(member).includes(key)),
    /** Keys that its receipts list, each as often as they do. */
    listed: async (member: string) =>
      (await fixture.receipts(member)).flatMap(({ value }) => value.delivered.map(({ key }) => key)).sort(),
  };
}

describe('a member that takes no chain files', () => {
  test('a consortium member that opts out of block files still gets all manifests, and is up to date', async () => {
    const { history, join, run, held, shared, receipts, status, cursor } = witnessFixture();
    await history.seal(bytes('a'), bytes('b'));
    await history.seal(bytes('c'));
    await join('bank-a', { chainFiles: false });
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', totals: { files: 0 } } });
    expect(held('bank-a')).toEqual(shared().filter((key) => !isFile(key)));
    expect((await receipts('bank-a')).flatMap(({ value }) => value.delivered).map(({ kind }) => kind)).not.toContain(
      'file',
    );
    expect(await cursor('bank-a')).toMatchObject({ seq: 2, files: null });
    expect(await status('bank-a')).toMatchObject({ progress: 1, chains: [{ manifests: 0, blocks: 0 }] });
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', objects: 0 } });
  });

  test('a consortium member that takes only metadata gets each manifest after the files that it lists', async () => {
    const { history, join, run, putsOf, storeOf, vault } = witnessFixture();
    for (let n = 0; n < 5; n++) await history.seal(bytes(`${n}a`), bytes(`${n}b`));
    await join('bank-a', { chainFiles: false });
    const order: string[] = [];
    storeOf('bank-a').onPut = ({ key }) => void order.push(key);
    await run();
    expect(putsOf('bank-a')).toEqual([]);
    for (const key of order.filter((each) => /manifests\/\d+\.json$/.test(each))) {
      const { records, agreement } = JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString());
      for (const { key: cited } of [...records, agreement]) expect(order.slice(0, order.indexOf(key))).toContain(cited);
    }
  });

  test('a consortium member that opts in to block files gets all earlier ones, none twice', async () => {
    const { history, second, join, run, putsOf, take, shared, listed, status, cursor, lacks } = witnessFixture();
    for (let n = 0; n < 6; n++) await history.seal(bytes(`a ${n}`), bytes(`b ${n}`));
    await second.seal(bytes('c'));
    await join('bank-a', { chainFiles: false });
    await run();
    putsOf('bank-a');
    await take('bank-a', true);
    expect(await status('bank-a')).toMatchObject({
      progress: 0,
      chains: [{ block: null, manifests: 6, blocks: 12, behindSince: expect.any(String) }, { manifests: 1 }],
    });
    expect(await run({ objects: 5 })).toMatchObject({ 'bank-a': { outcome: 'more' } });
    expect([1, 2, 3, 4]).toContain((await cursor('bank-a'))?.files?.seq);
    await history.seal(bytes('new'));
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', totals: { files: 14 } } });
    const ofNew = (key: string) => /slot-7|manifests\/00000007/.test(key);
    expect(putsOf('bank-a')).toEqual(shared().filter((key) => isFile(key) || ofNew(key)));
    expect(await cursor('bank-a')).not.toHaveProperty('files');
    expect([lacks('bank-a'), await listed('bank-a')]).toEqual([[], shared()]);
    expect(await run()).toMatchObject({ 'bank-a': { objects: 0 } });
  });

  test('a consortium member that opts out of block files and back in gets only those it missed', async () => {
    const { history, join, run, putsOf, take, shared, held, listed } = witnessFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    await run();
    await take('bank-a', false);
    await history.seal(bytes('b'));
    await history.seal(bytes('c'));
    await run();
    expect(held('bank-a').filter(isFile)).toEqual(['chain/consortium/slot-1-block-0-0.rlp']);
    putsOf('bank-a');
    await take('bank-a', true);
    await run();
    expect(putsOf('bank-a')).toEqual(shared().filter((key) => /slot-[23]-.*\.rlp$/.test(key)));
    expect(await listed('bank-a')).toEqual(shared());
  });

  test('opting in or out of block files mid-upload sends a consortium member nothing twice', async () => {
    const { history, join, run, putsOf, take, shared, listed, lacks } = witnessFixture();
    await history.seal(...bodies('a', 30));
    await join('bank-a');
    for (const [chainFiles, objects] of [
      [true, 9] as const,
      [false, 9] as const,
      [true, 4] as const,
      [false, 1000] as const,
      [true, 7] as const,
      [false, 8] as const,
    ]) {
      await take('bank-a', chainFiles);
      await run({ objects });
      await history.seal(...bodies(`more ${chainFiles} ${objects}`, 3));
    }
    await take('bank-a', true);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect([lacks('bank-a'), putsOf('bank-a'), await listed('bank-a')]).toEqual([[], shared(), shared()]);
  });

  test('a consortium member that opts in to block files during a half-sent backup gets each file once', async () => {
    const { history, join, run, putsOf, take, shared, listed, cursor } = witnessFixture();
    for (let n = 0; n < 6; n++) await history.seal(...bodies(`${n}`, 2));
    await join('bank-a', { chainFiles: false });
    await run();
    await history.seal(...bodies('large', 30));
    await run({ objects: 9 });
    await take('bank-a', true);
    await run({ objects: 2 });
    expect(await cursor('bank-a')).toMatchObject({ seq: 6, files: { seq: expect.any(Number) } });
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect([putsOf('bank-a'), await listed('bank-a')]).toEqual([shared(), shared()]);
  });

  test('a consortium member’s opt-in or opt-out of block files applies to the running upload', async () => {
    const { history, join, run, held, storeOf, take, later, shared } = witnessFixture();
    for (let n = 0; n < 12; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    storeOf('bank-a').onPut = ({ key }) => {
      later(3);
      if (key.endsWith('00000003.json')) void take('bank-a', false);
    };
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    const files = held('bank-a').filter(isFile);
    expect([files.length >= 3, files.length <= 9]).toEqual([true, true]);
    expect(held('bank-a').filter((key) => !isFile(key))).toEqual(shared().filter((key) => !isFile(key)));
    storeOf('bank-a').onPut = () => {};
    await take('bank-a', true);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', objects: 12 - files.length } });
  });

  test('a damaged manifest fails the upload to a consortium member, but earlier manifests still arrive', async () => {
    const { history, vault, join, run, take, act, held } = witnessFixture();
    for (const body of ['a', 'b']) await history.seal(bytes(body));
    await join('bank-a');
    await join('bank-b');
    await run();
    await take('bank-a', false);
    await act('bank-b', { what: 'set', environmentBackupTarget: false });
    for (const body of ['c', 'd']) await history.seal(bytes(body));
    await run();
    await take('bank-a', true);
    await act('bank-b', { what: 'set', environmentBackupTarget: true });
    vault.objects.set('chain/consortium/manifests/00000004.json', bytes('{}'));
    await expect(run()).rejects.toMatchObject({ kind: 'violation' });
    expect(held('bank-b')).toContain('chain/consortium/manifests/00000003.json');
  });

  test('a consortium member that newly asks for old block files raises no alarm for not having them yet', async () => {
    const { history, join, run, take, later, status } = witnessFixture();
    await join('bank-a', { chainFiles: false });
    await history.seal(bytes('a'));
    await run();
    later(86_400 * 365);
    const alarms = async () => {
      const { member, lastReceiptAt, chains } = await status('bank-a');
      const watched = { ...member, lastReceiptAt, behindSince: chains.map(({ behindSince }) => behindSince) };
      return evaluateMemberAlarms(watched, new Date('2027-11-01T01:00:00Z'));
    };
    expect(await alarms()).toEqual({});
    await take('bank-a', true);
    expect(await alarms()).toEqual({});
  });

  test('a consortium member gets no block files if its manifests differ from the vault’s', async () => {
    const { history, join, run, take, held, vault } = witnessFixture();
    for (let n = 0; n < 3; n++) await history.seal(bytes(String(n)));
    await join('bank-a', { chainFiles: false });
    await run();
    await take('bank-a', true);
    // The vault was put back to an older state.
    for (const key of [...vault.objects.keys()]) if (/manifests\/00000003/.test(key)) vault.objects.delete(key);
    await expect(run()).rejects.toMatchObject({ name: 'HistoryDamaged' });
    expect(held('bank-a').filter(isFile)).toEqual([]);
  });
});
