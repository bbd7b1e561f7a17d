import { expect, test } from '@jest/globals';
import { toRestoreResults } from '#core/evidence/drill-results.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import { DumpDamaged, RestoreIncomplete } from '#io/postgres/errors.ts';

test.each([
  [new RestoreIncomplete('FK CONSTRAINT public.box box_fkey'), 0],
  [new DumpDamaged('it is cut'), 1],
])(
  'a restore test marks a backup unusable for a damaged dump, but not for a missing constraint (%s)',
  ({ name, message }, count) => {
    const step = { name: 'restore app', milliseconds: 1, outcome: 'failed', text: `${name}: ${message}` } as const;
    const drill = { set: 'node-1/2', outcome: 'failed', steps: [step] } as DrillRecord;
    expect(toRestoreResults(drill)).toHaveLength(count);
  },
);

test.each([
  [{ name: 'anything', kind: 'load', error: 'DumpDamaged' }, 1],
  [{ name: 'restore app', kind: 'start' }, 0],
  [{ name: 'restore app', kind: 'load', error: 'ArtifactDamaged' }, 0],
] as const)(
  'the kind and error of a failed step decide whether the backup is to blame, not its name (%j)',
  (about, count) => {
    const step = { ...about, milliseconds: 1, outcome: 'failed', text: 'no' } as const;
    expect(toRestoreResults({ set: 'node-1/2', outcome: 'failed', steps: [step] } as DrillRecord)).toHaveLength(count);
  },
);
