import { describe, expect, test } from '@jest/globals';
import { parseMemberIdFromExecutionArn } from '#core/aws/deployed-names.ts';
import { ExecutionNameTaken } from '#core/aws/executions.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import { createRefusingDestination, validateAwsDestination } from '#core/members/destinations-on-aws.ts';
import { type Member, MemberId } from '#core/members/members.ts';
import { MAX_MEMBER_PAGES, MEMBERS_PER_PAGE, paginateMembers } from '#core/members/pages.ts';
import { run as startDeliveries } from '#lambdas/start-deliveries/run.ts';
import { readMember, readMembers } from '#vault/members/members.ts';
import { deliverOrThrow } from '../../support/members/deliver-or-throw.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { createDeployedDelivery } from '../../support/members/deployed-delivery.ts';
import { sharedToySigner } from '../../support/members/toy-deliveries.ts';

const bytes = (text: string) => Buffer.from(text);
describe('listing the members of a deployed network', () => {
  test('uploads are scheduled only for consortium members that lack files and have no upload running', async () => {
    const { history, join, register, act, look, turn, busy } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('whole', 'lacking', 'busy', 'off');
    await turn('whole');
    busy.add('busy');
    await act('off', { what: 'set', environmentBackupTarget: false });
    expect(await look()).toEqual({ pages: [['lacking']], members: 4, more: false });
    await act('new', { what: 'register', destination: { kind: 'folder', path: '/new' } });
    expect((await look()).pages).toEqual([['lacking', 'new']]);
    await register('whole');
    expect((await look()).pages).toEqual([['lacking', 'new', 'whole']]);
  });

  test('an up-to-date consortium member is scheduled for a bucket check after a week without one', async () => {
    const { history, join, look, turn, later } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('whole');
    await turn('whole');
    later(6 * 86_400);
    expect((await look()).pages).toEqual([]);
    later(86_400);
    expect((await look()).pages).toEqual([['whole']]);
    await turn('whole');
    expect((await look()).pages).toEqual([]);
  });

  test('a new upload is scheduled for a consortium member whose last one ended with files still missing', async () => {
    const { history, join, look, turn, busy } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('served', 'passed-over', 'at-work');
    for (const member of ['served', 'passed-over', 'at-work']) busy.add(member);
    const found = await look(async () => {
      await turn('served');
      busy.delete('served');
      busy.delete('passed-over');
    });
    expect(found.pages).toEqual([['passed-over']]);
  });

  test('a consortium member supplied from outside AWS gets an upload delay metric, but no upload from AWS', async () => {
    const { history, join, look, gauges, busy, elsewhere, later } = createDeployedDelivery();
    await join('folder', 'moved', 'lacking');
    await history.seal(bytes('a'));
    later(7200);
    busy.add('moved');
    elsewhere.add('folder');
    const found = await look(async () => {
      busy.delete('moved');
      elsewhere.add('moved');
    });
    expect(found).toEqual({ pages: [['lacking']], members: 3, more: false });
    expect(gauges).toMatchObject({ 'MemberLag folder': 7200, 'MemberLag moved': 7200, 'MemberLag lacking': 7200 });
  });

  test('the upload scheduler counts unhealthy consortium members, including damaged registrations', async () => {
    const { history, join, look, turn, gauges, storeOf, later, vault } = createDeployedDelivery();
    await join('fine', 'refusing', 'lagging', 'edited');
    later(60);
    await history.seal(bytes('a'));
    storeOf('refusing').fault = 'refuses';
    await turn('refusing');
    await turn('fine');
    const key = [...vault.objects.keys()].findLast((each) => each.startsWith('members/edited/')) ?? '';
    vault.objects.set(key, bytes('{}'));
    later(7 * 3600);
    await look();
    expect(gauges).toMatchObject({
      MembersSuspended: 2,
      MembersLagging: expect.any(Number),
      BackfillsStalled: expect.any(Number),
    });
    expect((gauges['MembersLagging'] ?? 0) + (gauges['BackfillsStalled'] ?? 0)).toBe(1);
  });

  test('a suspension pages by itself only while another one has raised the shared alarm', async () => {
    const { history, join, turn, gauges, storeOf, asked } = createDeployedDelivery();
    await join('fine', 'first', 'second');
    await history.seal(bytes('a'));
    for (const member of ['first', 'second']) storeOf(member).fault = 'refuses';
    await asked('second', { what: 'ask' });
    const reported = [];
    for (const member of ['fine', 'first', 'first', 'second', 'second']) {
      gauges['NewSuspensions'] = 0;
      await turn(member);
      reported.push(gauges['NewSuspensions']);
    }
    expect(reported).toEqual([0, 0, 0, 1, 0]);
  });

  test.each([
    [1, 1],
    [3, undefined],
  ])('%i hours after the last suspension has ended, the gauge of further ones is %s', async (hours, gauge) => {
    const { history, join, turn, gauges, storeOf, act, later } = createDeployedDelivery();
    await join('first', 'second');
    await history.seal(bytes('a'));
    for (const member of ['first', 'second']) storeOf(member).fault = 'refuses';
    await turn('first');
    await act('first', { what: 'leave' });
    later(hours * 3600);
    await turn('second');
    expect(gauges['NewSuspensions']).toBe(gauge);
  });

  test('per-member lag metrics are published only for consortium members whose uploads are late', async () => {
    const { history, join, act, look, turn, gauges, later } = createDeployedDelivery();
    await history.seal(bytes('a'), bytes('bcd'));
    await join('whole', 'part', 'off', 'new');
    for (const member of ['whole', 'part']) await turn(member);
    await act('off', { what: 'set', environmentBackupTarget: false });
    await history.seal(bytes('c'), bytes('d'));
    await turn('whole');
    later(7200);
    await look();
    const named = Object.fromEntries(Object.entries(gauges).filter(([name]) => name.startsWith('MemberL')));
    expect(named).toEqual({
      'MemberLag part': 7200,
      'MemberLagBlocks part': 2,
      'MemberLag new': 7200,
      'MemberLagBlocks new': 4,
    });
    expect(gauges).toMatchObject({ 'MemberFiles part': 2, 'MemberProgress part': 50, 'MemberProgress new': 0 });
    expect(gauges['MemberBytes part']).toBeGreaterThan(4);
  });

  test('finding the consortium members that lack files reads only their latest upload logs, in parallel', async () => {
    const { vault, history, join, look, turn } = createDeployedDelivery();
    const members = Array.from({ length: 8 }, (_, n) => `bank-${n}`);
    await join(...members);
    for (let n = 0; n < 4; n++) {
      await history.seal(bytes(String(n)));
      for (const member of members) await turn(member);
    }
    await history.seal(bytes('new'));
    const keys: string[] = [];
    let now = 0;
    let most = 0;
    const get = vault.get.bind(vault);
    vault.get = async (...asked) => {
      keys.push(asked[0]);
      now += 1;
      if (asked[0].startsWith('members/')) most = Math.max(most, now);
      await new Promise((done) => setTimeout(done, 1));
      return get(...asked).finally(() => {
        now -= 1;
      });
    };
    expect((await look()).pages.flat()).toHaveLength(members.length);
    // That it cites the one before it is looked at, too.
    const receipts = keys.filter((key) => /^deliveries\/bank-0\/\d+\.json$/.test(key));
    expect(receipts).toHaveLength(2);
    expect(most).toBeGreaterThan(members.length / 2);
  });

  test('a consortium member with damaged upload records is flagged, and delays no other', async () => {
    const { history, join, look, turn, gauges, vault } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('damaged', 'lacking');
    await turn('damaged');
    const key = [...vault.objects.keys()].findLast((each) => /^deliveries\/damaged\/\d+\.json$/.test(each)) ?? '';
    vault.objects.set(key, bytes('{}'));
    expect((await look()).pages).toEqual([['lacking']]);
    expect(gauges['MembersSuspended']).toBe(1);
  });

  test('uploads to members leave most of a new AWS account’s ten concurrent Lambdas for backups', async () => {
    const { history, join, look, busy } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join(...[...'abcde'].map((letter) => `bank-${letter}`));
    let waits = 0;
    const wait = async () => void (waits += 1);
    expect(await look(wait, 10)).toMatchObject({ pages: [['bank-a', 'bank-b', 'bank-c']], more: true });
    for (const other of ['x', 'y', 'z']) busy.add(other);
    expect([await look(wait, 10), waits]).toMatchObject([{ pages: [], more: true }, 1]);
    expect(await look(wait, 1000)).toMatchObject({ pages: [{ length: 5 }], more: false });
  });

  test('a list of consortium members too long for one Step Functions run is cut, and flagged as incomplete', () => {
    const count = MEMBERS_PER_PAGE * MAX_MEMBER_PAGES;
    const ids = Array.from({ length: count + 1 }, (_, n) => MemberId.parse(`${n}-`.padEnd(39, 'x') + String(n % 10)));
    const found = paginateMembers(ids);
    expect([found.pages.flat().length, found.more, paginateMembers(ids.slice(1)).more]).toEqual([count, true, false]);
    expect(Buffer.byteLength(JSON.stringify({ ...found, members: 10_000 }))).toBeLessThan(256 * 1024);
  });

  test('the workflow run that uploads to a consortium member is named after the member and the start minute', async () => {
    const started: [string, object][] = [];
    const start = async (name: string, input: object) => {
      started.push([name, input]);
      return name;
    };
    const clock = { now: () => new Date('2026-11-29T12:34:56Z') };
    await startDeliveries({ page: [MemberId.parse('bank-a')] }, { machine: { start }, clock });
    expect(started).toEqual([['bank-a_20261129T1234', { member: 'bank-a' }]]);
  });

  test('an upload to a member gets a numbered Step Functions execution name if its usual name is taken', async () => {
    const ended = ['bank-a_20261129T1234', 'bank-a_20261129T1234_2'];
    const started: string[] = [];
    const start = async (name: string) => {
      if (ended.includes(name)) throw new ExecutionNameTaken('taken', 'Take another.');
      started.push(name);
      return name;
    };
    const clock = { now: () => new Date('2026-11-29T12:34:56Z') };
    const page = ['bank-a', 'bank-b'].map((id) => MemberId.parse(id));
    expect(await startDeliveries({ page }, { machine: { start }, clock })).toEqual({ started: 2 });
    expect(started).toEqual(['bank-a_20261129T1234_3', 'bank-b_20261129T1234']);
    const arn = (name: string) => `arn:aws:states:eu-central-1:111111111111:execution:ledgerhold-acme_Delivery:${name}`;
    expect([...ended, ...started].map((name) => parseMemberIdFromExecutionArn(arn(name)))).toEqual([
      'bank-a',
      'bank-a',
      'bank-a',
      'bank-b',
    ]);
  });
});

