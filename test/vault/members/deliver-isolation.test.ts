import { describe, expect, test } from '@jest/globals';
import { HistoryDamaged } from '#core/chain/chain.ts';
import type { Member } from '#core/members/members.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { NotADocument, putSigned } from '#vault/logs/documents.ts';
import { runDestinationCheck } from '#vault/members/check.ts';
import { type DeliverPorts } from '#vault/members/deliver.ts';
import { readMember } from '#vault/members/members.ts';
import { deliverOrThrow } from '../../support/members/deliver-or-throw.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { createToySigner, sharedToySigner } from '../../support/members/toy-deliveries.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const bytes = (text: string) => Buffer.from(text);

describe('a fault in one chain, member or registration', () => {
  test.each([
    'chain/consortium/manifests/00000002.json',
    'chain/consortium/records/slot-2-block-1-1.rlp.json',
    'chain/consortium/slot-2-block-1-1.rlp',
    'chain/consortium/runs/slot-2/1/agreement.json',
  ])('other chains are still uploaded to consortium members if %s is missing', async (key) => {
    const { vault, history, second, join, run, held, shared, act } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await history.seal(bytes('b'));
    await history.seal(bytes('d'));
    await second.seal(bytes('c'));
    await join('bank-a', 'bank-b');
    vault.objects.delete(key);
    await expect(run()).rejects.toMatchObject({ kind: 'violation', message: expect.stringContaining(key) });
    const sound = shared().filter((each) => !/(slot-[23]|0000000[23])/.test(each) || each.startsWith('chain/second/'));
    expect(held('bank-a')).toEqual(expect.arrayContaining(sound));
    expect(held('bank-a')).not.toContain('chain/consortium/manifests/00000002.json');
    await act('bank-b', { what: 'set', chains: ['second'] });
    expect((await readMember(vault, 'bank-b'))?.value.state).toBe('active');
  });

  test('damage in our vault is not blamed on a consortium member, and delays no other chain', async () => {
    const { history, second, join, run, held, storeOf, vault } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await second.seal(bytes('c'));
    await join('bank-a');
    storeOf('bank-a').onPut = ({ key }) => {
      if (key.endsWith('slot-1-block-0-0.rlp') && key.includes('consortium')) throw new HistoryDamaged(key, 'Mend it.');
    };
    await expect(run()).rejects.toBeInstanceOf(HistoryDamaged);
    expect(held('bank-a')).toContain('chain/second/manifests/00000001.json');
    expect(held('bank-a')).not.toContain('chain/consortium/manifests/00000001.json');
    expect((await readMember(vault, 'bank-a'))?.value.state).toBe('active');
  });

  test('one consortium member’s damaged upload log is reported, and the others still get their files', async () => {
    const { vault, history, join, run, held, shared } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a', 'bank-b');
    await run();
    await history.seal(bytes('b'));
    vault.objects.set('deliveries/bank-a/00000001.json', bytes('{}'));
    await expect(run()).rejects.toBeInstanceOf(NotADocument);
    expect(held('bank-b')).toEqual(shared());
    expect(held('bank-a')).not.toContain('chain/consortium/manifests/00000002.json');
  });

  test('if one consortium member’s settings break mid-upload, the others still get their files', async () => {
    const { vault, history, join, run, held, shared, storeOf, later } = createDeliveryFixture();
    for (let n = 0; n < 8; n++) await history.seal(bytes(String(n)));
    await join('bank-a', 'bank-b');
    storeOf('bank-a').onPut = () => {
      later(3);
      vault.objects.set('members/bank-a/00000003.json', bytes('{}'));
    };
    await expect(run()).rejects.toBeInstanceOf(NotADocument);
    expect(held('bank-b')).toEqual(shared());
    expect(held('bank-a').length).toBeLessThan(shared().length);
  });

  test('a delivery stops when its member is suspended, and the others go on', async () => {
    const { history, join, run, held, shared, storeOf, later, act } = createDeliveryFixture();
    for (let n = 0; n < 8; n++) await history.seal(bytes(String(n)));
    await join('bank-a', 'bank-b');
    const store = storeOf('bank-a');
    const put = store.put.bind(store);
    let suspending: Promise<unknown> | undefined;
    store.put = async (...args) => {
      await (suspending ??= act('bank-a', { what: 'suspend', fault: { name: 'X', message: 'm', remedy: 'r' } }));
      later(6);
      return put(...args);
    };
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'off' }, 'bank-b': { outcome: 'whole' } });
    expect(held('bank-a').length).toBeLessThan(shared().length / 2);
  });

  test('a hanging upload to one consortium member delays no other member', async () => {
    const { history, join, run, held, shared, storeOf, later } = createDeliveryFixture();
    const time = new VirtualTime();
    await history.seal(bytes('a'));
    await join('bank-a', 'bank-b');
    storeOf('bank-a').fault = 'hangs';
    expect(await time.drive(run({}, undefined, time))).toMatchObject({ 'bank-a': { outcome: 'failed' } });
    later(3600);
    await history.seal(bytes('b'));
    const began = time.now();
    const whole = Promise.withResolvers<number>();
    storeOf('bank-b').onPut = ({ key }) => {
      if (key === 'chain/consortium/manifests/00000002.json') whole.resolve(time.now());
    };
    const ends = await time.drive(run({}, undefined, time));
    expect(await whole.promise).toBe(began);
    expect(ends).toMatchObject({ 'bank-a': { outcome: 'failed' }, 'bank-b': { outcome: 'whole' } });
    expect(held('bank-b')).toEqual(shared());
  });

  test('each consortium member’s upload result is reported as soon as it is known', async () => {
    const { vault, history, join, run, storeOf } = createDeliveryFixture();
    const time = new VirtualTime();
    await history.seal(bytes('a'));
    await join('bank-a', 'bank-b', 'bank-c', 'bank-d');
    await run();
    await history.seal(bytes('b'));
    vault.objects.set('deliveries/bank-d/00000001.json', bytes('{}'));
    storeOf('bank-b').fault = 'hangs';
    const arrived: unknown[] = [];
    const onArrived: DeliverPorts['onArrived'] = (member, end) => arrived.push([member, end?.outcome]);
    await time.drive(run({}, undefined, time, { onArrived }).catch(() => {}));
    expect(arrived.slice(0, 3).toSorted()).toEqual([
      ['bank-a', 'whole'],
      ['bank-c', 'whole'],
      ['bank-d', undefined],
    ]);
    expect(arrived.slice(3)).toEqual([['bank-b', 'failed']]);
  });

  test('a failed upload to a consortium member’s old bucket does not count against its new bucket', async () => {
    const { vault, history, join, run, storeOf, register, act, held, shared } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a', 'bank-b');
    storeOf('bank-a').fault = 'refuses';
    let joining: Promise<void> | undefined;
    storeOf('bank-a').onPut = () => {
      joining ??= join('bank-a');
    };
    storeOf('bank-b').fault = 'away';
    storeOf('bank-b').onPut = () => void act('bank-b', { what: 'set', environmentBackupTarget: false });
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'off' }, 'bank-b': { outcome: 'off' } });
    await joining;
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({ state: 'active', fault: null });
    storeOf('bank-a').fault = undefined;
    storeOf('bank-a').onPut = () => {};
    await run();
    expect(held('bank-a')).toEqual(shared());
    await register('bank-b');
  });

  test('a bucket check is discarded if the consortium member registers another bucket meanwhile', async () => {
    const { vault, register, registry, storeOf, act } = createDeliveryFixture();
    await register('bank-a');
    const before = (await readMember(vault, 'bank-a'))?.value as Member;
    await act('bank-a', { what: 'register', destination: { kind: 'folder', path: '/elsewhere' } });
    const ports = { ...registry, openDestination: () => storeOf('bank-a') };
    await expect(runDestinationCheck(ports, before)).rejects.toMatchObject({ name: 'MemberActRefused' });
    expect((await readMember(vault, 'bank-a'))?.value.state).toBe('invited');
  });

  test('a consortium member that re-registers during an upload gets no file twice', async () => {
    const { vault, history, join, run, registry, openDestination } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const old = (await readMember(vault, 'bank-a'))?.value;
    await join('bank-a');
    await run();
    const signal = AbortSignal.any([]);
    await deliverOrThrow(
      { ...registry, signer: sharedToySigner, openDestination, signal },
      old === undefined ? [] : [old],
    );
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'whole', objects: 0 } });
  });
});

