import { stat } from 'node:fs/promises';
import { isChainNode } from '../../../config/order.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import type { Vault } from '../../../core/vault.ts';
import { readVaultFormat } from '../../../vault/format.ts';
import type { UnreadableMember } from '../../../vault/members/members.ts';
import type { MemberStatus } from '../../../vault/members/status.ts';
import { findErrorIfNodeHalted } from '../../backup/halted-nodes.ts';
import { listBlockedOrChangedSourceWarnings } from '../../backup/source-addresses.ts';
import { isMemberDisabled } from '../../members/disabled.ts';
import { readMembersOverview } from '../../members/overview.ts';
import type { Context } from '../../shared/context.ts';
import { listSigningKeyWarnings } from '../../shared/signing-keys.ts';
import { type ChainStatus, listReplacedBlocksWarnings, readChainStatus } from './chain-status.ts';
import { createCachedExternalStateReader, type ExternalStateReader } from './external-state.ts';
import { type NodeStatus, readNodeStatuses } from './node-status.ts';

export interface StatusRequest {
  /** A caller that polls passes the same reader each time, so that databases are queried only once a minute. */
  readonly readExternalState?: ExternalStateReader;
}

export interface NetworkStatus {
  readonly status: 'ON_TIME' | 'OVERDUE' | 'NO_SETS' | 'DAMAGED';
  readonly network: string;
  /** The vault's URL. */
  readonly vault: string;
  /** The time that all ages refer to. */
  readonly now: Date;
  readonly nodes: readonly NodeStatus[];
  readonly chains: readonly ChainStatus[];
  readonly members: readonly { readonly status: MemberStatus; readonly isDisabled: boolean }[];
  readonly unreadableMembers: readonly UnreadableMember[];
  /** A message for each damaged chain, on which the members' progress is unknown. */
  readonly unknownProgress: readonly string[];
  readonly warnings: readonly string[];
}

/** Reads the backup status of every node, chain and member. Verifies nothing. */
export async function readNetworkStatus(
  ctx: Context,
  { readExternalState = createCachedExternalStateReader(ctx) }: StatusRequest = {},
): Promise<NetworkStatus> {
  const { config } = ctx;
  const { mtime: configuredAt } = await stat(ctx.resolvePath(ctx.configFile));
  const vault = await ctx.openVault();
  const now = ctx.clock.now();
  const times = { now, configuredAt };
  const nodes = await readNodeStatuses(ctx, times, readExternalState);
  const chains = await Promise.all(config.nodes.filter(isChainNode).map((node) => readChainStatus(vault, node, times)));
  const { statuses, unreadable, warnings: unknownProgress } = await readMembersOverview(vault);
  return {
    status:
      unreadable.length + unknownProgress.length > 0 ? 'DAMAGED' : computeOverallBackupStatus([...nodes, ...chains]),
    network: config.network,
    vault: vault.url,
    now,
    nodes,
    chains,
    members: statuses.map((status) => ({ status, isDisabled: isMemberDisabled(config, status.member) })),
    unreadableMembers: unreadable,
    unknownProgress,
    warnings: [
      ...chains.flatMap((chain) => listReplacedBlocksWarnings(chain, now)),
      ...(await listStoppedNodeWarnings(ctx)),
      ...(await listBlockedOrChangedSourceWarnings(vault, config)),
      ...(await dropWarningsOnKnownError(listVaultNetworkMismatchWarnings(vault, config.network))),
      ...(await dropWarningsOnKnownError(listSigningKeyWarnings(ctx))),
    ],
  };
}

function computeOverallBackupStatus(backups: readonly (NodeStatus | ChainStatus)[]): NetworkStatus['status'] {
  if (backups.some(({ damaged }) => damaged.length > 0)) return 'DAMAGED';
  if (backups.every(({ last }) => last === undefined)) return 'NO_SETS';
  return backups.some(({ overdue }) => overdue) ? 'OVERDUE' : 'ON_TIME';
}

/** Warns of nodes that are down because a backup on this machine has stopped them. */
async function listStoppedNodeWarnings(ctx: Context): Promise<string[]> {
  const halts = await Promise.all(ctx.config.nodes.map(({ name }) => findErrorIfNodeHalted(ctx, name)));
  return halts.flatMap((halt) => (halt === undefined ? [] : [`${halt.message}. ${halt.remedy}`]));
}

async function listVaultNetworkMismatchWarnings(vault: Vault, network: string): Promise<string[]> {
  const format = await readVaultFormat(vault);
  if (format === undefined || format.network === network) return [];
  return [`The vault belongs to network ${format.network}, not ${network}: no backup of this config can go there.`];
}

/** Drops warnings that cannot be determined, so that the status also works on a machine without the signing key. */
const dropWarningsOnKnownError = (warnings: Promise<string[]>): Promise<string[]> =>
  warnings.catch((error: unknown) => {
    if (error instanceof LedgerholdError) return [];
    throw error;
  });