describe('re-verifying members’ files on AWS', () => {
  test('files in a consortium member’s bucket are re-verified daily if the member allows reads', async () => {
    const { history, join, joinReadable, look, turn, later, storeOf } = createDeployedDelivery();
    await history.seal(bytes('a'), bytes('b'));
    await join('closed');
    await joinReadable('open');
    for (const member of ['closed', 'open']) await turn(member);
    const first = storeOf('open').keysRead.length;
    expect((await look()).pages).toEqual([]);
    let days = 0;
    for (later(86_400); days < 6; days += 1, later(86_400)) {
      expect((await look()).pages).toEqual([['open']]);
      await turn('open');
      expect((await look()).pages).toEqual([]);
    }
    expect([storeOf('open').keysRead.length > first, storeOf('closed').keysRead]).toEqual([true, []]);
    expect([...storeOf('open').keysRead].sort()).toEqual([...storeOf('open').objects.keys()].sort());
  });

  test('a changed file in a consortium member’s bucket suspends uploads to it, and counts toward an alarm', async () => {
    const { history, joinReadable, look, turn, later, storeOf, vault, gauges } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await joinReadable('open');
    await turn('open');
    for (const key of storeOf('open').objects.keys()) storeOf('open').objects.set(key, bytes('b'));
    for (let days = 0; days < 7; days += 1, later(86_400)) await turn('open');
    expect((await readMember(vault, 'open'))?.value).toMatchObject({ state: 'suspended', fault: { name: 'TAMPERED' } });
    await look();
    expect(gauges['MembersSuspended']).toBe(1);
  });

  test('the check of a consortium member’s bucket records whether it grants us read access', async () => {
    const { act, turn, vault, storeOf } = createDeployedDelivery();
    for (const [member, grantsReads] of [
      ['open', true],
      ['closed', false],
    ] as const) {
      storeOf(member).grantsReads = grantsReads;
      await act(member, { what: 'register', destination: { kind: 'folder', path: `/${member}` } });
      await turn(member);
      expect((await readMember(vault, member))?.value.check).toMatchObject({ faults: [], reads: grantsReads });
    }
  });
});

