import { expect, test } from '@jest/globals';
import { MemberId } from '#core/members/members.ts';
import type { MemberFacts } from '#core/members/phase.ts';
import { judgeMember, type Viewpoint } from '#core/members/standing.ts';
import { Instant } from '#core/names.ts';

const toTime = (time: string) => Instant.parse(`2026-11-01T${time}:00.000Z`);
const fault = (name: string) => ({ name, message: 'it is so', remedy: 'Mend it.' });
const LAG = { node: 'chain', block: 9, head: 9, blocks: 0, manifests: 0, behindSince: null };
const BEHIND = [{ ...LAG, head: 19, blocks: 10, manifests: 1, behindSince: toTime('09:00') }];
const FOLDER = { kind: 'folder', path: '/mnt/bank-a' } as const;

const ACTIVE: MemberFacts = {
  member: MemberId.parse('bank-a'),
  at: toTime('08:00'),
  state: 'active',
  destination: { kind: 'bucket', bucket: 'bank-a-chain', region: 'eu-west-1', account: '222222222222' },
  environmentBackupTarget: true,
  targetSince: toTime('08:00'),
  chains: null,
  chainFiles: true,
  check: { at: toTime('08:00'), faults: [] },
  checkWanted: false,
  fault: null,
  retry: null,
  lastReceiptAt: toTime('08:30'),
  readBack: null,
  behind: [LAG],
};

const judge = (facts: Partial<MemberFacts>, viewpoint: Partial<Viewpoint> = {}) =>
  judgeMember(
    { ...ACTIVE, ...facts },
    { reader: 'operator', now: new Date(toTime('09:00')), isDeployed: false, ...viewpoint },
  );

const FAILING = {
  state: 'degraded',
  fault: fault('MemberUnavailable'),
  retry: { failures: 1, at: toTime('09:02') },
} as const;

const READ = { at: toTime('08:40'), faults: [], reads: true };
const failReadBack = (time: string) =>
  ({ at: toTime(time), fault: { name: 'TAMPERED', key: 'file' } }) as MemberFacts['readBack'];

test.each<[string, Partial<MemberFacts>, string]>([
  ['is in order', {}, 'complete'],
  ['lacks a backup', { behind: BEHIND }, 'behind'],
  ['lacks a backup of one of two chains', { behind: [LAG, ...BEHIND] }, 'behind'],
  ['gets no blocks', { chainFiles: false }, 'manifests-only'],
  ['does not answer', FAILING, 'unconfirmed'],
  ['has failed its check', { check: { at: toTime('08:50'), faults: [fault('EMPTIED')] } }, 'unconfirmed'],
  ['has failed a read-back since its check', { check: READ, readBack: failReadBack('08:50') }, 'unconfirmed'],
  ['has failed a read-back that no check has repeated', { readBack: failReadBack('07:50') }, 'unconfirmed'],
  ['has passed a check of its files since a read-back', { check: READ, readBack: failReadBack('07:50') }, 'complete'],
  ['has a lag that is unknown', { behind: null }, 'unconfirmed'],
])('the copy of a member that %s', (_, facts, copy) => {
  expect(judge(facts).copy).toBe(copy);
});

test('a fault and its advice end with a later check that passes', () => {
  const suspended = { state: 'suspended', fault: fault('ACCESS_DENIED') } as const;
  expect(judge({ ...suspended, checkWanted: true })).toMatchObject({ phase: 'stopped', faults: [suspended.fault] });
  expect(judge(suspended)).toMatchObject({
    phase: 'repaired',
    faults: [],
    next: { argv: ['members', 'resume', 'bank-a'] },
  });
});

test('a later check that fails repairs nothing', () => {
  const check = { at: toTime('08:50'), faults: [fault('EMPTIED')] };
  const standing = judge({ state: 'suspended', fault: fault('ACCESS_DENIED'), check });

  expect(standing).toMatchObject({ phase: 'stopped', faults: check.faults });
});

test.each<[string, Partial<MemberFacts>, Partial<Viewpoint>, string | null]>([
  ['a retry under serve', FAILING, { serveSeconds: 60 }, toTime('09:02')],
  ['a retry on AWS', FAILING, { isDeployed: true }, toTime('10:02')],
  ['a retry without a scheduler', FAILING, { serveSeconds: null }, null],
  ['a retry during a pause', { ...FAILING, environmentBackupTarget: false }, { serveSeconds: 60 }, null],
  ['a new backup under serve', { behind: BEHIND }, { serveSeconds: 60 }, toTime('09:01')],
  ['a folder beside a stack', { behind: BEHIND, destination: FOLDER }, { isDeployed: true }, null],
  ['a disabled member', { behind: BEHIND, isDisabled: true }, { serveSeconds: 60 }, null],
])('the time of the next delivery for %s', (_, facts, viewpoint, at) => {
  expect(judge(facts, viewpoint).nextDeliveryAt).toBe(at);
});

test('without a scheduler, the operator is told to deliver', () => {
  expect(judge({ behind: BEHIND }, { serveSeconds: null }).next?.argv).toEqual(['deliver', '--member', 'bank-a']);
  expect(judge({ behind: BEHIND }, { serveSeconds: 60 }).next).toBeNull();
});

test('a member is told to register again only if it can', () => {
  const advise = (facts: Partial<MemberFacts>) => judge({ state: 'left', ...facts }, { reader: 'member' }).next?.argv;
  expect(advise({ mayReturn: true })).toContain('register');
  expect(advise({ mayReturn: false })).toBeNull();
  expect(advise({ mayReturn: true, destination: FOLDER })).toBeNull();
});

test.each<[string, Partial<MemberFacts>, string | null]>([
  ['a check after the last delivery', { check: READ }, READ.at],
  ['a check that may not read', { check: { ...READ, reads: false } }, null],
  ['a check before the last delivery', { check: READ, lastReceiptAt: toTime('08:50') }, null],
  ['a check before a fault', { check: READ, ...FAILING }, null],
  ['a check during a backfill', { check: READ, behind: BEHIND }, null],
])('when a copy was seen complete, after %s', (_, facts, at) => {
  expect(judge(facts).seenCompleteAt).toBe(at);
});
