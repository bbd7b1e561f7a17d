import type { Command } from '#core/restore/plan.ts';
import { byHand, cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import type { Step } from '#features/restore/contracts/recovery.ts';
import { commandsOrPerson } from '#features/restore/deployment/control.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import {
  CHECKPOINT_BLOCKS,
  detectNonVotingValidatorSource,
  isQuorumWithoutConsensusEngine,
} from '#protocols/ethereum/restore/import-method.ts';
import { selectImportOptions } from '#protocols/ethereum/restore/import-options.ts';
import { formatForNode, NODE_DATADIR } from '#protocols/ethereum/restore/node-command.ts';
import { detectProofOfStake } from '#protocols/ethereum/restore/proof-of-stake.ts';
import { formatShellLine } from '#protocols/ethereum/restore/restore.ts';
import { formatCheckCommand, type Job, locateSavedBlocks } from './job.ts';
import { checkAllHaveLastBlock, checkNewBlock, checkOwnNode, isRunning, withLastBlock } from './network.ts';

/** The steps from a restored directory to a new block. */
export function listRestartSteps(job: Job): Step[] {
  const proofOfStake = detectProofOfStake(job.plan, job.genesis);
  if (proofOfStake === 'yes') return listProofOfStakeSteps(job);
  if (proofOfStake === 'no') return listSealingSteps(job);

  return mergeAlternatives(
    { label: byHand('Without proof of stake', 'the nodes have no consensus client'), steps: listSealingSteps(job) },
    {
      label: byHand('With proof of stake, instead', 'each node has a consensus client'),
      steps: listProofOfStakeSteps(job),
    },
  );
}

/** For a chain whose client makes the blocks itself. */
function listSealingSteps(job: Job): Step[] {
  const { client } = job.plan;
  if (client === 'besu') return listBesuSteps(job);
  if (client === 'geth' || job.genesis !== undefined)
    return isQuorumWithoutConsensusEngine(client, job.genesis) ? listRaftSteps(job) : listGethSteps(job);

  return mergeAlternatives(
    { label: byHand('With IBFT, QBFT or Clique', 'the genesis names one of them'), steps: listGethSteps(job) },
    { label: byHand('With Raft, instead', 'the genesis names no consensus'), steps: listRaftSteps(job) },
  );
}

interface Alternative {
  readonly label: Command;
  readonly steps: readonly Step[];
}

/** For an unknown consensus: each step has the directions for both cases. */
function mergeAlternatives(first: Alternative, second: Alternative): Step[] {
  return first.steps.map((step) => {
    // A deployment's commands are the same in both cases, and must run only once.
    if (step.action === 'commands' || step.directions === undefined) return step;

    const other = second.steps.find(({ id }) => id === step.id)?.directions;
    const instead = other ? [second.label, ...other] : [];
    return { ...step, directions: [first.label, ...step.directions, ...instead] };
  });
}

/** Completes "start the node …", so that it neither gets nor makes a block. */
export function describeIsolatedStart({ plan, genesis }: Pick<Job, 'plan' | 'genesis'>): string {
  const { withoutPeers } = CLIENT_COMMANDS[plan.client];
  const proofOfStake = detectProofOfStake(plan, genesis);

  // A Clique signer needs no peer to seal a block.
  const maySeal = proofOfStake !== 'yes' && plan.client !== 'besu';
  const conditions = [withoutPeers];
  if (maySeal) conditions.push('without --mine');
  if (proofOfStake !== 'no') conditions.push('without a consensus client');
  return conditions.join(' and ');
}

export const isStartedByHand = (job: Job): boolean =>
  listRestartSteps(job).some(({ id, action }) => id === 'start-node' && action === 'person');

/** Execution clients neither make blocks nor announce them to each other, so each one imports the saved blocks. */
const listProofOfStakeSteps = (job: Job): Step[] => [
  buildAlignStep(job, [
    byHand(
      'Stop every node, with its beacon node and validator client',
      'keep every beacon database, because the chain cannot continue without one. A survivor that is behind the backup must be restored too',
    ),
    ...listOfflineImport(job),
    byHand(
      'Start every execution client with its usual options, but no consensus client',
      'it stays at its newest block until a beacon node connects',
    ),
  ]),
  buildResumeStep(
    job,
    byHand(
      'Start the beacon nodes, the one with the newest database first. When they agree, start the validator clients',
      'validators that start from an older beacon state fork the chain. Each needs its current slashing protection database',
    ),
  ),
  buildStartStep(job, [START_WITH_PEERS]),
  buildNewBlockStep(job, [
    byHand(
      'Start the node’s beacon node, with the same JWT secret as the execution client',
      'no block arrives without it. If its database is lost, sync it from another beacon node of the network',
    ),
    byHand(
      'Start the node’s validator client last, with its slashing protection database',
      'make sure that the old one cannot run: a key that signs twice is slashed',
    ),
  ]),
];

