import { dirname, join } from 'node:path';
import type { EthereumNode } from '#config/nodes.ts';
import type { BlockRef } from '#core/chain/chain.ts';
import type { ChainRestorePlan, SavedBlocks } from '#core/restore/chain-plan.ts';
import { buildNodeControl, type NodeControl } from '#core/restore/deployments.ts';
import type { RecoveryOptions } from '#core/restore/run-record.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { Vault } from '#core/vault.ts';
import { readNodeFileModes, readOwnNode } from '#features/backup/chain/own-node.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import { resolveDeployment } from '#features/restore/deployment/open.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { isReadOnly } from '#features/shared/vaults.ts';
import { readGenesisJson } from '#features/verify/genesis.ts';
import type { ClientPaths } from '#protocols/ethereum/restore/client-commands.ts';
import { detectTesseraLinkSetting } from '#protocols/ethereum/restore/private-state.ts';
import { findMonitorTwin, getOwnNodeName, listOwnFiles } from '#protocols/schema/chain-node.ts';
import { readRestoredHead } from './datadir.ts';
import { addStoredAccess, locateNodeFiles, type NodeIdentity } from './node-files.ts';
import { getSavedFileName } from './saved-blocks.ts';
import { requireGenesis, resolveClientSettings } from './settings.ts';
import { findChainConfig, listNamedNodes, type NamedNode } from './survey.ts';

/** What a chain's steps are built from. Without `own`, they are for any member's node, and a person follows them. */
export interface Job {
  readonly ctx: Pick<VaultContext, 'clock' | 'signal' | 'formatCommand' | 'resolvePath' | 'currentNames'>;
  readonly plan: ChainRestorePlan;
  readonly file: string;
  /** The network's genesis; undefined if it is unknown. */
  readonly genesis: unknown;
  readonly paths: ClientPaths;
  readonly needsTessera: boolean;
  /** The command `restore apply`, if it is to be printed. */
  readonly apply?: string;
  /** The survivors' blocks that the restored directory has, which can be more than the plan knew of. */
  readonly imported?: SavedBlocks | undefined;
  readonly options?: RecoveryOptions;
  readonly own?: NamedNode;
  readonly others?: readonly NamedNode[];
  readonly control?: NodeControl | undefined;
  /** The directory's last block when the directions were written. */
  readonly restored?: BlockRef | undefined;
  readonly identity?: NodeIdentity | undefined;
  /** The config names files of the own node. */
  readonly hasFiles?: boolean;
  /** The plan's vault. */
  readonly vault?: Vault;
  /** No backup can be stored, as in a member's copy. */
  readonly isReadOnly?: boolean;
}

/** Stands for a data directory that is not known. */
export const NO_DATADIR = 'DATADIR';

/** The job for the config's own node. */
export async function prepareJob(
  { ctx, vault, options = {} }: StepSource,
  plan: ChainRestorePlan,
  file: string,
): Promise<Job> {
  const loaded = ctx.findConfig();
  const config = findChainConfig(loaded, plan);
  if (loaded === undefined || config === undefined)
    throw new UsageError(`no config names the nodes of ${plan.node}`, 'Name it with --config FILE.');
  const named = options.datadir ?? config.restore?.datadir;
  const datadir = named === undefined ? NO_DATADIR : loaded.path(named);
  const settings = await resolveClientSettings(ctx, options, plan.node, async () => plan);
  const { client, binary, container, args, storedGenesis } = settings;
  const last = await readRestoredHead(datadir, plan);
  const publicKeys = await ctx.readTrustedKeys();
  const identity = locateNodeFiles(loaded, config, await readOwnNode(vault, config, publicKeys), datadir);
  return {
    ctx,
    // The program and its options come from the config, whatever the plan's file says.
    plan: { ...plan, client, binary, container, args: [...args] },
    file,
    genesis: storedGenesis === undefined ? await readGenesisJson(requireGenesis(settings)) : JSON.parse(storedGenesis),
    paths: {
      binary,
      container,
      args,
      datadir,
      genesis: plan.correctedGenesis?.file ?? plan.networkGenesis ?? plan.genesis ?? 'GENESIS',
    },
    needsTessera: config.components !== undefined && detectTesseraLinkSetting(client, args, {}) === 'unset',
    imported: last && locateSavedBlocks({ ctx, plan, file }, last),
    options,
    ...findOwnNode(loaded, config, ctx.signal),
    restored: last,
    vault,
    identity: addStoredAccess(identity, await readNodeFileModes(vault, config, publicKeys), datadir),
  };
}

export function locateSavedBlocks(
  { ctx, plan, file }: Pick<Job, 'ctx' | 'plan' | 'file'>,
  last: BlockRef,
): Job['imported'] {
  const first = plan.head.number + 1;
  const path = join(dirname(ctx.resolvePath(file)), getSavedFileName(plan.node, first, last));
  return last.number < first ? undefined : { file: path, first, last };
}

/** A monitor that is also a validator counts once, under the validator's name. */
export function findOwnNode(
  loaded: LoadedConfig,
  config: EthereumNode,
  signal: AbortSignal,
): Pick<Job, 'own' | 'others' | 'control' | 'hasFiles' | 'isReadOnly'> {
  const twin = findMonitorTwin(config);
  const nodes = listNamedNodes(loaded, config, signal).slice(twin === undefined ? 0 : 1);
  const own = nodes.find(({ name }) => name === getOwnNodeName(config));
  if (own === undefined) throw new TypeError('the config names no such validator');
  const control = buildNodeControl(resolveDeployment(loaded, config.deployment));
  return {
    own,
    others: nodes.filter((node) => node !== own),
    control,
    hasFiles: listOwnFiles(config).length > 0,
    isReadOnly: isReadOnly(loaded.config.vault),
  };
}

export const formatCheckCommand = ({ ctx, file }: Job): string =>
  ctx.formatCommand(['restore', 'check', quoteShellPath(file)]);