describe('what is delivered', () => {
  test('private files are never sent to consortium members, even if a manifest lists them', async () => {
    const { vault, history, join, run, held } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const key = 'sets/validator/identities.json';
    vault.objects.set(key, bytes('secret'));
    const first = JSON.parse(
      Buffer.from(vault.objects.get('chain/consortium/manifests/00000001.json') ?? []).toString(),
    );
    const previous = sha256(vault.objects.get('chain/consortium/manifests/00000001.json') ?? bytes(''));
    await putSigned(vault, sharedToySigner, 'chain/consortium/manifests/00000002.json', {
      ...first,
      seq: 2,
      previous,
      records: [],
      agreement: { key, sha256: sha256(bytes('secret')) },
    });
    await expect(run()).rejects.toBeInstanceOf(HistoryDamaged);
    expect(held('bank-a')).toContain('chain/consortium/manifests/00000001.json');
    expect(held('bank-a')).not.toContain(key);
  });

  test('a manifest that breaks the hash chain is not uploaded to a consortium member', async () => {
    const { vault, history, join, run, held } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    await run();
    const first = JSON.parse(
      Buffer.from(vault.objects.get('chain/consortium/manifests/00000001.json') ?? []).toString(),
    );
    const other = { ...first, seq: 2, previous: '0'.repeat(64), records: [] };
    await putSigned(vault, sharedToySigner, 'chain/consortium/manifests/00000002.json', other);
    await expect(run()).rejects.toBeInstanceOf(HistoryDamaged);
    expect(held('bank-a')).not.toContain('chain/consortium/manifests/00000002.json');
  });

  test('a consortium member gets a new signing key’s public key before anything signed with it', async () => {
    const signer = createToySigner();
    const { history, join, run, storeOf } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const order: string[] = [];
    let sealing: Promise<void> | undefined;
    storeOf('bank-a').onPut = ({ key }) => {
      order.push(key);
      history.signer = signer;
      sealing ??= history.seal(bytes('b'));
    };
    await run();
    await sealing;
    await run();
    expect(order.indexOf(`keys/${await signer.fingerprint()}.pem`)).toBeGreaterThan(0);
    expect(order.indexOf(`keys/${await signer.fingerprint()}.pem`)).toBeLessThan(
      order.indexOf('chain/consortium/manifests/00000002.json'),
    );
  });

  test('a retried upload to a consortium member is refused if the file has changed in the vault meanwhile', async () => {
    const { vault, history, join, run, storeOf, held } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const key = 'chain/consortium/slot-1-block-0-0.rlp';
    const store = storeOf('bank-a');
    const put = store.put.bind(store);
    store.put = async (item, body, signal) => {
      if (item.key !== key) return put(item, body, signal);
      for await (const _ of body()) vault.objects.set(key, bytes('z'));
      return put(item, body, signal);
    };
    await expect(run()).rejects.toBeInstanceOf(HistoryDamaged);
    expect(held('bank-a')).not.toContain(key);
  });
});

