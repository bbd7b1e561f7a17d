import { describe, expect, test } from '@jest/globals';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import type { CantonWorld } from '#test/support/restore/canton-world.ts';

await loadCantonWorld();
const { SequencersWorld, SurvivorsWorld } = await import('#test/support/restore/sequencers-world.ts');
const { planRestore } = await import('#features/restore/plan/plan.ts');
const { loadPlan } = await import('#features/restore/run/plans.ts');

/** Asks the real planner, and reads its files as a run does. */
async function planNodes(world: CantonWorld, request: RestorePlanRequest): Promise<readonly RestorePlan[]> {
  // The servers of the lost nodes are gone, and no other was ever promoted.
  const lost: readonly unknown[] = request.lost ?? [request.node];
  const connect = world.connect.bind(world);
  world.connect = (address) => {
    if (lost.includes(address?.database.split('_')[0])) throw new DatabaseUnavailable('ECONNREFUSED', 'Start it.');
    return connect(address);
  };
  const queryRows = async () => [];
  world.openSession = () => ({ queryRows, run: queryRows });

  const { ctx } = world;
  const out = request.lost === undefined ? 'plan.json' : 'plans';
  await planRestore(ctx, { ...request, out });
  return (await loadPlan(ctx, request.lost === undefined ? out : `${out}/network.json`)).nodePlans;
}

const listCodes = (notices: RestorePlan['advice'] = []): string[] => notices.map(({ code }) => code);

describe('the planner', () => {
  test.each([
    ['a node', { node: 's1' }],
    ['a network', { lost: ['s1'] }],
  ])('marks a sequencer that catches up from its surviving peers, in the plan of %s', async (_, request) => {
    await using world = await SurvivorsWorld.create();

    const [plan, another] = await planNodes(world, request);

    expect(another).toBeUndefined();
    expect(plan?.components).toMatchObject([{ component: 'sequencer', peerHelp: 'seen' }]);
    expect(listCodes(plan?.components[0]?.notices)).toContain('PEER_HELP');
    expect(listCodes(plan?.losses)).toContain('LOCAL_CHANGES');
  });

  test('marks no sequencer if all are lost', async () => {
    await using world = await SequencersWorld.create();

    const plans = await planNodes(world, { lost: world.lost });

    expect(plans.flatMap(({ components }) => components.map(({ peerHelp }) => peerHelp))).toEqual(
      Array(4).fill(undefined),
    );
    for (const { loses, losses } of plans) {
      expect(listCodes(losses)).toContain('SINCE_BACKUP');
      expect(loses).toEqual(losses.map(({ message }) => message));
    }
  });
});
