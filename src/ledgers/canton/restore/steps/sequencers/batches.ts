import { tryRead } from '#core/errors.ts';
import { byHand, DONE, notDone } from '#core/restore/steps.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { resolveSourcesWithSuperuserLogin } from '#features/restore/shared/sources.ts';
import type { Context } from '#features/shared/context.ts';
import { addMissingBatches, BATCH_COMMANDS, mayAddBatches } from '#protocols/canton/orderer/batches.ts';
import { lacksOrderer } from '#protocols/canton/orderer/groups.ts';
import { connect, findOrdererSource, type RunSequencer, type RunSynchronizer, readStanding } from './synchronizers.ts';

const nameOrderer = (each: RunSequencer): string =>
  lacksOrderer(each) ? `the orderer of ${each.id}` : each.orderer.id;

/** The step that gives each restored orderer the batches of all others. It is safe while they run. */
export function buildBatchStep(synchronizer: RunSynchronizer): Step {
  const { sequencers, outside, toId } = synchronizer;
  const targets = sequencers.filter(({ isOrdererRestored }) => isOrdererRestored);
  const sources = [...sequencers.map(nameOrderer), ...outside].join(', ');
  const step = {
    id: toId('batches'),
    title: `Add the other orderers’ batches to ${targets.map(nameOrderer).join(', ')}`,
    phase: 'start',
    directions: [
      byHand(BATCH_COMMANDS.export, `with the address of each of these as SOURCE: ${sources}`),
      byHand(BATCH_COMMANDS.import, 'after each export, with the address of each restored orderer as TARGET'),
    ],
  } as const;

  const areReachable = outside.length === 0 && sequencers.every((each) => findOrdererSource(each) !== undefined);
  if (!areReachable) return { ...step, action: 'person', requires: [] };

  const permitted: RunCondition = {
    id: toId('batch-access'),
    title: 'the batches can be copied',
    read: async ({ ctx }) => {
      const obstacles = await listObstacles(ctx, sequencers);
      return obstacles.length === 0 ? DONE : notDone(obstacles.join('; '));
    },
    remedy: 'copy the batches yourself',
    leavesToPerson: true,
  };
  return { ...step, requires: [permitted], action: (run) => supplyBatches(run, targets, sequencers) };
}

async function connectToOrderer(ctx: Context, { id, node, orderer, isOrdererRestored }: RunSequencer) {
  const { prepared } = node ?? {};
  const sources =
    prepared && isOrdererRestored ? await resolveSourcesWithSuperuserLogin(ctx, prepared) : prepared?.databases;

  const source = sources?.get(orderer.component);
  if (source === undefined) throw new TypeError(`the orderer of ${id} has no address`);
  return connect(ctx, source);
}

async function listObstacles(ctx: Context, sequencers: readonly RunSequencer[]): Promise<string[]> {
  const obstacles: string[] = [];
  for (const each of sequencers) {
    const isUsable = async () => {
      await using session = await connectToOrderer(ctx, each);
      return !each.isOrdererRestored || (await mayAddBatches(session));
    };
    const read = await tryRead(isUsable);
    if (read.failure !== undefined) obstacles.push(`${each.orderer.id}: ${read.failure.message}`);
    else if (!read.value) obstacles.push(`${each.orderer.id}: its user may not add rows`);
  }
  return obstacles;
}

async function supplyBatches(
  { ctx }: RunState,
  targets: readonly RunSequencer[],
  sources: readonly RunSequencer[],
): Promise<void> {
  for (const target of targets) {
    const { epoch = 0 } = (await readStanding(ctx, target)) ?? {};
    await using to = await connectToOrderer(ctx, target);

    let added = 0;
    for (const source of sources.filter((each) => each !== target)) {
      ctx.signal.throwIfAborted();
      await using from = await connectToOrderer(ctx, source);
      added += await addMissingBatches(from, to, epoch);
    }
    ctx.report({
      type: 'progress',
      message: `Added ${formatCount(added, 'batch', 'batches')} to ${target.orderer.id}`,
    });
  }
}
