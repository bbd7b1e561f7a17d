import { tryRead } from '#core/errors.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunCondition, RunState } from '#features/restore/contracts/recovery.ts';
import { checkDeploymentDown, checkDeploymentUp } from '#features/restore/deployment/control.ts';
import { passUnlessUnread } from '#features/restore/shared/unread.ts';
import { checkIdentity, checkKeyKept, checkOnlyCopy } from './identity.ts';
import type { Job } from './job.ts';
import { checkBackedUpBlocks, checkOneBranch, checkSavedBlocks, checkSurvivingBlocks } from './late-blocks.ts';
import { askHeight, checkAllHaveLastBlock, checkOwnNode, checkWithQuorum, withLastBlock } from './network.ts';
import { isStartedByHand } from './restart-steps.ts';
import { requireRestoredStart } from './started-node.ts';

const RESTART = ['stop-node', 'start-node', 'new-block'];
const REPLACE_KEY = [...RESTART, 'stored-files', 'node-files'];
const ALIGN = ['align-nodes', 'restart-validators'];
const NEW_PLAN = 'Give this recovery up with --abandon, and run `ledgerhold restore run` again for a new plan.';

/** What must hold before the steps of a chain's recovery, by their ids. `recovered` is for the last step. */
export function listChainConditions(job: Job): Readonly<Record<string, readonly RunCondition[]>> {
  const { down, key, onlyCopy, alive, identity } = describeNodeConditions(job);
  const { data, oneBranch, saved, backedUp, aligned } = describeBlockConditions(job);
  const stopped = { ...down, isPartial: true };
  // A supervisor may start the node while the run waits for a person.
  const downIfFails = ({ read }: RunCondition): RunCondition => ({
    ...down,
    read: async (run) => ((await read(run)).state === 'not-done' ? down.read(run) : DONE),
  });
  const blocks = [oneBranch, { ...saved, read: withLastBlock(job, checkSurvivingBlocks) }, backedUp];
  const started = requireRestoredStart(job);
  const start = [data, started, ...blocks, key, onlyCopy, aligned];
  const running = [data, started, oneBranch, saved, alive, identity, key, onlyCopy];
  return {
    'import-blocks': [stopped],
    'stored-files': [data, stopped],
    'node-files': [data, downIfFails(key)],
    'align-nodes': [data, started, downIfFails(aligned), ...blocks],
    'restart-validators': start,
    'start-node': start,
    'new-block': running,
    recovered: running.map((each) => (each === alive ? { ...alive, mustLast: true } : each)),
  };
}

/** Only the own node can show that the recovery has worked. */
export const requireOwnLogin = ({ own }: Job): RunCondition => ({
  id: 'own-login',
  title: `the secrets for the address of ${own?.name} can be read`,
  read: async () => {
    await own?.open();
    return DONE;
  },
  remedy: 'Correct the config, and run this again.',
});

export async function checkNodeDown({ own, plan }: Job, { ctx }: RunState): Promise<StepCheck> {
  const height = await tryRead(() => askHeight(own));
  if (height.failure === undefined && height.value !== undefined)
    return notDone(`${own?.name} answers. If another node is to be restored, name it as \`restore.validator\``);

  // The deployment knows better than an address that fails, as a tunnel to a lost machine does.
  const deployed = await checkDeploymentDown(ctx, plan.node);
  return deployed ?? passUnlessUnread(height.failure === undefined ? [] : [height.failure]);
}

