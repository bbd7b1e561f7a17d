import { expect, test } from '@jest/globals';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { Step, StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

const FIRST_BLOCK: Step = { id: 'first-block', title: '', action: 'wait' };

await replaceExports('ledgers/canton/restore/steps/sequencers/synchronizers', { resolveSynchronizers: async () => [] });
await replaceExports('ledgers/canton/restore/steps/sequencers/steps', {
  buildSequencerSteps: () => ({ compare: [], beforeStart: [FIRST_BLOCK], afterStart: [] }),
});
const { synchronizerRules } = await import('#ledgers/canton/restore/groups.ts');

test('the members stay down while the run waits for the first block of the sequencers', async () => {
  const nodes = Object.entries({ sync: 'sequencer', bank: 'participant' }).map(([name, role]) => {
    const deployment = { kubernetes: { namespace: name, deployments: ['canton'] } };
    return { name, deployment, parts: [{ component: role, role }], sets: [] } as unknown as RecoveredNode;
  });

  const { surroundStart } = await synchronizerRules.buildSteps({} as StepSource, {} as DatabasePlan, nodes);

  expect(surroundStart([])).toMatchObject([{ id: 'first-block', watches: [{ id: 'scaled-down-bank' }] }]);
});
