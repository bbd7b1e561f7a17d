import { dirname, join } from 'node:path';
import { CHAIN_HAZARDS, type ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { Command } from '#core/restore/plan.ts';
import { byHand, DONE } from '#core/restore/steps.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import type { Recovery, Run, Step, StepSource } from '#features/restore/contracts/recovery.ts';
import { commandsOrPerson } from '#features/restore/deployment/control.ts';
import { assertCreatable } from '#features/restore/shared/node-access.ts';
import { getCurrentName } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { CLIENT_COMMANDS, omitStandardHazards } from '#protocols/ethereum/restore/client-commands.ts';
import {
  CONSENSUS_CLIENT_FILES,
  detectProofOfStake,
  type NetworkClient,
} from '#protocols/ethereum/restore/proof-of-stake.ts';
import { checkNodeDown, listChainConditions, requireOwnLogin } from './conditions.ts';
import { findContainerOwner, type Owner } from './container.ts';
import { readRestoredHead, WORK_FOLDER } from './datadir.ts';
import { checkKeyInPlace } from './identity.ts';
import { type Job, NO_DATADIR, prepareJob } from './job.ts';
import { checkSurvivingBlocks } from './late-blocks.ts';
import { checkOwnNode, checkSurvivorsFound, withLastBlock } from './network.ts';
import { prepareDatadir, putBackNodeFiles, putBackSettings, readMissingFiles } from './node-files.ts';
import { checkNodeSetup } from './node-setup.ts';
import { describePlannedTime } from './recovery-time.ts';
import { describeIsolatedStart, listRestartSteps } from './restart-steps.ts';
import { provideGenesisFile, resolveClientSettings } from './settings.ts';

/** Recovers the operator's own node. The other nodes are their members' to restore, so they are only checked. */
export async function buildChainRecovery(source: StepSource, plan: ChainRestorePlan, file: string): Promise<Recovery> {
  const job = await prepareJob(source, plan, file);
  if (job.paths.datadir === NO_DATADIR && source.checksOnly !== true)
    throw new UsageError('the node’s data directory is not known', NAME_DATADIR);
  const { node, set, head, saved, clientVersion } = plan;
  const { title } = CLIENT_COMMANDS[job.plan.client];
  return {
    nodes: [node],
    summary: [
      `Restore ${job.own?.name} of ${node} into ${job.paths.datadir}: blocks 0 to ${head.number} from ${set}${saved === undefined ? '' : `, and up to ${saved.last.number} from a survivor`}.`,
    ],
    facts: [
      ...describePlannedTime(plan),
      ...(clientVersion === undefined ? [] : [`The network ran ${title} ${clientVersion}.`]),
      ...omitStandardHazards(job.plan.client, plan.hazards),
    ],
    loses: [`blocks after ${(saved?.last ?? head).number}, unless another node has them`],
    preconditions: [requireOwnLogin(job)],
    steps: listChainSteps(job),
    after: [`${LATE_NODE}: ${explainLateNode(job)}.`],
  };
}

export const LATE_NODE = 'If an old node turns up later, keep it off the network';
const explainLateNode = (job: Pick<Job, 'plan' | 'genesis'>): string =>
  `start it ${describeIsolatedStart(job)}, run \`ledgerhold backup\`, and compare it with \`ledgerhold restore plan --survivor URL\`. If that node has forked, restore the backup into a new data directory for it, and keep its old directory as the only copy of the fork`;

/** The field `start` of a plan and of its result. */
export function toStartCommands(job: Job): NonNullable<ChainRestorePlan['start']> {
  const steps = listChainSteps(job);
  const pick = (...ids: string[]) => steps.flatMap(({ id, directions = [] }) => (ids.includes(id) ? directions : []));
  const late = byHand(LATE_NODE, explainLateNode(job));
  return { join: pick('start-node'), network: [...pick('find-survivors', 'align-nodes', 'restart-validators'), late] };
}

/**
 * One list serves a running and a halted network: new blocks on the other nodes count as done for the steps of a halted
 * one. Backups are not paused, because they only add blocks, and the network may be making new ones.
 */
export function listChainSteps(job: Job): Step[] {
  const { node } = job.plan;
  const current = getCurrentName(job.ctx, node);
  const conditions = listChainConditions(job);
  const steps = [...listImportSteps(job), ...listFileSteps(job), ...listRestartSteps(job)];
  const closing: Step =
    job.isReadOnly === true
      ? // Its conditions are all of its work.
        { id: 'check-node', title: 'Check that the node stays up', action: async () => {} }
      : { id: `backup-${node}`, title: `Back up ${current}`, action: (run) => run.backUp(current) };
  return [
    ...steps.map((step) => ({ ...step, requires: conditions[step.id] })),
    { ...closing, requires: conditions['recovered'] },
  ];
}

function listImportSteps(job: Job): Step[] {
  const { plan, file, own, control, apply, identity, options = {} } = job;
  const { datadir } = job.paths;
  const buildRequest = async ({ ctx }: Run) => {
    const settings = await resolveClientSettings(ctx, options, plan.node, async () => plan);
    const genesis = await provideGenesisFile(ctx, settings, dirname(ctx.resolvePath(file)));
    return { datadir, genesis, accept: CHAIN_HAZARDS.filter((each) => options.accept?.includes(each)) };
  };
  const checkImported = withLastBlock(job, checkSurvivingBlocks);
  return [
    {
      id: 'check-plan',
      title: 'Check the backup, the client and the data directory',
      phase: 'check',
      test: {},
      action: async (run) => {
        const missing = identity && (await readMissingFiles(run, identity));
        if (own !== undefined) await checkNodeSetup(job, run, missing);
        assertCreatable(missing?.keys() ?? []);
        if ((await readRestoredHead(datadir, plan)) !== undefined) return;
        await run.apply(plan, file, { ...(await buildRequest(run)), checksOnly: true });
        assertCreatable([join(datadir, WORK_FOLDER)]);
      },
    },
    {
      id: 'find-survivors',
      title: 'Find the newest blocks, if the network has halted',
      action: 'person',
      directions: listSurvivorDirections(job),
      check: () => checkSurvivorsFound(job),
    },
    {
      id: 'stop-node',
      title: `Stop ${own?.name ?? 'the node'}`,
      ...commandsOrPerson(control?.stop, byHand('stop the node', 'two nodes with one key can split the chain')),
      alwaysActs: true,
      check: (run) => checkNodeDown(job, run),
    },
    {
      id: 'import-blocks',
      title: 'Import the blocks into a new data directory',
      directions: apply === undefined ? [] : [{ run: apply, why: 'for each lost node, on a machine with the client' }],
      test: {},
      // Blocks that turn up during the import are found by the conditions of later steps, which come back here.
      alwaysActs: true,
      action: async (run) => {
        if ((await checkImported()).state === 'done') return;
        if (identity !== undefined) await prepareDatadir(identity, datadir);
        if (identity !== undefined && job.paths.args.some((arg) => /^--config|\//.test(arg)))
          await putBackSettings(run, identity, datadir, await findOwner(job, run));
        await run.apply(plan, file, { ...(await buildRequest(run)), takesSurvivors: true });
      },
      check: withLastBlock(job, datadir === NO_DATADIR ? checkOwnNode : async () => DONE),
    },
  ];
}

/** The user of the node's container. A restore test has no node. */
const findOwner = async ({ own, paths }: Job, { ctx }: Run): Promise<Owner | undefined> =>
  own && findContainerOwner(paths.container, ctx.childEnv);

export function listFilesOutsideBackup(network: NetworkClient, genesis: unknown): string[] {
  const { notInFiles } = CLIENT_COMMANDS[network.client];
  return detectProofOfStake(network, genesis) === 'yes' ? [...notInFiles, CONSENSUS_CLIENT_FILES] : [...notInFiles];
}

function listFileSteps(job: Job): Step[] {
  const { plan, paths, identity } = job;
  const hasFiles = job.hasFiles === true || (identity?.unnamed?.size ?? 0) > 0;
  const { nodeKey } = CLIENT_COMMANDS[plan.client];
  const stored: Step = {
    id: 'stored-files',
    title: 'Restore the node’s files from the vault',
    action: async (run) => identity && putBackNodeFiles(run, identity, await findOwner(job, run)),
    test: [...(identity?.files.values() ?? [])].some(Boolean) ? { name: 'put back the node’s files' } : undefined,
  };
  const fromSecret = listKeySecretDirections(job);
  const kept: Step = {
    id: 'node-files',
    title: 'Put the node’s key and other files in place',
    action: 'person',
    directions: [
      ...fromSecret,
      ...listFilesOutsideBackup(plan, job.genesis).map((each) =>
        byHand(
          `put back ${each}`,
          hasFiles || fromSecret.length > 0 ? 'unless the vault had that' : 'no backup has that',
        ),
      ),
      byHand(
        `the key belongs in ${identity?.keyPath ?? join(paths.datadir, nodeKey)}`,
        'without it, the client makes a new identity',
      ),
      byHand(`give ${paths.datadir} to the node’s user`, 'only its owner can open it'),
    ],
    check: () => checkKeyInPlace(job),
  };
  return hasFiles ? [stored, kept] : [kept];
}

/** The run cannot do this itself, because no KMS key decrypts such a key. */
function listKeySecretDirections({ ctx, plan, identity }: Job): Command[] {
  if (identity?.keyInSecret === undefined || identity.files.get(identity.keyPath) !== undefined) return [];

  const options = ['--node', plan.node, '--identity', 'FILE', '--hex', '--to', quoteShellPath(identity.keyPath)];
  const run = ctx.formatCommand(['restore', 'key', quoteShellArg(identity.keyInSecret), ...options]);
  return [{ run, why: 'the vault has the node’s key. FILE has the private key of one of the `recipients`' }];
}

const NAME_DATADIR = 'Name it with --datadir FOLDER, or as `restore.datadir` in the config.';

/** A crashed node drops the blocks that it does not show within seconds of meeting a peer, so these come first. */
function listSurvivorDirections(job: Job): Command[] {
  const { plan } = job;
  const { saved, survivors = [] } = plan;
  const head = plan.head.number;
  const ahead = survivors.filter(({ kind, state }) => kind !== 'copy' && state === 'ahead');
  const [highest] = ahead.toSorted((one, other) => (other.head ?? 0) - (one.head ?? 0));
  const known = highest === undefined ? '' : `. So far ${highest.name} has the most, up to block ${highest.head}`;
  const find = byHand(
    'First find out who has the newest blocks',
    `ask every member for surviving nodes, disks and backups. Blocks after ${head} are lost if the validators restart without them${known}`,
  );
  const save = byHand(
    'Save those blocks before any node connects to another, because a crashed node would drop them',
    `start each surviving node ${describeIsolatedStart(job)}, and run \`ledgerhold restore plan\` again, with --survivor URL for each node and --compare FOLDER for each backup`,
  );
  const unsaved = byHand(
    `Stop here until the newest blocks of ${highest?.name} are saved`,
    `run \`ledgerhold restore plan\` again while that node runs with no peers. If that fails, export blocks ${head + 1} to ${highest?.head} with its client, and give the file to restore plan with --survivor FILE`,
  );
  const unfit = survivors.filter(
    ({ kind, state, shown }) => kind === 'node' && (state === 'other-branch' || shown !== undefined),
  );
  const setAside = byHand(
    `Replace ${unfit.map(({ name }) => name).join(', ')}`,
    'a node that has crashed or is on another branch may never catch up. Stop it, keep its directory, and restore it into a new one with this plan. From here on it counts as restored',
  );
  const isSaved = (highest?.head ?? 0) <= (saved?.last.number ?? head);
  return [find, save, ...(isSaved ? [] : [unsaved]), ...(unfit.length > 0 ? [setAside] : [])];
}
