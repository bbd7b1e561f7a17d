import type { Assessment } from '#core/checks/findings.ts';
import type { Vault } from '#core/vault.ts';
import { createListingCache } from '#vault/access/listing-cache.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import type { ListedChainState } from '#vault/chain/state.ts';
import { readChainState } from '#vault/chain/state.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { findHeadSeq, HISTORY, SETS } from '#vault/logs/manifest-log.ts';
import type { ChainBackupStatus } from '../backup/chain/status.ts';
import type { NodeBackupStatus } from '../backup/node-status.ts';
import type { VaultContext } from '../shared/context.ts';
import { type AssessOptions, createSharingAssessor } from './assess.ts';
import { listAlarms } from './one-pass.ts';
import { createVaultReads } from './vault-reads.ts';

/** Damage that no listing shows, or in a node's older records, goes unseen for this long. */
const MAX_AGE_MS = 3_600_000;

/** Listing a chain takes a request for every 250 runs, so it is done after each run, and else once in this time. */
const MAX_CHAIN_AGE_MS = 86_400_000;

/** Like `createAssessor`, with a third of the requests. Calls must not overlap. */
export function createCachedAssessor(
  ctx: VaultContext & { readonly vault: Vault },
  options: AssessOptions,
): () => Promise<Assessment> {
  const { vault: cached, runPass, forgetDocuments } = createListingCache(ctx.vault);
  const vault = withRequestLimit(cached);
  const assess = createSharingAssessor({ ...ctx, openVault: async () => vault }, options);
  const idleNodes = new Map<string, NodeBackupStatus>();
  const idleChains = new Map<string, ChainBackupStatus>();
  const chains = new Map<string, { readonly state: ListedChainState; readonly at: number }>();
  let cachedSince = 0;
  let alarms: readonly string[] = [];
  return async () => {
    const now = ctx.clock.now();
    if (now.getTime() < cachedSince || now.getTime() >= cachedSince + MAX_AGE_MS) {
      cachedSince = now.getTime();
      forgetDocuments();
      idleNodes.clear();
      idleChains.clear();
    }
    const reads = createVaultReads(vault, now, async (node) => {
      const known = alarms.some((each) => each.startsWith(`${node} `)) ? undefined : chains.get(node);
      const isRecent = known && Math.abs(now.getTime() - known.at) < MAX_CHAIN_AGE_MS;
      if (isRecent && (await isCurrent(vault, node, known.state))) return known.state;
      chains.delete(node);
      const state = await readChainState(vault, node);
      chains.set(node, { state, at: now.getTime() });
      return state;
    });
    const readNodeStatus = reuseIdle(idleNodes, reads.readNodeStatus, (node) => findHeadSeq(vault, SETS, node));
    const readChainStatus = reuseIdle(idleChains, reads.readChainStatus, (node) => findHeadSeq(vault, HISTORY, node));
    let assessment = await runPass(() => assess({ ...reads, readNodeStatus, readChainStatus }));
    // A run may have written after a listing, so no alarm starts on the cache's word.
    if (listAlarms(assessment).some((each) => !alarms.includes(each))) {
      cachedSince = 0;
      chains.clear();
      assessment = await assess(createVaultReads(vault, ctx.clock.now()));
    }
    alarms = listAlarms(assessment);
    return assessment;
  };
}

/** Reuses the status of a node without a running attempt or damage, until it has a new manifest. */
function reuseIdle<S extends NodeBackupStatus | ChainBackupStatus>(
  idle: Map<string, S>,
  read: (node: string) => Promise<S>,
  findHead: (node: string) => Promise<number>,
) {
  return async (node: string): Promise<S> => {
    const known = idle.get(node);
    if (known?.last && known.last.value.seq === (await findHead(node))) return known;
    const status = await read(node);
    if (status.damaged.length + status.running.length === 0) idle.set(node, status);
    return status;
  };
}

/** Whether no run has ended since, and the newest file is still there. */
async function isCurrent(vault: Vault, node: string, { head, last }: ListedChainState): Promise<boolean> {
  if (last === undefined || head?.value.seq !== (await findHeadSeq(vault, HISTORY, node))) return false;
  return (await vault.stat(getChainFileKey(node, last.value.file.name)))?.size === last.value.file.size;
}