describe('one delivery run for one member', () => {
  test('a consortium member’s new bucket is checked before the first upload', async () => {
    const { history, act, turn, held, shared, vault, storeOf } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await act('bank-a', { what: 'register', destination: { kind: 'folder', path: '/bank-a' } });
    storeOf('bank-a').faults = [{ name: 'OVERWRITABLE', message: 'm', remedy: 'r' }];
    expect(await turn('bank-a')).toMatchObject({ outcome: 'off', more: false });
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({
      state: 'invited',
      check: { faults: [{ name: 'OVERWRITABLE' }] },
    });
    storeOf('bank-a').faults = [];
    await act(
      'bank-a',
      { what: 'register', destination: { kind: 'folder', path: '/bank-a' } },
      { what: 'set', environmentBackupTarget: true },
    );
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole', more: false });
    expect(held('bank-a')).toEqual(shared());
  });

  test('an upload to a consortium member stops at its time limit, and reports that files remain', async () => {
    const { history, join, turn, storeOf, later } = createDeployedDelivery();
    for (let n = 0; n < 5; n++) await history.seal(bytes(String(n)));
    await join('bank-a');
    storeOf('bank-a').onPut = () => later(20);
    expect(await turn('bank-a', 30_000)).toMatchObject({ outcome: 'more', more: true });
    storeOf('bank-a').onPut = () => {};
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole', more: false });
  });

  test('nothing is uploaded for an unknown consortium member', async () => {
    const { turn } = createDeployedDelivery();
    expect(await turn('nobody')).toMatchObject({ outcome: 'off', objects: 0 });
  });

  test('the upload Lambda skips a consortium member whose uploads run outside AWS', async () => {
    const { history, join, turn, storeOf, later, vault, elsewhere } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('folder');
    elsewhere.add('folder');
    later(8 * 86_400);
    storeOf('folder').faults = [{ name: 'NOT_ON_AWS', message: 'm', remedy: 'r' }];
    expect(await turn('folder')).toEqual({ outcome: 'off', more: false, objects: 0 });
    expect((await readMember(vault, 'folder'))?.value.state).toBe('active');
    expect(storeOf('folder').objects.size).toBe(0);
  });

  test('a consortium member’s bucket gets its weekly check even while uploads are still pending', async () => {
    const { history, join, turn, storeOf, later, vault } = createDeployedDelivery();
    await join('bank-a');
    for (let n = 0; n < 5; n++) await history.seal(bytes(String(n)));
    storeOf('bank-a').faults = [{ name: 'OVERWRITABLE', message: 'm', remedy: 'r' }];
    later(7 * 86_400);
    storeOf('bank-a').onPut = () => later(20);
    expect(await turn('bank-a', 30_000)).toMatchObject({ outcome: 'suspended', objects: 0 });
    expect((await readMember(vault, 'bank-a'))?.value.fault?.name).toBe('OVERWRITABLE');
  });

  test('the weekly check suspends a consortium member whose bucket allows overwrites', async () => {
    const { history, join, turn, storeOf, later, vault } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await join('bank-a');
    await turn('bank-a');
    storeOf('bank-a').faults = [{ name: 'OVERWRITABLE', message: 'm', remedy: 'r' }];
    later(6 * 86_400);
    await turn('bank-a');
    expect((await readMember(vault, 'bank-a'))?.value.state).toBe('active');
    later(86_400);
    await turn('bank-a');
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({
      state: 'suspended',
      fault: { name: 'OVERWRITABLE' },
    });
  });
});

