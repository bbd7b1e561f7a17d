import type { ChainRestorePlan, Survivor } from '../../../core/restore/chain-plan.ts';
import type { Command } from '../../../core/restore/plan.ts';
import { CLIENT_COMMANDS, type ClientPaths } from './client-commands.ts';
import { CHECKPOINT_BLOCKS, detectNonVotingValidatorSource, isQuorumWithoutConsensusEngine } from './import-method.ts';
import { type ClientShell, formatShellLine } from './restore.ts';

export interface StartInput extends ClientShell {
  readonly paths: Pick<ClientPaths, 'binary' | 'args'>;
  /** The network's genesis; undefined if it is unknown. */
  readonly genesis: unknown;
  /** The last restored block. */
  readonly head: number;
  readonly survivors: readonly Survivor[];
}

type StartSteps = NonNullable<ChainRestorePlan['start']>;

const createCommentOnlyStep = (commentText: string, why: string): Command => ({ run: `# ${commentText}`, why });

/** How restored nodes are started so that no committed block is lost. */
export function listStartSteps(input: StartInput): StartSteps {
  const sealing = listBftOrCliqueStartSteps(input);
  const raft = listRaftStartSteps(input);
  if (input.client !== 'quorum' || input.genesis !== undefined) {
    const steps = isQuorumWithoutConsensusEngine(input.client, input.genesis) ? raft : sealing;
    return { join: steps.join, network: [buildFindHighestSurvivorStep(input), ...steps.network, LATE_NODE_STEP] };
  }
  const listBftAndRaftAlternatives = (part: keyof StartSteps): Command[] => [
    createCommentOnlyStep('With IBFT, QBFT or Clique', 'the genesis names one of them'),
    ...sealing[part],
    createCommentOnlyStep('With Raft, instead', 'the genesis names no consensus'),
    ...raft[part],
  ];
  return {
    join: listBftAndRaftAlternatives('join'),
    network: [buildFindHighestSurvivorStep(input), ...listBftAndRaftAlternatives('network'), LATE_NODE_STEP],
  };
}

/** Undefined if no node is known to be ahead of the backup. */
function findHighestNodeAheadOfBackup({ survivors }: StartInput): Survivor | undefined {
  const ahead = survivors.filter(({ kind, state }) => kind === 'node' && state === 'ahead');
  return ahead.toSorted((one, other) => (other.head ?? 0) - (one.head ?? 0))[0];
}

function buildFindHighestSurvivorStep(input: StartInput): Command {
  const { head } = input;
  const highest = findHighestNodeAheadOfBackup(input);
  const known = highest === undefined ? '' : `. So far ${highest.name} is the highest, at block ${highest.head}`;
  return createCommentOnlyStep(
    'First find the highest surviving node or copy',
    `ask every member for nodes, disks and copies, and give them to restore plan with --survivor URL and --compare COPY, since a node that has crashed shows fewer blocks than it has. Blocks after ${head} are lost if validators go on without them${known}`,
  );
}

const LATE_NODE_STEP = createCommentOnlyStep(
  'Keep away every old node that turns up later',
  'start it without peers, run ledgerhold backup, and give the node to restore plan with --survivor URL. If it is on another branch, keep its directory, which is the only copy of that branch, and restore the node into a new one',
);

function listBftOrCliqueStartSteps(input: StartInput): StartSteps {
  // Besu cannot be started with block signing off if it has a validator key. That is safe: only one node at a time is
  // behind, and one node alone cannot commit a block.
  const canHoldBack = input.client !== 'besu';
  const shown = findHighestNodeAheadOfBackup(input)?.shown;
  const goal =
    shown === undefined ? 'the newest block of the highest survivor' : `at least block ${Math.max(shown, input.head)}`;
  const off = canHoldBack ? ', without --mine' : '';
  const reload =
    input.client === 'quorum' && detectNonVotingValidatorSource(input.genesis) !== undefined
      ? [buildReloadValidatorsStep(input)]
      : [];
  return {
    join: [
      createCommentOnlyStep(
        'Start the node with the options and peers of its network',
        'it gets newer blocks from them. If you restore several validators, start them one by one, each after the one before has caught up',
      ),
      ...reload,
    ],
    network: [
      ...reload,
      createCommentOnlyStep(
        `Start the survivors first, the highest one first${off}`,
        'they may have the only copy of the newest blocks. One that is behind the backup starts last',
      ),
      createCommentOnlyStep(`Start the restored nodes one by one${off}`, `wait until each has ${goal}`),
      ...listHiddenBlockTransferSteps(input),
      ...(canHoldBack ? [reload.length > 0 ? buildStartSealingStep(input) : RESTART_SEALING] : []),
    ],
  };
}

const RESTART_SEALING = createCommentOnlyStep(
  'Only when all nodes have the same newest block, restart each validator with --mine',
  'now no block can be replaced',
);

/**
 * Starts sealing over IPC. With --mine, GoQuorum would start sealing before its validators are reloaded, and would have
 * no validators until another node commits a block.
 */