function describeNodeConditions(job: Job): Record<'down' | 'key' | 'onlyCopy' | 'alive' | 'identity', RunCondition> {
  const name = job.own?.name ?? 'the node';
  const reported = new Set<string | undefined>();
  return {
    down: {
      id: 'node-down',
      title: `${name} is down`,
      read: (run) => checkNodeDown(job, run),
      remedy: 'Turn off what starts it, such as its supervisor, and run this again.',
      restoredBy: RESTART,
      answeredBy: 'stop-node',
    },
    key: {
      id: 'own-key',
      test: true,
      title: `the key and files of ${name} are in place`,
      read: (run) => checkKeyKept(job, run),
      remedy: 'Put them back, and run this again.',
      restoredBy: REPLACE_KEY,
      answeredBy: 'node-files',
    },
    onlyCopy: {
      id: 'only-copy',
      title: `no other node has the key of ${name}`,
      read: async ({ ctx }) => {
        // The monitor is no other member's node, and may be the old node under another address.
        const last = job.plan.saved?.last ?? job.plan.head;
        const seen = await checkWithQuorum(job, last, checkOnlyCopy, ({ isMonitor }) => isMonitor === true);
        if (seen.isUnchecked === true && !reported.has(seen.detail)) {
          reported.add(seen.detail);
          ctx.report({
            type: 'warning',
            message: `not checked: whether a validator has the key of ${name} (${seen.detail})`,
          });
        }
        return seen;
      },
      remedy: 'Stop that copy for good, and run this again: two nodes with one key can split the chain.',
    },
    alive: {
      id: 'node-alive',
      title: `${name} runs with the restored blocks`,
      read: async ({ ctx }) => {
        const seen = await withLastBlock(job, checkOwnNode)();
        // Without the deployment's start, a person runs the node with other options, perhaps outside of it.
        const isDeployed = seen.state === 'done' && !isStartedByHand(job);
        return (isDeployed ? await checkDeploymentUp(ctx, job.plan.node) : undefined) ?? seen;
      },
      remedy: 'Find in its log why it has stopped, and run this again.',
      restoredBy: ['start-node', 'new-block'],
    },
    identity: {
      id: 'own-identity',
      title: `${name} runs with its own key`,
      read: withLastBlock(job, checkIdentity),
      remedy:
        'Make its options name its own key, and run this again. Only if the new id is intended, set it as `restore.nodeId`.',
      restoredBy: REPLACE_KEY,
    },
  };
}

function describeBlockConditions(
  job: Job,
): Record<'data' | 'oneBranch' | 'saved' | 'backedUp' | 'aligned', RunCondition> {
  return {
    data: {
      id: 'restored-data',
      test: true,
      title: 'the data directory has the restored blocks',
      read: withLastBlock(job, async () => DONE),
      remedy: 'Find out what empties it, and run this again.',
      // An import refuses a directory that it did not make.
      restoredBy: [...REPLACE_KEY, 'import-blocks'],
    },
    oneBranch: {
      id: 'one-branch',
      title: 'the nodes and the saved blocks are on one branch',
      read: withLastBlock(job, (_, last) => checkWithQuorum(job, last, checkOneBranch)),
      remedy:
        'Agree with the members on a branch (docs/runbooks/blocks-replaced.md). Stop the nodes of the other, move its saved blocks away from the plan, and run this again.',
    },
    saved: {
      id: 'all-blocks',
      title: 'no surviving block is missing',
      read: withLastBlock(job, checkSavedBlocks),
      remedy: NEW_PLAN,
      restoredBy: [...RESTART, 'import-blocks', ...ALIGN],
    },
    backedUp: {
      id: 'newest-backup',
      title: 'no backed-up block is missing',
      read: withLastBlock(job, checkBackedUpBlocks),
      remedy: NEW_PLAN,
    },
    aligned: {
      id: 'nodes-aligned',
      title: 'every other node has the last block, or stays stopped',
      read: withLastBlock(job, async (_, last) => {
        const seen = await checkAllHaveLastBlock(job, last);
        // Which of them are silent changes while they restart, and is no reason to ask again.
        return seen.state === 'unknown' ? cannotTell('not every node can be asked') : seen;
      }),
      remedy: 'Stop the nodes that lack it, and run this again.',
      restoredBy: ALIGN,
      answeredBy: 'align-nodes',
      obscuredBy: 'restart-validators',
    },
  };
}
