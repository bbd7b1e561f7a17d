import { expect, test } from '@jest/globals';
import { listReplicationConcerns, type Mode } from '#core/replication/posture.ts';
import { detectRdsReplication } from '#core/replication/rds-replication.ts';
import { canton } from '#protocols/canton/canton.ts';

const SINGLE = { engine: 'postgres', multiAz: false, replicas: [] };
const REPLICA = { ...SINGLE, replicas: ['db-2'] };
const PAIR = { ...REPLICA, multiAz: true };
const AURORA = { ...SINGLE, engine: 'aurora-postgresql' };

test.each([
  ['participant', 'synchronous', PAIR, undefined],
  ['participant', 'synchronous', AURORA, undefined],
  ['participant', 'synchronous', SINGLE, /no standby.*Make db a Multi-AZ instance/],
  ['participant', 'synchronous', REPLICA, /no standby.*Make db a Multi-AZ instance/],
  ['participant', 'asynchronous', REPLICA, undefined],
  ['participant', 'asynchronous', SINGLE, /no standby.*Start its standby/],
  ['participant', 'none', REPLICA, undefined],
  ['participant', 'none', PAIR, /synchronous replication/],
  // Nobody may declare that a sequencer can lose events.
  ['sequencer', 'asynchronous', REPLICA, /the network forks.*Make db a Multi-AZ instance/],
  ['sequencer', undefined, REPLICA, undefined],
] as const)(
  'a Canton %s configured for %s replication fails its check if that does not match RDS or is unsafe: %j',
  (role, declared: Mode | undefined, nature, wrong) => {
    const found = detectRdsReplication({ kind: 'instance', id: 'db' }, nature, declared);
    if (found === undefined) throw new Error('it is PostgreSQL');
    const part = { id: `node/${role}`, role, laws: canton.laws, declared, found };
    const failures = listReplicationConcerns(part, [part]).filter(({ level }) => level === 'fail');
    expect(failures.map(({ text, remedy }) => `${text} ${remedy}`)).toEqual(
      wrong === undefined ? [] : [expect.stringMatching(wrong)],
    );
  },
);

test('replication is not checked for RDS engines other than PostgreSQL', () => {
  expect(
    detectRdsReplication({ kind: 'instance', id: 'db' }, { ...PAIR, engine: 'oracle-ee' }, 'synchronous'),
  ).toBeUndefined();
});