describe('destinations of a deployed delivery', () => {
  const to = (destination: Member['destination']) => ({ member: 'bank-a', destination }) as Member;
  const bucket = { kind: 'bucket', bucket: 'b-1', region: 'eu-central-1', account: '333333333333' } as const;

  test('the upload Lambda writes only to a bucket in the member’s configured AWS account', () => {
    expect(validateAwsDestination(to(bucket), { 'bank-a': '333333333333' })).toEqual(bucket);
    const faultOf = (
      destination: Member['destination'],
      accounts: Record<string, string> = { 'bank-a': '333333333333' },
    ) => {
      const found = validateAwsDestination(to(destination), accounts);
      return 'name' in found ? found.name : found;
    };
    expect(faultOf(bucket, { 'bank-a': '444444444444', 'bank-b': '333333333333' })).toBe('ANOTHER_OWNER');
    expect(faultOf(bucket, { 'bank-b': '333333333333' })).toBe('ANOTHER_OWNER');
    expect(faultOf({ ...bucket, endpoint: 'http://169.254.169.254' })).toBe('NOT_ON_AWS');
    expect(faultOf({ kind: 'folder', path: '/tmp' })).toBe('NOT_ON_AWS');
    expect(faultOf(null)).toBe('NOT_ON_AWS');
  });

  test('only consortium members with a bucket in their configured account get uploads from AWS', () => {
    const others = [{ ...bucket, endpoint: 'http://127.0.0.1' }, { kind: 'folder', path: '/tmp' } as const, null];
    expect([bucket, ...others].map(isAwsBucketDestination)).toEqual([true, false, false, false]);
  });

  test('a consortium member is suspended if its bucket is outside its configured AWS account', async () => {
    const { history, join, run, vault, registry } = createDeliveryFixture();
    await history.seal(bytes('a'));
    await join('bank-a');
    const fault = { name: 'ANOTHER_OWNER', message: 'm', remedy: 'r' };
    const members = (await readMembers(vault)).members.map(({ value }) => value);
    const ports = { ...registry, signer: sharedToySigner, signal: AbortSignal.any([]) };
    const [end] = await deliverOrThrow(
      { ...ports, openDestination: () => createRefusingDestination('x', fault) },
      members,
    );
    expect(end).toMatchObject({ outcome: 'suspended', objects: 0, fault });
    expect(await createRefusingDestination('x', fault).check()).toEqual([fault]);
    expect(await run()).toMatchObject({ 'bank-a': { outcome: 'suspended' } });
  });
});

