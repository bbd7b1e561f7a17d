import { describe, expect, test } from '@jest/globals';
import {
  detectReplicationMode,
  listReplicationConcerns,
  type Mode,
  type Primary,
  type Replicated,
} from '#core/replication/posture.ts';
import { canton } from '#protocols/canton/canton.ts';

const site = (name: string, isSynchronous = false) => ({ name, isSynchronous });
const primary = (given: Partial<Primary>): Primary => ({
  server: 'one',
  commit: 'on',
  names: '',
  standbys: [],
  hidden: 0,
  ...given,
});

function part(role: string, given: Partial<Primary>, declared?: Mode): Replicated {
  const observed = primary({ server: role, ...given });
  return {
    id: `n/${role}`,
    role,
    server: observed.server,
    declared,
    laws: canton.laws,
    found: detectReplicationMode(observed),
  };
}

const listProblems = (one: Replicated, others: readonly Replicated[] = []) =>
  listReplicationConcerns(one, [one, ...others]).map(({ level, text }) => `${level} ${text}`);

const SYNCHRONOUS = { names: 'b', standbys: [site('b', true)] };
const ASYNCHRONOUS = { standbys: [site('b')] };

describe('a sequencer’s replication', () => {
  test.each([
    ['has a synchronous standby', SYNCHRONOUS],
    ['waits until its standby has written', { ...SYNCHRONOUS, commit: 'remote_write' }],
    ['has no standby at all', {}],
    ['has no standby, and waits for its own disk', { commit: 'local' }],
  ])('a Canton sequencer’s database passes the replication check if it %s', (_, given) => {
    expect(listProblems(part('sequencer', given))).toEqual([]);
  });

  test.each([
    ['names no standby', ASYNCHRONOUS, /^fail .*asynchronously \(synchronous_standby_names is empty.*fork/],
    [
      'does not wait for its standby',
      { ...SYNCHRONOUS, commit: 'local' },
      /^fail .*commit is local; what other nodes read from needs on or rem/,
    ],
    ['does not wait even for its disk', { commit: 'off' }, /^fail .*commit is off.*after a crash/],
    ['waits longer than Canton allows', { ...SYNCHRONOUS, commit: 'remote_apply' }, /^fail .*is remote_apply; what/],
    [
      'has lost the standby that it waits for',
      { names: 'b', standbys: [site('c')] },
      /^fail .*every commit waits.*\(b\)/,
    ],
    [
      'waits for two standbys, and one is gone',
      { ...SYNCHRONOUS, names: 'FIRST 2 (b, c)' },
      /^fail .*every commit waits/,
    ],
    ['does not show its standbys', { names: 'b', hidden: 1 }, /^unknown .*may not see/],
    ['hides whether it streams to a standby or to a base backup', { hidden: 1 }, /^unknown .*may not see/],
  ])('a Canton sequencer’s database fails the replication check if it %s', (_, given, text) => {
    expect(listProblems(part('sequencer', given))).toEqual([expect.stringMatching(text)]);
  });

  test('the replication check fails for an asynchronous standby of a Canton sequencer, even if configured so', () => {
    expect(listProblems(part('sequencer', ASYNCHRONOUS, 'asynchronous'))).toEqual([
      expect.stringMatching(/^fail .*fork/),
    ]);
  });

  test('doctor says which PostgreSQL standby may lack committed transactions', () => {
    const { found } = part('sequencer', { names: 'b', standbys: [site('b', true), site('c')] });
    expect(found).toMatchObject({ mode: 'synchronous', why: 'to b; c may lack the last events' });
    const any = part('sequencer', { names: 'ANY 1 (b, c)', standbys: [site('b', true), site('c', true)] });
    expect(any.found.why).toBe('to 1 of b, c');
  });
});

describe('a participant’s replication', () => {
  test('asynchronous replication of a Canton participant gets a warning only if its app is on another server', () => {
    const one = part('participant', ASYNCHRONOUS);
    expect(listProblems(one)).toEqual([]);
    expect(listProblems(one, [part('app', { server: 'participant' })])).toEqual([]);
    expect(listProblems(one, [part('app', {})])).toEqual([expect.stringMatching(/^warn .*n\/app can be ahead/)]);
    expect(listProblems(part('participant', ASYNCHRONOUS, 'asynchronous'), [part('app', {})])).toEqual([]);
    expect(listProblems(part('participant', { hidden: 1 }))).toEqual([]);
  });

  test.each([
    ['synchronous', ASYNCHRONOUS, /says synchronous replication, but it has asynchronous/],
    ['asynchronous', {}, /says asynchronous replication, but it has no standby/],
    // Somebody copies the database.
    ['none', ASYNCHRONOUS, /says no standby, but it has asynchronous replication .* to b\)/],
  ] as const)(
    'the replication check fails a database whose real replication differs from the configured "%s"',
    (declared, given, text) => {
      expect(listProblems(part('participant', given, declared))).toEqual([expect.stringMatching(text)]);
    },
  );
});

describe('an orderer’s replication', () => {
  const sequencer = part('sequencer', SYNCHRONOUS);

  test('an asynchronous standby gets a warning, even if the config declares it', () => {
    expect(listProblems(part('cantonbft', ASYNCHRONOUS, 'asynchronous'), [sequencer])).toEqual([
      expect.stringMatching(/^warn n\/cantonbft: .*asynchronously.*lack blocks of n\/sequencer/),
    ]);
  });

  test('a synchronous standby, or none, gets no warning', () => {
    expect(listProblems(part('cantonbft', SYNCHRONOUS), [sequencer])).toEqual([]);
    expect(listProblems(part('cantonbft', {}), [sequencer])).toEqual([]);
  });
});