/** Besu has no option that stops a validator from sealing, so every node needs all blocks before any has a peer. */
const listBesuSteps = (job: Job): Step[] => [
  buildAlignStep(job, [
    byHand(
      'Stop every node',
      'Besu makes blocks as soon as enough validators meet, and they would replace the blocks that they lack. A survivor that is behind the backup must be restored too',
    ),
    ...listOfflineImport(job),
    byHand(
      `Start every node ${CLIENT_COMMANDS.besu.withoutPeers}`,
      'no node may have a peer until all have the newest block',
    ),
  ]),
  buildResumeStep(
    job,
    byHand(
      'Stop every node again, then start all validators together with their usual options and peers, then the other nodes',
      'a validator that waits for the others doubles its timeout in each round. If no block comes within a minute, restart all validators together',
    ),
  ),
  buildStartStep(job, [START_WITH_PEERS]),
  buildNewBlockStep(job, [RESTART_TOGETHER]),
];

/** geth and GoQuorum seal only with --mine, so their nodes may pass blocks on to each other. */
function listGethSteps(job: Job): Step[] {
  const forgets = job.plan.client === 'quorum' && detectNonVotingValidatorSource(job.genesis) !== undefined;
  // GoQuorum loads a block's validators only on the second query. The query fails for pruned state, hence the `try`.
  const query = 'istanbul.getValidators(web3.toHex(n))';
  const script = `for (var h = eth.blockNumber, n = h - h % ${CHECKPOINT_BLOCKS}; n <= h; n++) try { ${query}; ${query} } catch (e) {}; istanbul.getValidators()`;
  const reload = {
    run: formatAttach(job, script),
    why: 'after every start of a node in these steps, with NODE set to its data directory: GoQuorum forgets a recent change of validators, and then refuses all blocks as unauthorized',
  };
  // With --mine, it would start sealing before that, and have no validators until another node commits a block.
  const seal = {
    run: formatAttach(job, 'miner.start()'),
    why: 'only when all nodes have the same newest block: for each validator, with NODE set to its data directory. Do not restart it with --mine, or it makes no blocks',
  };
  const start = job.own ? [byHand('Leave out --mine', 'sealing is started last'), JOIN, reload, seal] : [JOIN, reload];
  return [
    buildAlignStep(job, [
      ...(forgets ? [reload] : []),
      byHand(
        'Start the surviving nodes first, without --mine',
        'begin with the one that has the most blocks, so that the others get them. A node with fewer blocks than the backup starts last',
      ),
      byHand(
        'Start the restored nodes one by one, without --mine',
        'wait until each has the newest block of the running ones',
      ),
      ...listRunningImport(job),
    ]),
    buildResumeStep(job, forgets ? seal : RESTART_SEALING),
    forgets ? buildStartStep({ ...job, control: undefined }, start) : buildStartStep(job, [JOIN]),
    buildNewBlockStep(job, [RESTART_TOGETHER]),
  ];
}

function listRaftSteps(job: Job): Step[] {
  const attach = (script: string): string =>
    `${formatShellLine([job.paths.binary, 'attach', '--exec'])} "${script}" "\${MEMBER:?}"`;
  const ifNew = byHand('If the cluster is new, start the node as usual', 'the rest is for a cluster that ran on');
  return [
    buildAlignStep(job, [
      byHand(
        'Raft: stop every node',
        'a new cluster passes on no old blocks, so nodes that start with different ones stay split. A survivor that is behind the backup does not count, and must be restored too',
      ),
      ...listOfflineImport(job),
      {
        run: `(cd "\${NODE:?}" && old=$(mktemp -d old-raft.XXXXXX) && mv raft-wal raft-snap quorum-raft-state "$old")`,
        why: 'for every survivor: put its Raft log aside, with NODE set to its data directory or its --raftlogdir',
      },
      byHand(
        'Give all nodes the same static-nodes.json, and start them without --raftjoinexisting',
        'they form a new cluster. Send no transactions yet',
      ),
    ]),
    // The node needs other options than its deployment has.
    buildStartStep({ ...job, control: undefined }, [
      ...(job.own ? [ifNew] : []),
      byHand(
        'Raft: do not start the node under its old id',
        'without its Raft log GoQuorum exits with a panic. Set MEMBER to the IPC path or URL of a running member. Most members must be running',
      ),
      { run: attach('raft.cluster'), why: 'find the lost node, and set OLD_ID to its raftId' },
      {
        run: attach(`raft.removePeer(\${OLD_ID:?})`),
        why: 'remove it from the cluster, and wait until raft.cluster no longer lists it',
      },
      {
        run: attach(`raft.addPeer('\${ENODE:?}')`),
        why: 'set ENODE to the node’s line in static-nodes.json, with its raftport; this prints the new id',
      },
      byHand(
        'Start the node with its usual options and --raftjoinexisting NEW_ID',
        'it gets newer blocks from the cluster',
      ),
    ]),
    buildNewBlockStep(job, []),
  ];
}

