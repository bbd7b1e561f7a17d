import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import { MINING_RESUMED_AT, MINING_RESUMED_HEIGHT } from '#core/restore/notes/ledgers.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { PlannedSet, RunState, StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { readPart } from '#features/restore/steps/wallet.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { createNodePorts } from '#features/shared/ledgers/ledger-ports.ts';
import { readTip } from '#protocols/multichain/chain.ts';
import { type KeysDocument, parseKeysDocument } from '#protocols/multichain/document.ts';
import { SetBlockMissing, SurvivorAhead } from '#protocols/multichain/restore/errors.ts';
import { preflightRestore } from '#protocols/multichain/restore/preflight.ts';
import { createWalletRpc } from '#protocols/multichain/rpc.ts';
import { getDataFolder, type MultiChainNode } from '#protocols/multichain/schema.ts';
import { describeFreshFolder } from './folder.ts';

/** Block times after which a chain without pending transactions counts as idle. */
const IDLE_AFTER_BLOCKS = 4;

export type NewNode = ReturnType<typeof openNode>;

/** Undefined if neither the request nor the config names the data folder. */
export const findDataFolder = ({ testFolder, options }: StepSource, { prepared }: RecoveredNode): string | undefined =>
  testFolder ?? options?.datadir ?? (prepared && getDataFolder(prepared.node as MultiChainNode));

/** Reads the node that gets the keys of a backup. `folder`: its data folder, if that is known. */
export function openNode(set: PlannedSet, folder: string | undefined) {
  let keys: KeysDocument | undefined;
  const readKeys = async (run: RunState) => (keys ??= parseKeysDocument(await readPart(run, set, 'keys')));
  const connect = ({ ctx }: RunState) => ({
    node: requireNamedOrOnlyNode(ctx.config, set.plan.node) as MultiChainNode,
    ports: createNodePorts(ctx, () => ctx.clock.now(), ctx.signal),
  });
  const openRpc = (run: RunState) => createWalletRpc(connect(run).node, connect(run).ports);
  const isRunning = (run: RunState): Promise<boolean> =>
    readOrElse(
      async () => (await openRpc(run)).callOnce('getblockcount', []).then(() => true),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- silence alone never counts as down: the folder’s lock and the deployment are asked too
      () => false,
    );
  const describeFresh = async (run: RunState) =>
    folder === undefined ? undefined : describeFreshFolder(folder, await readKeys(run));
  const checkAlive = async (run: RunState): Promise<StepCheck> => {
    if (!(await isRunning(run))) return notDone(`no node accepts the config’s login at ${connect(run).node.rpc}`);
    const fresh = await describeFresh(run);
    return fresh === undefined ? DONE : notDone(fresh);
  };
  const checkChain = async (run: RunState, isAboutToMine: boolean): Promise<StepCheck> => {
    const alive = await checkAlive(run);
    if (alive.state !== 'done') return alive;
    const { node, ports } = connect(run);
    try {
      const { canMine, chainWarnings } = await preflightRestore(node, await readKeys(run), ports);
      return isAboutToMine && canMine && chainWarnings.length > 0 ? cannotTell(chainWarnings.join('; ')) : DONE;
    } catch (error) {
      if (!(error instanceof SetBlockMissing || error instanceof SurvivorAhead)) throw error;
      const { height } = await readTip(await openRpc(run));
      return { ...notDone(`${error.message}. ${error.remedy}`), progress: String(height) };
    }
  };
  const checkNewBlock = async (run: RunState): Promise<StepCheck> => {
    const alive = await checkAlive(run);
    if (alive.state !== 'done') return alive;
    const rpc = await openRpc(run);
    const { lastBlock, parameters } = await readKeys(run);
    const height = run.notes.get(MINING_RESUMED_HEIGHT) ?? lastBlock.height;
    const resumedAt = run.notes.get(MINING_RESUMED_AT)?.getTime() ?? Number.NaN;
    if ((await readTip(rpc)).height > height) return DONE;
    const seconds = (run.ctx.clock.now().getTime() - resumedAt) / 1000;
    const mayBeIdle =
      Number(parameters['mine-empty-rounds']) >= 0 &&
      seconds > IDLE_AFTER_BLOCKS * Number(parameters['target-block-time']);
    if (mayBeIdle && (await rpc.call('getmempoolinfo', [], z.object({ size: z.int() }))).size === 0)
      return cannotTell('an idle chain makes no blocks: send a transaction, and see that it is confirmed');
    return notDone(`it is still at block ${height}`);
  };
  return { set, folder, connect, openRpc, readKeys, isRunning, describeFresh, checkAlive, checkChain, checkNewBlock };
}
