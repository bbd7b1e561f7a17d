import { expect, test } from '@jest/globals';
import { buildReaderSourceLinks, type Part } from '#core/restore/fit.ts';
import type { Facts } from '#core/sets/facts.ts';
import { evaluateInvariants, matchesRecordedReading, Reading } from '#core/sets/positions.ts';
import { listPositionDrops } from '#core/sets/rollback.ts';
import { selectComponentDatabaseReading } from '#lambdas/drill-check/evaluate.ts';
import { canton } from '#protocols/canton/canton.ts';
import { spliceSv } from '#protocols/canton/splice-sv/splice-sv.ts';
import { loadRecordedFacts } from '../../support/sets/canton-facts.ts';

const buildPqs = (offset: string | null): Facts => ({
  __watermark: [{ schema: 'public', status: 'rows', rows: [{ offset }] }],
});
const read = (facts: Facts, role = 'app') => Reading.parse(canton.positions.read(role, facts));
const backend = read({});
const participant = read(loadRecordedFacts('a').participant, 'participant');
const readings = [
  { component: 'backend', role: 'app', reading: backend },
  { component: 'participant', role: 'participant', reading: participant },
];

test.each([
  ['16', { counters: [{ value: '16' }] }],
  ['000000000000000010', { counters: [{ value: '16' }] }],
  [null, { counters: [], orderOnly: true }],
])('the watermark %s of PQS is read', (offset, expected) => {
  expect(read(buildPqs(offset))).toMatchObject(expected);
});

test('an app without a position is proven by the order, unless it stands in for a super validator’s own app', () => {
  const order = [['backend', 'participant']] as const;
  expect(evaluateInvariants({ ...canton, readings, order }).status).toBe('proven');
  expect(evaluateInvariants({ ...canton, readings, order: [] }).status).toBe('unknown');
  expect(evaluateInvariants({ ...spliceSv, readings, order }).status).toBe('unknown');
});

test('an app without a position must go back with its participant', () => {
  const parts = readings.map(
    ({ component, role, reading }): Part => ({
      id: `bank/${component}`,
      node: 'bank',
      role,
      states: [
        { choice: { kind: 'stay' }, at: 9, reading },
        { choice: { kind: 'set', set: 'bank/1' }, at: 1, until: 2, reading },
      ],
    }),
  );
  const [link] = buildReaderSourceLinks(parts, canton.laws);
  expect([link?.findConflict(0, 1), link?.findConflict(1, 1)]).toEqual([{ kind: 'later' }, undefined]);
});

test('an app that loses its position has gone back', () => {
  expect(listPositionDrops('pqs', read(buildPqs('16')), backend)).toMatchObject([{ from: '16', to: '0' }]);
});

test('an app that an earlier release could not read still matches its backup', () => {
  expect(matchesRecordedReading({ status: 'unknown', reason: 'no table' }, read(buildPqs('16')))).toBe(true);
});

test('in a restored snapshot, an app without a position is found only by its name', () => {
  const find = (databases: Record<string, Facts>) =>
    selectComponentDatabaseReading({ component: 'my-shop', role: 'app' }, canton, databases);
  expect(find({ postgres: {}, pqs: buildPqs('1'), my_shop: {} })).toMatchObject({
    database: 'my_shop',
    reading: backend,
  });
  expect(find({ postgres: {} }).reading.status).toBe('unknown');
});
