import { join } from 'node:path';
import { getErrorMessage, tryRead } from '#core/errors.ts';
import { NEW_WALLET } from '#core/restore/notes/ledgers.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { OldNode } from '#core/restore/takeover.ts';
import type { Vault } from '#core/vault.ts';
import type { RunCondition, RunState } from '#features/restore/contracts/recovery.ts';
import { checkDeploymentDown } from '#features/restore/deployment/control.ts';
import { inspectOldNode } from '#features/restore/kinds/node/running-node.ts';
import { OldNodeActive } from '#features/restore/shared/errors.ts';
import { checkNodeAccess } from '#features/restore/shared/node-access.ts';
import { loadSetOfPlan } from '#features/restore/shared/planned-set.ts';
import { locateAccess } from '#io/system/file-access.ts';
import { isLocked } from '#io/system/file-locks.ts';
import { CONF_FILES } from '#protocols/multichain/conf.ts';
import { multichainFence } from '#protocols/multichain/fence/fence.ts';
import { readNodeState } from '#protocols/multichain/fence/other-nodes.ts';
import { findOwnAddressUsedByOtherActiveNode } from '#protocols/multichain/fence/twin.ts';
import { listWalletAddresses } from '#protocols/multichain/wallet.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import { checkFolderPrepared } from './folder.ts';
import type { NewNode } from './node.ts';

/** A node that has stopped may have fallen behind, so it goes through these again. */
const UP_TO_MINING = ['catch-up', 'survivors', 'mine', 'new-block'];
const LOST_AGAIN_REMEDY = 'Give the node a data folder that nothing else changes, and run this again.';

/** Without a `deployment`, a node of the chain may keep running: it is a replica or the standby, and only gets the keys. */
export function requireDown(node: NewNode, folder: string, isManaged: boolean): RunCondition {
  const name = node.set.plan.node;
  const read = async (run: RunState): Promise<StepCheck> => {
    const fresh = await node.describeFresh(run);
    if (fresh === undefined && !isManaged) return DONE;
    if (fresh !== undefined && (await node.isRunning(run))) return notDone(`it runs, and ${fresh}`);
    const lock = await isLocked(join(folder, '.lock')).then(
      (isHeld) => (isHeld ? notDone(`multichaind runs in ${folder}`) : undefined),
      (error: unknown) => cannotTell(getErrorMessage(error)),
    );
    return lock ?? (await checkDeploymentDown(run.ctx, name)) ?? DONE;
  };
  return {
    id: `down-${name}`,
    title: `${name} is down`,
    read,
    remedy: 'Stop multichaind, turn off what starts it, and run this again.',
    ...(isManaged && { restoredBy: [`stop-${name}`], answeredBy: `stop-${name}` }),
  };
}

export const requirePrepared = (node: NewNode, folder: string): RunCondition => ({
  id: 'folder-prepared',
  test: true,
  title: `${node.set.plan.node} starts with its mining paused`,
  read: async (run) => {
    const fresh = await node.describeFresh(run);
    const prepared = fresh === undefined ? await checkFolderPrepared(folder) : notDone(fresh);
    if (prepared.state !== 'done' || run.root !== undefined) return prepared;

    const files = CONF_FILES.map((name) => join(folder, name));
    return checkNodeAccess(folder, files, locateAccess(folder, (await node.readKeys(run)).access));
  },
  remedy: LOST_AGAIN_REMEDY,
  restoredBy: ['folder'],
});

export const requireAlive = ({ set: { plan }, checkAlive }: NewNode): RunCondition => ({
  id: `alive-${plan.node}`,
  title: `${plan.node} runs`,
  read: checkAlive,
  remedy: 'Correct what its debug.log says, and run this again.',
  restoredBy: ['folder', `start-${plan.node}`, ...UP_TO_MINING],
});