const START_WITH_PEERS = byHand('Start the node with the options and peers of its network', 'it catches up with them');
const JOIN = byHand(
  'Start the node with the options and peers of its network',
  'it gets newer blocks from them. If you restore several validators, start them one by one, each after the one before has caught up',
);
const RESTART_SEALING = byHand(
  'Only when all nodes have the same newest block, restart each validator with --mine',
  'a validator that makes blocks earlier could fork the chain',
);
const RESTART_TOGETHER = byHand(
  'If no node gets a block within a minute, restart all validators together',
  'one that has waited for the others has doubled its timeout in each round',
);

/** Gives every node of a halted network the last block, while none can commit another. */
function buildAlignStep(job: Job, directions: readonly Command[]): Step {
  const leave = byHand(
    `Leave ${job.own?.name} stopped if restore run has filled it`,
    'the rest is for all other nodes',
  );
  const compare = {
    run: `${formatCheckCommand(job)} --wait`,
    why: 'without restore run: check that all nodes have the newest block, and continue only if this succeeds. Name nodes that are not in the config with --rpc',
  };
  return {
    id: 'align-nodes',
    title: 'Give every node the last block, if the network has halted',
    action: 'person',
    directions: [...(job.own ? [leave] : []), ...directions, compare],
    check: withLastBlock(job, async (_, last) => {
      const seen = await checkAllHaveLastBlock(job, last);
      const { file } = locateSavedBlocks(job, last) ?? {};
      // Blocks that this very run has found are not in its directions.
      if (seen.state === 'done' || file === undefined || file === (job.imported ?? job.plan.saved)?.file) return seen;
      const detail = `${seen.detail}. They also need ${file}: run this again for the command`;
      // What a person has confirmed with this command was about the earlier last block.
      return job.restored === undefined ? { ...seen, detail } : notDone(detail);
    }),
  };
}

const buildResumeStep = (job: Job, direction: Command): Step => ({
  id: 'restart-validators',
  title: 'Restart the validators together, if the network has halted',
  action: 'person',
  directions: [direction],
  check: async () =>
    (await isRunning(job, job.plan.saved?.last ?? job.plan.head))
      ? DONE
      : cannotTell(`${job.own?.name} starts next, so confirm this without delay`),
});

const buildStartStep = (job: Job, directions: readonly Command[]): Step => ({
  id: 'start-node',
  title: job.own ? `Start ${job.own.name} with its peers` : 'Start the node, if the network has not halted',
  ...commandsOrPerson(job.control?.start, ...directions),
  check: withLastBlock(job, checkOwnNode),
});

const buildNewBlockStep = (job: Job, directions: readonly Command[]): Step => ({
  id: 'new-block',
  title: 'Wait for a new block',
  action: 'wait',
  directions: [
    byHand('If the chain makes no empty blocks, send a transaction', 'only a new block shows that it works'),
    ...directions,
  ],
  isSkippable: true,
  endsOutage: true,
  check: withLastBlock(job, checkNewBlock),
});

const formatAttach = ({ paths }: Job, script: string): string =>
  formatForNode(paths, [paths.binary, 'attach', '--exec', script, `${NODE_DATADIR}/geth.ipc`], []);

/** Empty if a survivor passes on the saved blocks by itself. */
function listRunningImport(job: Job): Command[] {
  const saved = job.imported ?? job.plan.saved;
  if (saved === undefined) return [];
  const { file, last } = saved;
  const isPassedOn = (job.plan.survivors ?? []).some(
    ({ kind, state, shown, head = 0 }) =>
      kind === 'node' && state === 'ahead' && shown === undefined && head >= last.number,
  );
  if (isPassedOn) return [];
  return [
    {
      run: formatAttach(job, `admin.importChain(${JSON.stringify(file)})`),
      why: 'import the saved blocks into one restored node, with NODE set to its data directory. On another machine, or in a container, copy the file to the same path first',
    },
    {
      run: `${formatCheckCommand(job)} --rpc "\${RPC:?}"`,
      why: `set RPC to the URL of that node, and repeat the import until this succeeds. Then restart the node, and the others get block ${last.number} from it`,
    },
  ];
}

function listOfflineImport({ plan: { client, saved }, imported = saved, paths, needsTessera }: Job): Command[] {
  if (imported === undefined) return [];
  const { args } = selectImportOptions(client, { args: paths.args, environment: {} });
  const argv = CLIENT_COMMANDS[client].importFile({ ...paths, args, datadir: NODE_DATADIR }, imported.file);
  const run = formatForNode(paths, argv, [paths.genesis, imported.file], { client, needsTessera });
  const why = 'import the saved blocks: for every node, also the survivors, with NODE set to its data directory';
  return [{ run, why }];
}
