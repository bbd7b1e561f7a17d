import { expect, test } from '@jest/globals';
import { listAffectedPartsReadersFirst } from '#core/restore/network-plan.ts';
import { computeCatchUpProgress } from '#core/restore/waits.ts';
import { canton } from '#protocols/canton/canton.ts';

const parts = ['sync/mediator', 'sync/sequencer', 'bank/app', 'bank/participant', 'shop/participant'].map((id) => {
  const [node = '', role = ''] = id.split('/');
  return { id, node, role };
});

test.each([
  ['bank/app', ['bank/app', 'bank/participant']],
  ['bank/participant', ['bank/app', 'bank/participant', 'sync/sequencer']],
  ['sync/mediator', ['sync/mediator', 'sync/sequencer']],
  ['sync/sequencer', ['sync/mediator', 'bank/app', 'shop/participant', 'bank/participant', 'sync/sequencer']],
])(
  'the restore plan for a lost Canton %s lists the affected databases, each before those it reads from',
  (lost, expected) => {
    const found = listAffectedPartsReadersFirst(parts, canton.laws, new Set([lost]));
    expect(found.toSorted()).toEqual(expected.toSorted());
    for (const [reader, source] of [
      ['bank/app', 'bank/participant'],
      ['bank/participant', 'sync/sequencer'],
      ['sync/mediator', 'sync/sequencer'],
    ]) {
      const at = found.indexOf(reader ?? '');
      const later = found.indexOf(source ?? '');
      if (at !== -1 && later !== -1) expect(at).toBeLessThan(later);
    }
  },
);

test('a restored node has caught up once it has an event dated more than 60 s after the old node stopped', () => {
  const reached = ['1060000000', '1060000001'].map((value) => ({ source: 'sync', value }));
  expect(computeCatchUpProgress(reached, { stoppedBy: 1_000_000, seconds: 60 }).map(({ isOver }) => isOver)).toEqual([
    false,
    true,
  ]);
});