function buildStartSealingStep({ paths }: StartInput): Command {
  return {
    run: `${formatShellLine([paths.binary, 'attach', '--exec', 'miner.start()'])} "\${NODE:?}/geth.ipc"`,
    why: 'only when all nodes have the same newest block: for each validator, with NODE set to its data directory. Do not restart it with --mine, or it seals nothing',
  };
}

/**
 * Steps to transfer blocks that the highest survivor has stored beyond the head it reports. Peers sync from it only
 * while they are behind that reported head.
 */
function listHiddenBlockTransferSteps(input: StartInput): Command[] {
  const highest = findHighestNodeAheadOfBackup(input);
  if (highest?.shown === undefined) return [];
  const first = Math.max(highest.shown, input.head) + 1;
  const attach = formatShellLine([input.paths.binary, 'attach', '--exec']);
  return [
    {
      run: `${attach} "admin.exportChain('$PWD/hidden.rlp', ${first}, ${highest.head})" "\${SURVIVOR:?}/geth.ipc"`,
      why: `${highest.name} may not pass on its blocks after ${highest.shown} by itself: set SURVIVOR to its data directory`,
    },
    {
      run: `${attach} "admin.importChain('$PWD/hidden.rlp')" "\${NODE:?}/geth.ipc"`,
      why: `set NODE to the data directory of a restored node that has reached block ${first - 1}, and repeat until this prints true. Then restart it, and the others get block ${highest.head} from it`,
    },
    createCommentOnlyStep(
      'Restore the crashed survivor too',
      `${highest.name} may never catch up. Once the others have block ${highest.head}, stop it, keep its directory, restore it into a new one, and start it like them`,
    ),
  ];
}

/** GoQuorum loads a block's validators only on the second query. The query fails for pruned state, hence the `try`. */
function buildReloadValidatorsStep({ paths }: StartInput): Command {
  const query = 'istanbul.getValidators(web3.toHex(n))';
  const script = `for (var h = eth.blockNumber, n = h - h % ${CHECKPOINT_BLOCKS}; n <= h; n++) try { ${query}; ${query} } catch (e) {}; istanbul.getValidators()`;
  return {
    run: `${formatShellLine([paths.binary, 'attach', '--exec', script])} "\${NODE:?}/geth.ipc"`,
    why: 'after every start of a node in these steps, with NODE set to its data directory: GoQuorum forgets a recent change of validators, and then refuses all blocks as unauthorized',
  };
}

function listRaftStartSteps(input: StartInput): StartSteps {
  const { binary, args } = input.paths;
  const formatAttachExecCommand = (script: string): string =>
    `${formatShellLine([binary, 'attach', '--exec'])} "${script}" "\${MEMBER:?}"`;
  const formatDatadirCommand = (datadirShellVariable: string, remainingArgs: string): string =>
    `${formatShellLine([binary, ...args, '--datadir'], input)} "\${${datadirShellVariable}:?}" ${remainingArgs}`;
  const highest = findHighestNodeAheadOfBackup(input);
  const range = highest?.shown === undefined ? '' : ` 1 ${highest.head}`;
  const { title } = CLIENT_COMMANDS[input.client];
  return {
    join: [
      createCommentOnlyStep(
        'Raft: do not start the node under its old id',
        `without its Raft log ${title} exits with a panic. Set MEMBER to the IPC path or URL of a running member. Most members must be running`,
      ),
      { run: formatAttachExecCommand('raft.cluster'), why: 'find the lost node, and set OLD_ID to its raftId' },
      {
        run: formatAttachExecCommand(`raft.removePeer(\${OLD_ID:?})`),
        why: 'remove it from the cluster, and wait until raft.cluster no longer lists it',
      },
      {
        run: formatAttachExecCommand(`raft.addPeer('\${ENODE:?}')`),
        why: 'set ENODE to the node’s line in static-nodes.json, with its raftport; this prints the new id',
      },
      createCommentOnlyStep(
        'Start the node with its usual options and --raftjoinexisting NEW_ID',
        'it gets newer blocks from the cluster',
      ),
    ],
    network: [
      createCommentOnlyStep(
        'Raft: stop every node',
        'a new cluster passes on no old blocks, so nodes that start with different ones stay split. A survivor that is behind the backup does not count, and must be restored too',
      ),
      {
        run: formatDatadirCommand('SURVIVOR', `export survivor.rlp${range}`),
        why: 'only if a node has survived: set SURVIVOR to the data directory of the highest one',
      },
      {
        run: formatDatadirCommand('NODE', 'import survivor.rlp'),
        why: 'only if a node has survived: for every node, also that one, with NODE set to its data directory',
      },
      {
        run: `(cd "\${NODE:?}" && old=$(mktemp -d old-raft.XXXXXX) && mv raft-wal raft-snap quorum-raft-state "$old")`,
        why: 'for every survivor: put its Raft log aside, with NODE set to its data directory or its --raftlogdir',
      },
      createCommentOnlyStep(
        'Give all nodes the same static-nodes.json, and start them without --raftjoinexisting',
        'they form a new cluster. Send nothing until all show the same newest block',
      ),
    ],
  };
}
