import { describe, expect, test } from '@jest/globals';
import {
  assessFailover,
  type PostFailoverComponent,
  type StandbyState,
  sortSourcesFirst,
} from '#core/replication/failover.ts';
import type { Counter } from '#core/sets/positions.ts';
import { canton } from '#protocols/canton/canton.ts';

const STANDBY: StandbyState = {
  server: 'b',
  isPrimary: false,
  isPaused: false,
  isReceiving: false,
  unreplayed: 0n,
  waitsFor: '',
};

function successor(
  role: string,
  name: string,
  value: number,
  standby: Partial<StandbyState> = {},
): PostFailoverComponent {
  const counter: Counter = { name, scope: 'sync::1', value: String(value), unit: 'microseconds', source: 'test' };
  const reading = { status: 'known' as const, role, identity: null, counters: [counter] };
  return { id: `n/${role}`, node: 'n', role, at: 0, reading, standby: { ...STANDBY, ...standby } };
}

const sequencer = (at: number, standby?: Partial<StandbyState>) => successor('sequencer', 'position', at, standby);
const participant = (at: number, standby?: Partial<StandbyState>) =>
  successor('participant', 'sequenced-ts', at, standby);

describe('a failover', () => {
  test('a failover passes the consistency check if both standby databases are at the same ledger offset', () => {
    expect(assessFailover([participant(5), sequencer(5)], canton.laws)).toEqual({ forks: [], open: [], compared: 1 });
  });

  test('a failover is flagged unsafe if a Canton participant has an event that its sequencer’s standby lacks', () => {
    const { forks } = assessFailover([participant(6), sequencer(5)], canton.laws);
    expect(forks).toEqual([
      { reader: 'n/participant', text: expect.stringMatching(/0.000001 s ahead of n\/sequencer/) },
    ]);
  });

  test('a failover is not declared safe while a standby has unreplayed WAL, even if ledger offsets match', () => {
    const { forks, open } = assessFailover(
      [participant(5, { unreplayed: 80n, isPaused: true }), sequencer(5)],
      canton.laws,
    );
    expect(forks).toEqual([]);
    expect(open).toMatchObject([{ id: 'n/participant', remedy: expect.stringContaining('pg_wal_replay_resume') }]);
  });

  test('a failover is not declared safe if a standby’s ledger offset cannot be read', () => {
    const unread = { ...participant(5), reading: { status: 'unknown' as const, reason: 'no table' } };
    expect(assessFailover([unread, sequencer(5)], canton.laws).open).toMatchObject([
      { text: expect.stringMatching(/no table/) },
    ]);
  });

  test('a failover promotes a Canton sequencer’s standby before that of the participant that reads from it', () => {
    expect(sortSourcesFirst([participant(5), sequencer(5)], canton.laws).map(({ role }) => role)).toEqual([
      'sequencer',
      'participant',
    ]);
  });
});
