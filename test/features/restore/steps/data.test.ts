import { expect, test } from '@jest/globals';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { PlannedSet, RunState } from '#features/restore/contracts/recovery.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

const receipts = new Map([['app', { end: { value: { notes: { roles: 'CREATE ROLE app;' } } } }]]);
await replaceExports('features/shared/vaults', { openPlanVault: async () => ({}) });
await replaceExports('features/restore/shared/planned-set', { loadSetOfPlan: async () => ({ proof: { receipts } }) });
const { buildSqlSteps } = await import('#features/restore/kinds/dump/steps.ts');
const { predictMissingObjects } = await import('#features/restore/kinds/dump/preflight.ts');

test('the role of an app that was removed from the config is not reported as missing', async () => {
  const app = { component: 'app', target: { kind: 'file' } };
  const check = async (...components: object[]) => {
    const set = { plan: { components } } as PlannedSet;
    const foreseen = await predictMissingObjects(undefined, set.plan, { proof: { receipts } } as never);
    expect(foreseen).toMatchObject([{ component: 'app', when: 'before' }]);
    return buildSqlSteps({ ...set.plan, foreseen }, [set])[0]?.check?.({ notes: createNotes() } as RunState);
  };
  expect(await check({ component: 'participant', target: { kind: 'rds' } }, app)).toMatchObject({ state: 'done' });
  expect(await check(app)).toMatchObject({ state: 'unknown' });
});

test('advice about an unreachable database server is not mixed into the SQL of a step', () => {
  const item = { component: 'app', when: 'before' };
  const foreseen = [
    { ...item, what: 'a connection to the server', why: 'refused', make: '-- Start it.\n-- Or make a new one.' },
    { ...item, what: 'the role app', why: 'it is missing', make: 'CREATE ROLE app;' },
  ];
  expect(buildSqlSteps({ foreseen } as DatabasePlan, [])[0]?.directions).toMatchObject([
    { run: '# app needs a connection to the server', why: 'refused. Start it. Or make a new one.' },
    { run: 'CREATE ROLE app;' },
  ]);
});