describe('a member’s change during its delivery', () => {
  test('if a consortium member changes its settings during an upload, another upload follows', async () => {
    const { history, second, join, asked, turn, held, shared, storeOf } = createDeployedDelivery();
    await history.seal(bytes('a'));
    await second.seal(bytes('z'));
    await join('bank-a');
    await asked('bank-a', { what: 'set', chains: ['second'] });
    storeOf('bank-a').fault = 'away';
    expect(await turn('bank-a')).toMatchObject({ outcome: 'failed', more: false });
    storeOf('bank-a').fault = undefined;
    await asked('bank-a', { what: 'register', destination: { kind: 'folder', path: '/bank-a' } });
    await asked('bank-a', { what: 'set', environmentBackupTarget: true });
    storeOf('bank-a').onPut = ({ key }) => {
      if (key.endsWith('.rlp')) void asked('bank-a', { what: 'set', chains: null });
    };
    expect(await turn('bank-a')).toMatchObject({ outcome: 'more', more: true });
    expect(held('bank-a').filter((key) => key.startsWith('chain/consortium/'))).toEqual([]);
    expect(await turn('bank-a')).toMatchObject({ outcome: 'whole', more: false });
    expect(held('bank-a')).toEqual(shared());
  });

  test('an upload is put off, not failed, if a member switches buckets while its bucket is being checked', async () => {
    const { history, asked, turn, storeOf, vault } = createDeployedDelivery();
    await history.seal(bytes('a'));
    const register = (path: string) => asked('bank-a', { what: 'register', destination: { kind: 'folder', path } });
    await register('/bank-a');
    const store = storeOf('bank-a');
    store.check = async () => (await register('/another'), []);
    expect(await turn('bank-a')).toEqual({ outcome: 'off', objects: 0, more: true });
    store.check = async () => [];
    expect(await turn('bank-a')).toMatchObject({ outcome: 'off', more: false });
    expect((await readMember(vault, 'bank-a'))?.value).toMatchObject({ state: 'checked', check: { faults: [] } });
  });
});
