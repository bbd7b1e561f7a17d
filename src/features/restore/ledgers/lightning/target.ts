import { statSync } from 'node:fs';
import { createLightningRpc, type LightningRpc } from '../../../../protocols/lightning/rpc.ts';
import { getDatabasePath, type LightningdConfig } from '../../../lightning/plugin/lightningd-config.ts';
import { listFolderArgs, loadConfiguredNode, loadLightningdConfig } from '../../../lightning/use-cases/local-node.ts';
import { readStatusOnce } from '../../../lightning/use-cases/replica-copy.ts';
import type { PlannedSet, RunState } from '../../contracts/recovery.ts';

/** A backup, and the network folder that it is restored into. */
export interface LightningTarget extends PlannedSet {
  readonly folder: string;
  readonly isClosing: boolean;
}

export const getNodeId = ({ manifest }: LightningTarget): string | undefined => manifest.facts['hsm-secret.node'];

export const isDatabaseExternal = ({ manifest }: LightningTarget): boolean =>
  manifest.facts['settings.database'] === 'external';

export const getArgs = ({ notes }: RunState, { folder }: LightningTarget): string[] =>
  notes['args']?.split('\n') ?? listFolderArgs(folder, []);

export const readConfig = (run: RunState, target: LightningTarget): Promise<LightningdConfig> =>
  loadLightningdConfig(run.ctx, getArgs(run, target), run.root);

/** A start that the plugin has refused leaves an empty file, which is none. */
export const hasDatabase = async (run: RunState, target: LightningTarget): Promise<boolean> =>
  (statSync(getDatabasePath(await readConfig(run, target)), { throwIfNoEntry: false })?.size ?? 0) > 0;

export const openRpc = ({ ctx }: RunState, target: LightningTarget): LightningRpc =>
  createLightningRpc(target, ctx.signal);

export async function readReplica(run: RunState, target: LightningTarget) {
  const node = await loadConfiguredNode(run.ctx, getArgs(run, target));
  return { ...node, status: await readStatusOnce(await node.connect()) };
}