describe('protection against a tampered vault', () => {
  const fixture = async () => {
    const made = createDeliveryFixture();
    await made.history.seal(Buffer.from('a'));
    await made.join('bank-a');
    return made;
  };

  test.each([
    [
      'a private key under the name of a public one',
      'keys/%.pem',
      '-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----\n',
    ],
    ['a public key under the name of another', 'keys/%.pem', generateKeys().publicKey],
    ['an invalid key endorsement', 'keys/%.endorsed-by-%.sig', 'secret'],
  ])('uploads to consortium members stop with an error if the vault contains %s', async (_, name, text) => {
    const { vault, run, storeOf, held } = await fixture();
    const key = name.replaceAll('%', 'a'.repeat(64));
    vault.objects.set(key, Buffer.from(text));
    await expect(run()).rejects.toThrow(key);
    expect([...storeOf('bank-a').objects.values()].some((bytes) => Buffer.from(bytes).includes('secret'))).toBe(false);
    expect(held('bank-a').filter((each) => each === key || each.startsWith('chain/'))).toEqual([]);
  });

  test('uploads fail if the vault was rolled back and lacks backups that a consortium member already has', async () => {
    const { vault, history, run } = await fixture();
    const older = new Map(vault.objects);
    await history.seal(Buffer.from('b'));
    await run();
    const kept = [...vault.objects].filter(([key]) => /^(members|deliveries)\//.test(key));
    vault.objects.clear();
    for (const [key, bytes] of [...older, ...kept]) vault.objects.set(key, bytes);
    await expect(run()).rejects.toThrow('chain/consortium/manifests/00000002.json');
  });
});
