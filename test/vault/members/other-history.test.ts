import { describe, expect, test } from '@jest/globals';
import type { Member } from '#core/members/members.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getChainManifestKey, getDestinationMarkerKey } from '#vault/layout/layout.ts';
import { hashDestinationUrl } from '#vault/members/deliveries.ts';
import { readMember } from '#vault/members/members.ts';
import { findRunsOnlyAtMember } from '#vault/members/newer-copy.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { createToySigner, sharedToySigner } from '../../support/members/toy-deliveries.ts';

type World = ReturnType<typeof createDeliveryFixture>;

/** A new vault of the same network, whose member still has the files of the first one. */
async function deployedAgain(): Promise<{ readonly before: World; readonly now: World }> {
  const before = createDeliveryFixture();
  const now = createDeliveryFixture();
  await before.history.seal(Buffer.from('a'));
  await before.join('bank-a');
  await before.run();
  await now.history.seal(Buffer.from('another'));
  for (const [key, bytes] of before.storeOf('bank-a').objects) now.storeOf('bank-a').objects.set(key, bytes);
  return { before, now };
}

describe('a destination that another vault has filled', () => {
  /** S3 says only that a key is taken. */
  const asBucket = (store: ReturnType<World['storeOf']>): void => {
    const put = store.put.bind(store);
    store.put = async (item, ...rest) => (store.objects.has(item.key) ? { outcome: 'there' } : put(item, ...rest));
  };

  test('a member’s readable bucket that holds another vault’s backups is reported, and gets no uploads', async () => {
    const { before, now } = await deployedAgain();
    now.storeOf('bank-a').grantsReads = true;
    asBucket(now.storeOf('bank-a'));
    const refused = { outcome: 'suspended', objects: expect.any(Number), fault: { name: 'OTHER_HISTORY' } };
    for (let attempt = 0; attempt < 2; attempt += 1) {
      now.later(1);
      await now.join('bank-a');
      expect(await now.run()).toMatchObject({ 'bank-a': refused });
      expect(now.held('bank-a')).toEqual(before.held('bank-a'));
      expect(await now.receipts('bank-a')).toEqual([]);
    }
  });

  test('a member’s write-only bucket that holds another vault’s backups gets no uploads', async () => {
    const { before, now } = await deployedAgain();
    const store = now.storeOf('bank-a');
    asBucket(store);
    const refused = { outcome: 'suspended', objects: 0, fault: { name: 'OTHER_HISTORY' } };
    for (let attempt = 0; attempt < 2; attempt += 1) {
      now.later(1);
      await now.join('bank-a');
      expect(await now.run()).toMatchObject({ 'bank-a': refused });
      expect(now.held('bank-a')).toEqual(before.held('bank-a'));
      expect(await now.receipts('bank-a')).toEqual([]);
    }
    // The member empties it.
    store.objects.clear();
    await now.join('bank-a');
    expect(await now.run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
  });

  test('a consortium member is suspended if it switches to a bucket with another vault’s backups', async () => {
    const { before, now } = await deployedAgain();
    const store = now.storeOf('bank-a');
    const there = [...store.objects];
    store.objects.clear();
    asBucket(store);
    await now.join('bank-a');
    expect(await now.run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    store.url = 'file:///elsewhere';
    store.objects.clear();
    for (const [key, bytes] of there) store.objects.set(key, bytes);
    await now.join('bank-a');
    expect(await now.run()).toMatchObject({ 'bank-a': { outcome: 'suspended', fault: { name: 'OTHER_HISTORY' } } });
    expect(now.held('bank-a')).toEqual(before.held('bank-a'));
  });

  test('one member’s bucket holding another vault’s backups does not block uploads to other members', async () => {
    const { now } = await deployedAgain();
    asBucket(now.storeOf('bank-a'));
    now.storeOf('bank-a').grantsReads = true;
    await now.join('bank-a', 'bank-b');
    expect(await now.run()).toMatchObject({ 'bank-a': { outcome: 'suspended' }, 'bank-b': { outcome: 'whole' } });
    expect(now.held('bank-b')).toEqual(now.shared());
  });

  test('uploads to a consortium member resume after an earlier upload arrived but was not logged', async () => {
    const { history, join, run, storeOf, vault, held, shared } = createDeliveryFixture();
    await history.seal(Buffer.from('a'));
    await join('bank-a');
    await run();
    for (const key of vault.objects.keys()) if (key.startsWith('deliveries/')) vault.objects.delete(key);
    asBucket(storeOf('bank-a'));
    await history.seal(Buffer.from('b'));
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
  });

  test('uploads continue to a re-registered bucket that an older Ledgerhold release wrote to', async () => {
    const { history, join, run, storeOf, vault, held, shared } = createDeliveryFixture();
    await history.seal(Buffer.from('a'));
    await join('bank-a');
    await run();
    for (const key of vault.objects.keys()) if (key.startsWith('begun/')) vault.objects.delete(key);
    asBucket(storeOf('bank-a'));
    await join('bank-a');
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
  });

  test('verify notes that an older release uploaded to a member’s bucket without checking its contents', async () => {
    const { history, join, run, storeOf, vault } = createDeliveryFixture();
    await history.seal(Buffer.from('a'));
    await join('bank-a');
    storeOf('bank-a').objects.set('format.json', vault.objects.get('format.json') ?? Buffer.of());
    asBucket(storeOf('bank-a'));
    // That release did not look.
    const begun = getDestinationMarkerKey('bank-a', hashDestinationUrl(storeOf('bank-a').url), 'begun');
    vault.objects.set(begun, Buffer.from('{}'));
    await run();
    vault.objects.delete(begun);
    const publicKeys = [await sharedToySigner.publicKeyPem()];
    const { members } = await verifyVault({ vault, publicKeys, lookupProtocol: getProtocol, depth: 'structure' });
    const note = { level: 'note', code: 'PLACE_UNCHECKED', text: expect.stringContaining('not checked') };
    expect(members).toMatchObject([{ member: 'bank-a', status: 'proven', findings: [note] }]);
  });

  test('uploads succeed to a member’s bucket that holds only the vault’s format.json', async () => {
    const { history, join, run, storeOf, vault, held, shared } = createDeliveryFixture();
    await history.seal(Buffer.from('a'));
    await join('bank-a');
    const store = storeOf('bank-a');
    store.grantsReads = true;
    store.objects.set('format.json', vault.objects.get('format.json') ?? Buffer.of());
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole' } });
    expect(held('bank-a')).toEqual(shared());
  });
});

describe('a copy that is newer than the vault', () => {
  const isOfHistory = (key: string): boolean => /^(chain\/|keys\/|format\.json)/.test(key);

  /** The member has manifests 1 to 6. The vault is as it was after the first, with or without its registry and receipts. */
  async function setBack(keeps: 'everything' | 'the history', rotates = false) {
    const before = createDeliveryFixture();
    const now = createDeliveryFixture();
    await now.history.seal(Buffer.from('a'));
    await now.joinReadable('bank-a');
    await now.run();
    // Its first manifest has the same bytes.
    await before.history.seal(Buffer.from('a'));
    if (rotates) Object.assign(before.history, { endorser: sharedToySigner, signer: createToySigner() });
    for (const body of 'bcdef') await before.history.seal(Buffer.from(body));
    const store = now.storeOf('bank-a');
    for (const [key, bytes] of before.vault.objects) if (!store.objects.has(key)) store.objects.set(key, bytes);
    if (keeps === 'the history') {
      for (const key of now.vault.objects.keys()) if (!isOfHistory(key)) now.vault.objects.delete(key);
      await now.joinReadable('bank-a');
    }
    const written: string[] = [];
    store.onPut = ({ key }) => void written.push(key);
    return { now, store, written };
  }

  test.each([
    ['the history', 0],
    ['the history', 1],
    ['the history', 9],
    ['everything', 1],
  ] as const)(
    'an outdated vault uploads nothing to a member that has newer backups (%s survived, %i backups since)',
    async (keeps, runs) => {
      const { now, written } = await setBack(keeps);
      for (let run = 0; run < runs; run++) await now.history.seal(Buffer.from(`other ${run}`));
      const fault = {
        name: 'VaultOutdated',
        message: expect.stringContaining(getChainManifestKey('consortium', 6)),
        remedy: expect.stringMatching(/ledgerhold catch-up/),
      };
      const registry = await readMember(now.vault, 'bank-a');
      await expect(now.run()).rejects.toMatchObject(fault);
      expect(written).toEqual([]);
      expect(await readMember(now.vault, 'bank-a')).toEqual(registry);
    },
  );

  test('all uploads stop if one consortium member has newer backups than the vault', async () => {
    const { now } = await setBack('everything');
    await now.join('bank-b');
    await now.history.seal(Buffer.from('other'));
    await expect(now.run()).rejects.toMatchObject({ name: 'VaultOutdated' });
    expect(now.held('bank-b').filter((key) => key.startsWith('chain/'))).toEqual([]);
  });

  test('a consortium member with newer backups than the vault is detected before any backup or upload', async () => {
    const { now, store } = await setBack('everything');
    const member = (await readMember(now.vault, 'bank-a'))?.value as Member;
    const found = await findRunsOnlyAtMember(now.vault, member, store, AbortSignal.any([]));
    expect(found?.message).toContain(getChainManifestKey('consortium', 6));
  });

  test('a consortium member gets no uploads if it has newer backups signed by an unknown key', async () => {
    const { now, written } = await setBack('the history', true);
    await now.history.seal(Buffer.from('other'));
    expect(await now.run()).toMatchObject({ 'bank-a': { fault: { name: 'OTHER_HISTORY' } } });
    expect(written).toEqual([]);
  });

  test('unsigned manifests in a consortium member’s bucket count as tampering, not as newer backups', async () => {
    const { now, store } = await setBack('the history');
    for (const key of store.objects.keys()) if (key.endsWith('.sig')) store.objects.delete(key);
    await now.history.seal(Buffer.from('other'));
    expect(await now.run()).toMatchObject({ 'bank-a': { fault: { name: 'TAMPERED' } } });
  });
});
