import { isChainNode } from '#config/order.ts';
import {
  AnotherChain,
  type ChainAgreement,
  type ChainManifest,
  type ChainRecord,
  ChainRun,
  type EndEvidence,
} from '#core/chain/chain.ts';
import { defineError } from '#core/errors.ts';
import { Fence, Slot } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { readHistory } from '#vault/chain/history.ts';
import { requireAgreement } from '#vault/chain/run-records.ts';
import { readSealFinding, recordSealEvidence } from '#vault/chain/seal-evidence.ts';
import { sealNextChainManifest } from '#vault/chain/seal-history.ts';
import { getAgreementKey } from '#vault/layout/layout.ts';
import { type Document, putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { claimSlotLease, confirmLease, endLeaseIfHeld } from '#vault/records/leases.ts';
import { openSigner, requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import { addConfiguredGenesis } from '../../verify/genesis.ts';
import { openConfiguredChain } from '../chain/source.ts';
import { createSlotRunningError } from '../run-backup.ts';
import { createWarningReporter } from '../warn.ts';
import { type ImportTarget, importBlockFile } from './block-file.ts';
import { type KaleidoHistoryEntry, readCanonicalHistoryEntries } from './history-file.ts';

/** The node already has a history, so no other one can be imported. */
export const HistoryExists = defineError('HistoryExists', 'refused');

export interface ImportHistoryRequest {
  /** May be omitted if the config has only one node. */
  readonly node?: string | undefined;
  /** The path of a JSON file in Kaleido's format. */
  readonly historyFile: string;
  /** The folder with the block files that `historyFile` lists. */
  readonly folder: string;
}

export interface ImportedHistory {
  readonly manifest: Document<ChainManifest>;
  readonly records: readonly ChainRecord[];
  /** The names of files that the history marks as not part of the chain. They are not imported. */
  readonly leftOut: readonly string[];
  readonly vault: Vault;
}

/**
 * Imports another service's chain history, and keeps the names of its files. Verifies each block, that the files are
 * contiguous from genesis, and that the validators still have the same last block. The history becomes visible only
 * after all these checks. A repeated call resumes an interrupted import.
 */
export async function importHistory(ctx: Context, request: ImportHistoryRequest): Promise<ImportedHistory> {
  const node = requireNamedOrOnlyNode(ctx.config, request.node);
  if (!isChainNode(node)) throw new UsageError(`${node.name} is not a chain`, 'Name a node of protocol ethereum.');
  const vault = await openWritableVault(ctx.config.vault, ctx);
  const { entries, leftOut } = await readCanonicalHistoryEntries(ctx.resolvePath(request.historyFile));
  const { network } = ctx.config;
  await initOrAssertVaultNetwork(vault, network);
  const history = await readHistory(vault, node.name);
  if (history.head !== undefined) {
    const remedy = 'Import into a vault, or under a node name, that has no history yet.';
    throw new HistoryExists(`${node.name} has a history already, up to manifest ${history.head.value.seq}`, remedy);
  }
  const warn = createWarningReporter(ctx);
  const deps = { ...ctx, warn, vault };
  const source = await addConfiguredGenesis(await openConfiguredChain(ctx, node, deps), ctx, node, deps);
  const evidence = await confirmLastBlockWithValidators(entries, source, ctx.signal);
  const stored = await storeImportedHistory(ctx, request.folder, { node, vault, source, evidence, entries });
  for (const file of leftOut) warn(`${file} is left out: the history marks it as not part of the chain`);
  return { ...stored, leftOut, vault };
}

/** A history whose last block the validators have confirmed. */
interface ConfirmedHistory extends Pick<ImportTarget, 'node' | 'vault' | 'evidence'> {
  readonly source: ChainSource;
  readonly entries: readonly KaleidoHistoryEntry[];
}

/** Verifies and stores the files while holding the lease of a new slot, then seals them as the first manifest. */
async function storeImportedHistory(
  ctx: Context,
  folder: string,
  { node, vault, source, evidence, entries }: ConfirmedHistory,
): Promise<Pick<ImportedHistory, 'manifest' | 'records'>> {
  const { network } = ctx.config;
  const slot = Slot.parse(`import-${toSlot(ctx.clock.now())}`);
  const ports = { vault, clock: ctx.clock, isHolderGone: isHolderProcessCertainlyDead };
  const run = ChainRun.parse({ network, node: node.name, protocol: node.protocol, slot, reason: 'manual' });
  const claimed = await claimSlotLease(ports, HISTORY, createLeaseHolderId(), run);
  if (claimed.outcome === 'running') throw createSlotRunningError(slot, claimed.lease.fence);
  if (claimed.outcome === 'sealed')
    throw new UsageError(`a backup for ${slot} exists already`, 'Try again in a second.');
  const fence = Fence.parse(claimed.fence);
  const attempt = { ...run, fence };
  try {
    const value: ChainAgreement = {
      format: 'ledgerhold/chain-agreement/1',
      network,
      node: node.name,
      slot,
      fence,
      after: 0,
      base: null,
      orphaned: [],
      evidence,
    };
    await putDocumentIfAbsent(vault, getAgreementKey(attempt), value);
    const agreement = await requireAgreement(vault, attempt);
    const records: Document<ChainRecord>[] = [];
    const target = { run, node, evidence, sealRules: source.sealRules, vault };
    for (const entry of entries) {
      await confirmLease(ports, attempt);
      records.push(await importBlockFile(ctx, entry, ctx.resolvePath(folder), target));
    }
    const signer = await openSigner(ctx);
    const manifest = await sealNextChainManifest(run, agreement, records, { ...ports, signer }, source);
    await endLeaseIfHeld(ports, attempt, 'sealed');
    await recordSealEvidence(manifest.value, source.sealRules, { ...ports, signer });
    const finding = await readSealFinding(vault, manifest.value);
    if (finding !== undefined) ctx.report({ type: 'warning', message: finding });
    return { manifest, records: records.map((record) => record.value) };
  } catch (error) {
    const { name, message } = error instanceof Error ? error : new Error(String(error));
    await endLeaseIfHeld(ports, attempt, 'failed', { name, message });
    throw error;
  }
}

/** Asks the validators to confirm the last block, because an imported history has no record of earlier agreement. */
async function confirmLastBlockWithValidators(
  entries: readonly KaleidoHistoryEntry[],
  source: ChainSource,
  signal: AbortSignal,
): Promise<EndEvidence> {
  const last = entries.at(-1)?.end_block;
  if (last === undefined) throw new RangeError('a history without files');
  const evidence = await source.agree(last.block, last.block, signal);
  if (evidence.end.hash === last.hash) return evidence;
  throw new AnotherChain(
    `the history ends with block ${last.block}, ${last.hash}; in the network this block is ${evidence.end.hash}`,
    'Correct the address of the monitor, or import the history of this chain.',
  );
}
