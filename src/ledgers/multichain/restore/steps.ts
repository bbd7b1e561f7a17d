import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { MINING_RESUMED_AT, MINING_RESUMED_HEIGHT, NEW_WALLET } from '#core/restore/notes/ledgers.ts';
import { byHand, DONE, notDone } from '#core/restore/steps.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { PlannedSet, Run, RunCondition, Step } from '#features/restore/contracts/recovery.ts';
import { commandsOrPerson, defineStopStep } from '#features/restore/deployment/control.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { assertMaySetAside } from '#features/restore/shared/fresh-identity.ts';
import { buildDataStep } from '#features/restore/steps/data.ts';
import { hasPart, setAside, type WalletRecovery } from '#features/restore/steps/wallet.ts';
import { readTip } from '#protocols/multichain/chain.ts';
import { readNodeState } from '#protocols/multichain/fence/other-nodes.ts';
import {
  requireAlive,
  requireDown,
  requireKeys,
  requireLongestChain,
  requireMining,
  requireOldNodeGone,
  requireOnlyMaster,
  requirePrepared,
} from './conditions.ts';
import { buildMakeRoomStep, prepareFolder, releaseFolder } from './folder.ts';
import { findDataFolder, type NewNode, openNode } from './node.ts';

const GIVE_UP_LATE_BLOCKS = byHand(
  'if it lacks the backup’s last block and no other node has that, set `lostBlock` in the config, and start this run again',
  'the old node had no peer, so the blocks that it made after its folder was copied may be lost',
);

/** The node at the config's address gets the keys: a new one, a replica or the standby. It mines only once it has the chain. */
export const buildMultiChainSteps: WalletRecovery = (source, set, recovered) => {
  const { name, control } = recovered;
  const folder = findDataFolder(source, recovered);
  const chain = quoteShellArg(set.manifest.facts['keys.chain'] ?? 'CHAIN');
  const node = openNode(set, folder);
  const data = buildDataStep(source, set);
  const alive = requireAlive(node);
  const onlyMaster = requireOnlyMaster(node, source.vault);
  const keys = requireKeys(node, data.id);
  const mining = [keys, onlyMaster, requireMining(node)];
  const seed = folder === undefined ? '@PEER:PORT -rpcport=RPC_PORT' : '';
  const start: Step = {
    id: `start-${name}`,
    title: `Start ${name} with its mining paused`,
    phase: 'stop',
    // Only a prepared folder makes the usual command safe.
    ...commandsOrPerson(folder === undefined ? undefined : control?.start, {
      run: `multichaind ${chain}${seed}${folder === undefined ? '' : ` -datadir=${quoteShellArg(dirname(folder))}`} -paused=4 -daemon`,
      why:
        folder === undefined
          ? 'an administrator must let it connect. If none is left, first give `restore run` its new data folder with --datadir'
          : 'start every surviving node first. A new node joins the peer in seed.dat, or in CHAIN@HOST:PORT',
    }),
    requires: folder === undefined ? [] : [requirePrepared(node, folder), requireOldNodeGone(node)],
    check: async (run) => {
      if (await node.isRunning(run)) return DONE;
      const { seeds = [] } = await node.readKeys(run);
      if (folder !== undefined && run.notes.has(NEW_WALLET) && !existsSync(folder))
        return notDone(
          'multichaind has deleted its folder, as it does if its peer is down. Start a peer, and run this again',
        );
      return notDone(
        `no node accepts the config’s login at ${node.connect(run).node.rpc}${seeds.length > 0 ? `. Its peers were ${seeds.join(', ')}` : ''}`,
      );
    },
  };
  const mayLackBlocks = hasPart(set, 'state') && describeLostBlocks(set) !== undefined;
  const steps: Step[] = [
    ...(folder === undefined ? [] : buildFolderSteps(node, folder, control)),
    start,
    {
      id: 'catch-up',
      title: 'Wait until it has the blocks of the backup and of its peers',
      action: mayLackBlocks ? 'person' : 'wait',
      ...(mayLackBlocks && { directions: [GIVE_UP_LATE_BLOCKS] }),
      check: (run) => node.checkChain(run, false),
      requires: [alive],
    },
    { ...wrapImport(node, data), requires: [alive] },
    {
      id: 'survivors',
      title: 'Make sure that no surviving node has a longer chain',
      action: 'person',
      directions: [
        byHand(
          'start every surviving node',
          'a node that mines from an older block can replace confirmed transactions',
        ),
      ],
      check: (run) => node.checkChain(run, true),
      requires: [alive],
      watches: [requireStillPaused(node)],
    },
    {
      id: 'mine',
      title: 'Resume mining',
      directions: [{ run: `multichain-cli ${chain} resume mining`, why: 'unless the old node was paused too' }],
      requires: [alive, keys, requireLongestChain(node), onlyMaster],
      action: async (run) => {
        const rpc = await node.openRpc(run);
        run.notes.set(MINING_RESUMED_HEIGHT, (await readTip(rpc)).height);
        run.notes.set(MINING_RESUMED_AT, run.ctx.clock.now());
        if (folder !== undefined) await releaseFolder(folder, await node.readKeys(run));
        // It may be another node's standby.
        if ((await node.readKeys(run)).node['miningpaused'] !== true) return rpc.callOnce('resume', ['mining']);
        run.ctx.report({
          type: 'warning',
          message: `mining was paused at the backup. Unless ${name} is a standby, run \`multichain-cli ${chain} resume mining\``,
        });
      },
    },
    {
      id: 'new-block',
      title: 'Wait for a new block',
      action: 'wait',
      check: node.checkNewBlock,
      requires: [alive, ...mining],
      isSkippable: true,
      endsOutage: true,
    },
  ];
  const verify = async (run: Run) => void (await confirmFreshFolder(run, node));
  return { steps, verify, recovered: [{ ...alive, mustLast: true }, ...mining] };
};

