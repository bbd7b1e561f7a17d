import { expect, test } from '@jest/globals';
import type { RestorePlan } from '../../../../src/core/restore/plan.ts';
import type { Planning } from '../../../../src/features/restore/contracts/kind.ts';
import { DatabaseUnavailable } from '../../../../src/io/postgres/errors.ts';
import { replaceExports } from '../../../support/restore/replace-exports.ts';

const ROLES = ['app', 'participant', 'mediator', 'sequencer'];
await replaceExports('features/restore/survey/parts', {
  withDatabaseSnapshot: async ({ state }: { state: string }) => {
    if (state === 'away') throw new DatabaseUnavailable('it does not answer', 'Start it.');
    return { status: state === 'empty' ? 'unknown' : 'known' };
  },
});
const { describeSurvivors } = await import('../../../../src/features/restore/plan/losses.ts');

function describe(states: Record<string, string>, kind = 'database'): Promise<string[]> {
  const components = Object.fromEntries(ROLES.map((role) => [role, {}]));
  const planning = {
    ctx: { formatCommand: (words: string[]) => words.join(' ') },
    configured: { config: { nodes: [{ name: 'net', protocol: 'canton', components }] } },
    node: { databases: new Map(ROLES.map((role) => [role, { state: states[role] }])) },
  };
  const plan = { node: 'net', components: ROLES.map((component) => ({ component, target: { kind } })) };
  return describeSurvivors(planning as unknown as Planning, plan as unknown as RestorePlan);
}

test.each(['away', 'empty'])(
  'if only the participant’s database is %s, the plan offers to keep its sources',
  async (state) => {
    expect(await describe({ participant: state })).toEqual([
      expect.stringMatching(/^what mediator and sequencer stored .*`restore run --lost net\/participant`$/),
    ]);
  },
);

test('nothing is offered if no database is lost, if all must go back, or on a volume', async () => {
  expect(await describe({})).toEqual([]);
  expect(await describe({ sequencer: 'away' })).toEqual([]);
  expect(await describe({ participant: 'away' }, 'volume')).toEqual([]);
});
