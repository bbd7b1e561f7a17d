import * as z from 'zod';
import type { EthereumNode } from '#config/nodes.ts';
import {
  type BlockRange,
  ChainManifest,
  ChainRun,
  ConsensusStalled,
  hasReachedFilesPerRunLimit,
  NodeBehind,
  NodeUnavailable,
  ValidatorsUnreachable,
} from '#core/chain/chain.ts';
import { readOrElse } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { withOutageWaits } from '#io/async/outages.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { storeKeySecrets } from '#vault/chain/key-secrets.ts';
import { getChainManifestKey } from '#vault/layout/layout.ts';
import { type Document, readDocument } from '#vault/logs/documents.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { tryRecordSchedules } from '../../shared/schedules/schedules.ts';
import { openVaultSigner, readConfigPublicKeys } from '../../shared/signing-keys.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import { addConfiguredGenesis } from '../../verify/genesis.ts';
import { type BackupRequest, createSlotRunningError, readWorkflowDefinition } from '../run-backup.ts';
import { type ChainProgress, type ChainWorkflowState, createChainRuntime, openKeySecrets } from '../runtime/chain.ts';
import { assertNoRecoveryInSecondVault } from '../second-vault.ts';
import { assertNoSlotCaseConflict } from '../slot-case.ts';
import { openConfiguredChain } from './source.ts';
import { storeNodeFilesOrWarn } from './store-files.ts';

export interface ChainDeps {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly warn: (line: string) => void;
  readonly onStep: (news: ChainProgress) => void;
  /** Called with the number of blocks of a file that were read so far. */
  readonly onBlocks: (range: BlockRange, count: number) => void;
}

export interface ChainResult {
  /** `already-sealed`: an earlier run has sealed this slot; nothing was done. */
  readonly outcome: 'sealed' | 'already-sealed';
  readonly manifest: Document<ChainManifest>;
  readonly vault: Vault;
  /** The number of blocks that remain if the run reached its file limit, otherwise 0. Undefined if unknown. */
  readonly left: number | undefined;
}

/**
 * Runs the chain workflow once in this process. Rejects with the error that ended it; the history is then unchanged.
 */
export const runChainBackupLocally: typeof runChainWorkflow = (ctx, node, request, deps) =>
  withOutageWaits(deps, () => runChainWorkflow(ctx, node, request, deps));

async function runChainWorkflow(
  ctx: LoadedConfig,
  node: EthereumNode,
  { slot, reason }: BackupRequest,
  { clock, signal, warn, onStep, onBlocks }: ChainDeps,
): Promise<ChainResult> {
  const { network } = ctx.config;
  const run = ChainRun.parse({ network, node: node.name, protocol: node.protocol, slot, reason });
  const vault = await openWritableVault(ctx.config.vault, ctx);
  await assertNoSlotCaseConflict(vault, node.name, slot);
  await assertNoRecoveryInSecondVault(ctx, { vault, signal, warn }, HISTORY, node.name);
  const source = await openConfiguredChain(ctx, node, { clock, warn });
  let checked: ChainSource | undefined;
  const openChain = async () => {
    const answering = (await source.chooseMonitor?.(signal)) ?? source;
    if (checked?.monitor === answering.monitor) return checked;
    // Fails while the monitor is down, so that the workflow waits for it instead of going on without the seal check.
    await answering.monitor.fetchHead(signal);
    const report = ({ message }: { readonly message: string }) => warn(message);
    checked = await addConfiguredGenesis(answering, ctx, node, { vault, signal, report });
    return checked;
  };
  const ports = {
    vault,
    clock,
    isHolderGone: isHolderProcessCertainlyDead,
    signer: await openVaultSigner(ctx, vault),
    readPublicKeys: () => readConfigPublicKeys(ctx),
    warn,
    onBlocks,
    openChain,
    keySecrets: openKeySecrets(ctx.config, node),
    blocksPerFile: () => node.blocksPerFile,
  };
  const workflow = createChainRuntime(await readWorkflowDefinition('chain'), ports, onStep);
  const output = await workflow(run, { executionId: createLeaseHolderId(), signal }).catch(async (error: unknown) => {
    if (isFailureOfNodes(error)) {
      await storeKeySecrets(run, checked ?? source, { ...ports, signal });
      await storeNodeFilesOrWarn(ctx, node, { vault, clock, warn });
    }
    throw error;
  });
  const result = await readSealedChainResult(vault, run, output);
  await storeNodeFilesOrWarn(ctx, node, { vault, clock, warn });
  await tryRecordSchedules(ctx, [node.name], { vault, clock, warn });
  return { ...result, left: await countRemainingBlocks(result.manifest.value, checked ?? source, { signal, warn }) };
}

/** Whether a run has failed because of the chain's nodes. The keys need none of them, and are still stored. */
export const isFailureOfNodes = (error: unknown): boolean =>
  error instanceof Error &&
  [ConsensusStalled, ValidatorsUnreachable, NodeUnavailable, NodeBehind].some(({ name }) => name === error.name);

/** The fields of the chain workflow's output that identify the manifest. */
export const ChainWorkflowOutput = z.object({
  claimChainSlot: z.object({ outcome: z.enum(['taken', 'sealed', 'running']), fence: z.int(), seq: z.int() }),
  sealChain: z.object({ seq: z.int() }).optional(),
});

/** Reads the manifest that a finished workflow names. Rejects with `SlotRunning`. */
export async function readSealedChainResult(
  vault: Vault,
  { node, slot }: ChainRun,
  { claimChainSlot, sealChain }: ChainWorkflowState | z.infer<typeof ChainWorkflowOutput>,
): Promise<Omit<ChainResult, 'left'>> {
  if (claimChainSlot.outcome === 'running') throw createSlotRunningError(slot, claimChainSlot.fence);
  const seq = sealChain?.seq ?? claimChainSlot.seq;
  const manifest = await readDocument(vault, getChainManifestKey(node, seq), ChainManifest);
  if (manifest === undefined) throw new Error(`manifest ${seq} of ${node} was written, but is missing`);
  return { outcome: sealChain === undefined ? 'already-sealed' : 'sealed', manifest, vault };
}

/**
 * Counts the blocks left for later runs if this run reached its file limit. Returns undefined if the node does not
 * answer, because the run is already sealed and must not fail.
 */
async function countRemainingBlocks(
  manifest: ChainManifest,
  source: ChainSource,
  { signal, warn }: Pick<ChainDeps, 'signal' | 'warn'>,
): Promise<number | undefined> {
  if (!hasReachedFilesPerRunLimit(manifest)) return 0;
  const height = await readOrElse(
    () => source.fetchHeight(signal),
    (failure): undefined => {
      warn(`the number of remaining blocks is not known: ${failure.message}`);
    },
  );
  return height === undefined ? undefined : Math.max(0, height - (manifest.head?.number ?? -1));
}