/** The node has its keys by now, so a restart without `-paused=4` lets it mine. */
const requireStillPaused = (node: NewNode): RunCondition => ({
  id: 'still-paused',
  title: `${node.set.plan.node} does not mine yet`,
  read: async (run) =>
    run.notes.has(MINING_RESUMED_AT) || (await readNodeState(await node.openRpc(run))).isPaused
      ? DONE
      : notDone('its mining was resumed'),
  contain: async (run) => {
    await (await node.openRpc(run)).callOnce('pause', ['mining']);
    return 'Its mining is paused again.';
  },
  remedy: 'Keep `-paused=4` in its options until the run resumes mining, and run this again.',
});

/** The keys are read after the folder was copied. A node without peers cannot get a block from between the two. */
function describeLostBlocks(set: PlannedSet): string | undefined {
  const { facts } = set.manifest;
  if (facts['keys.peers'] !== '0' || facts['state.block'] === facts['keys.block']) return undefined;
  return hasPart(set, 'state')
    ? 'the backup’s last block is newer than the stored folder, and the node had no peer: a recovery asks to give it up'
    : 'the backup has no blocks, and the node had no peer: a recovery needs another node of the chain';
}

/** Whether the folder is to be set aside. Rejects unless a person agrees. */
async function confirmFreshFolder(run: Run, node: NewNode): Promise<boolean> {
  const found = await node.describeFresh(run);
  if (found !== undefined) await assertMaySetAside(found, run.maySetAside);
  return found !== undefined;
}

function buildFolderSteps(node: NewNode, folder: string, control: RecoveredNode['control']): Step[] {
  const { set } = node;
  const down = requireDown(node, folder, control !== undefined);
  const stop: Step = { ...defineStopStep(set.plan.node, control), check: down.read };
  const prepare: Step = {
    id: 'folder',
    title: `Prepare ${folder}${hasPart(set, 'state') ? ' from the stored data folder' : ''}`,
    requires: [down, requireOldNodeGone(node)],
    action: async (run) => {
      if (await node.isRunning(run)) return;
      if (await confirmFreshFolder(run, node)) await setAside(run, [folder]);
      const job = { live: node.connect(run), set, keys: await node.readKeys(run) };
      await prepareFolder(run, folder, job);
    },
    test: {
      name: 'prepare the data folder',
      action: async (run) => {
        await prepareFolder(run, folder, { set, keys: await node.readKeys(run) });
        return describeLostBlocks(set) ?? 'in a temporary folder';
      },
    },
  };
  return [
    ...(control === undefined ? [] : [stop]),
    ...(hasPart(set, 'state') ? [buildMakeRoomStep(folder, node.describeFresh)] : []),
    prepare,
  ];
}

/** Pauses the node first. Shows the balances and the missing off-chain items, which only the import's result has. */
function wrapImport(node: NewNode, { action, ...step }: Step): Step {
  const withReport = (run: Run): Run => ({
    ...run,
    apply: async (...args) => {
      // A replica would mine with the first key, before the conditions of mining are read.
      await (await node.openRpc(run)).callOnce('pause', ['mining']);
      const applied = await run.apply(...args);
      run.notes.delete(NEW_WALLET);
      const { balances, offChain } = (applied.kind === 'node-restored' && applied.components[0]?.result) || {};
      if (balances !== undefined) run.ctx.report({ type: 'progress', message: `Balances: ${balances}` });
      if (offChain !== undefined) run.ctx.report({ type: 'warning', message: `off-chain ${offChain}` });
      return applied;
    },
  });
  return { ...step, test: undefined, action: typeof action === 'function' ? (run) => action(withReport(run)) : action };
}