/** An import only adds, so it can be repeated. */
export const requireKeys = (node: NewNode, importStep: string): RunCondition => ({
  id: 'own-keys',
  title: `${node.set.plan.node} has the keys of the backup`,
  read: async (run) => {
    if (run.notes.has(NEW_WALLET)) return notDone('its wallet is new');
    const listed = await listWalletAddresses(await node.openRpc(run));
    const missing = (await node.readKeys(run)).keys.find(({ address }) => listed.get(address)?.ismine !== true);
    return missing === undefined ? DONE : notDone(`its wallet lacks that of ${missing.address}`);
  },
  remedy: LOST_AGAIN_REMEDY,
  restoredBy: [importStep, ...UP_TO_MINING],
});

/** It has the id of the step that asks a person the same. */
export const requireLongestChain = (node: NewNode): RunCondition => ({
  id: 'survivors',
  title: 'no surviving node has a longer chain',
  read: (run) => node.checkChain(run, true),
  remedy: 'Connect it to the node that is ahead, and run this again.',
  restoredBy: ['catch-up'],
  answeredBy: 'survivors',
});

/** A restart with `-paused=4` pauses it again. */
export const requireMining = (node: NewNode): RunCondition => ({
  id: 'mining',
  title: `${node.set.plan.node} is not paused`,
  read: async (run) =>
    (await node.readKeys(run)).node['miningpaused'] !== true && (await readNodeState(await node.openRpc(run))).isPaused
      ? notDone('its mining is paused')
      : DONE,
  remedy: 'Remove `paused` from its options, and run this again.',
  restoredBy: UP_TO_MINING,
});

const NO_OTHER_MASTER = {
  title: 'no other node can act with these keys',
  remedy: 'Stop that node, make sure that nothing starts it again, and wait a minute. Then run this again.',
};

/** Before the new node runs. Where nothing can show the old one, the word that a person gives for each run stands. */
export const requireOldNodeGone = (node: NewNode): RunCondition => ({
  ...NO_OTHER_MASTER,
  id: 'old-node-gone',
  read: async (run) => {
    if (await node.isRunning(run)) return DONE;
    const { node: config, ports } = node.connect(run);
    const { handshakelocal: identity = '' } = (await node.readKeys(run)).runtime;
    const fence = await multichainFence.inspectBeforeStart?.(config, { identity, at: config.rpc }, ports);
    // A new node that is starting connects under the same address before it answers.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the recovery then refuses
    const isStarting = async () => node.folder !== undefined && isLocked(join(node.folder, '.lock')).catch(() => false);
    if (fence?.state === 'active' && !(await isStarting())) throw new OldNodeActive(config.name, fence.seen);
    return DONE;
  },
});

/** The same once the new node runs, and can be asked for its peers. */
export function requireOnlyMaster(node: NewNode, vault: Vault): RunCondition {
  const { plan } = node.set;
  let set: VerifiedSet | undefined;
  const read = async (run: RunState): Promise<StepCheck> => {
    const { node: config, ports } = node.connect(run);
    set ??= await loadSetOfPlan(run.ctx, vault, plan);
    const inspect = (old: OldNode) => multichainFence.inspect(config, old, ports);
    const { evidence } = await inspectOldNode(plan, set, { vault, fence: { inspect } });
    if (evidence.state === 'active') return notDone(evidence.seen.join('; '));
    // The fence does not ask `replaces` if the new node has the old one's address, such as localhost.
    const addresses = new Set((await node.readKeys(run)).keys.map(({ address }) => address));
    const twin = await tryRead(() =>
      findOwnAddressUsedByOtherActiveNode(config, { identity: '', peers: [] }, addresses, ports),
    );
    const at = config.replaces?.rpc;
    if (twin.failure !== undefined) return cannotTell(`the old node may run at ${at} (${twin.failure.message})`);
    return twin.value === undefined ? DONE : notDone(`the old node runs at ${at}, and is not paused`);
  };
  const contain = async (run: RunState) => {
    const message = await node
      .openRpc(run)
      .then((rpc) => rpc.callOnce('pause', ['mining']))
      .then(
        () => `the mining of ${plan.node} is paused until this recovery goes on`,
        (error: unknown) => `${plan.node} may still mine: ${getErrorMessage(error)}`,
      );
    run.ctx.report({ type: 'warning', message });
  };
  return { ...NO_OTHER_MASTER, id: 'only-master', read, contain };
}
