import { join } from 'node:path';
import * as z from 'zod';
import type { CliContext } from '../../../cli/command.ts';
import type { EthereumNode } from '../../../config/nodes.ts';
import {
  AnotherChain,
  type ChainAgreement,
  type ChainManifest,
  ChainRecord,
  ChainRun,
  type Evidence,
  HistoryDamaged,
} from '../../../core/chain/chain.ts';
import { defineError } from '../../../core/errors.ts';
import { Fence, Instant, Slot } from '../../../core/names.ts';
import { toSlot } from '../../../core/schedule.ts';
import { KeyTaken, type Vault } from '../../../core/vault.ts';
import { openDecompressed } from '../../../io/decompressed-file.ts';
import { noEncryption } from '../../../io/no-encryption.ts';
import { readTextFile } from '../../../io/text-file.ts';
import { createHolderId, isHolderDead } from '../../../local/holder.ts';
import { createKeccak256 } from '../../../protocols/ethereum/blocks/keccak.ts';
import { splitBlocks } from '../../../protocols/ethereum/blocks/split-blocks.ts';
import {
  type ExpectedRange,
  type VerifiedRange,
  verifyBlockStream,
  verifyRangeFile,
} from '../../../protocols/ethereum/export-range.ts';
import { KaleidoHistory } from '../../../protocols/ethereum/kaleido.ts';
import type { ChainSource } from '../../../protocols/ethereum/nodes/chain-source.ts';
import { storeArtifact } from '../../../vault/artifact.ts';
import { openChainFile, type StoredDigest } from '../../../vault/chain/file.ts';
import { HISTORY, readHistory } from '../../../vault/chain/history.ts';
import { requireAgreement } from '../../../vault/chain/run-records.ts';
import { sealHistory } from '../../../vault/chain/seal-history.ts';
import { type Document, putDocument, readDocument } from '../../../vault/documents.ts';
import { claimVaultFormat } from '../../../vault/format.ts';
import { getAgreementKey, getChainFileKey, getRecordKey } from '../../../vault/layout.ts';
import { assertHeld, claimSlotLease, endLease, type LeasePorts } from '../../../vault/leases.ts';
import { type LoadedConfig, openSigner } from '../../shared/config.ts';
import { resolveUserPath } from '../../shared/paths.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import { withSealCheck } from '../../verify/genesis.ts';
import { slotRunning } from '../run-backup.ts';
import { chainSourceOf } from './source.ts';

/** The node has a history already, so no other one can be imported. */
export const HistoryExists = defineError('HistoryExists', 'refused');

export interface Imported {
  readonly manifest: Document<ChainManifest>;
  readonly records: readonly ChainRecord[];
  /** Files that the history marks as no part of the chain. They are not imported. */
  readonly leftOut: readonly string[];
  readonly vault: Vault;
}

type Entry = KaleidoHistory['history'][number];

/**
 * Imports a history and its files, with the same names. Verifies each block, the order of the files from genesis on, and
 * that the validators have the same last block today. The history appears only after all of that. A repeated call
 * continues where the last one ended.
 */
export async function importHistory(
  shell: CliContext,
  loaded: LoadedConfig,
  node: EthereumNode,
  from: { readonly history: string; readonly folder: string },
): Promise<Imported> {
  const vault = await openWritableVault(loaded.config.vault, loaded.path);
  const { entries, leftOut } = await entriesOf(resolveUserPath(shell.cwd, from.history));
  const { network } = loaded.config;
  await claimVaultFormat(vault, network);
  const history = await readHistory(vault, node.name);
  if (history.head !== undefined) {
    const remedy = 'Import into a vault, or under a node name, that has no history yet.';
    throw new HistoryExists(`${node.name} has a history already, up to manifest ${history.head.value.seq}`, remedy);
  }
  const source = await withSealCheck(await chainSourceOf(loaded, node, shell), loaded, node, shell);
  const evidence = await agreed(entries, source, shell.signal);
  const slot = Slot.parse(`import-${toSlot(shell.clock.now())}`);
  const ports = { vault, clock: shell.clock, holderGone: isHolderDead };
  const run = ChainRun.parse({ network, node: node.name, protocol: node.protocol, slot, reason: 'manual' });
  const claimed = await claimSlotLease(ports, HISTORY, createHolderId(), run);
  if (claimed.outcome === 'running') throw slotRunning(slot, claimed.lease.fence);
  if (claimed.outcome === 'sealed') throw new UsageError(`slot ${slot} is sealed already`, 'Try again in a second.');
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
    await putDocument(vault, getAgreementKey(attempt), value);
    const agreement = await requireAgreement(vault, attempt);
    const records: Document<ChainRecord>[] = [];
    const world = { run, node, evidence, sealCheck: source.sealCheck, ports, shell };
    for (const entry of entries) {
      await assertHeld(ports, attempt);
      records.push(await importFile(entry, resolveUserPath(shell.cwd, from.folder), world));
    }
    const manifest = await sealHistory(run, agreement, records, { ...ports, signer: await openSigner(loaded) });
    await endLease(ports, attempt, 'sealed');
    return { manifest, records: records.map((record) => record.value), leftOut, vault };
  } catch (error) {
    const { name, message } = error instanceof Error ? error : new Error(String(error));
    await endLease(ports, attempt, 'failed', { name, message });
    throw error;
  }
}

async function entriesOf(file: string): Promise<{ entries: readonly Entry[]; leftOut: string[] }> {
  const text = await readTextFile(file).catch((cause: unknown) => {
    throw new UsageError(`${file} cannot be read`, 'Give the JSON file of the other service.', { cause });
  });
  const parsed = KaleidoHistory.safeParse(jsonOf(file, text));
  if (!parsed.success) throw new UsageError(`${file} is not a history: ${z.prettifyError(parsed.error)}`, FORM);
  const { history } = parsed.data;
  const entries = history.filter((entry) => entry.canonical_chain);
  if (entries.length === 0) throw new UsageError(`${file} lists no files of the chain`, FORM);
  const ordered = entries.toSorted((a, b) => a.start_block.block - b.start_block.block);
  refuseGaps(file, ordered);
  return { entries: ordered, leftOut: history.flatMap((each) => (each.canonical_chain ? [] : [each.file])) };
}

const FORM = 'It must have `history` with `file`, `canonical_chain`, `start_block` and `end_block` of each file.';

function jsonOf(file: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new UsageError(`${file} is not JSON`, FORM, { cause });
  }
}

/** Checks that the files follow each other, before the first one is read. */
function refuseGaps(file: string, entries: readonly Entry[]): void {
  let next = 0;
  let parent: string | undefined;
  for (const { file: name, start_block: start, end_block: end } of entries) {
    const remedy = 'Get the history and all of its files again. Missing blocks cannot be replaced.';
    if (start.block !== next) {
      throw new HistoryDamaged(`${file}: ${name} begins with block ${start.block}, not with block ${next}`, remedy);
    }
    if (parent !== undefined && start.parent_hash !== parent) {
      throw new HistoryDamaged(
        `${file}: ${name} follows block ${start.parent_hash}, but block ${next - 1} is ${parent}`,
        remedy,
      );
    }
    next = end.block + 1;
    parent = end.hash;
  }
}

/** Asks the validators for the last block: an imported history has no older evidence. */
async function agreed(
  entries: readonly Entry[],
  source: Awaited<ReturnType<typeof chainSourceOf>>,
  signal: AbortSignal,
): Promise<Evidence> {
  const last = entries.at(-1)?.end_block;
  if (last === undefined) throw new RangeError('a history without files');
  const evidence = await source.agree(last.block, last.block, signal);
  if (evidence.end.hash === last.hash) return evidence;
  throw new AnotherChain(
    `the history ends with block ${last.block}, ${last.hash}; in the network this block is ${evidence.end.hash}`,
    'Correct the address of the monitor, or import the history of this chain.',
  );
}

interface World {
  readonly run: ChainRun;
  readonly node: EthereumNode;
  readonly evidence: Evidence;
  readonly sealCheck: ChainSource['sealCheck'];
  readonly ports: LeasePorts;
  readonly shell: CliContext;
}

async function importFile(entry: Entry, folder: string, world: World): Promise<Document<ChainRecord>> {
  const { run, node, evidence, ports, shell } = world;
  const { vault, clock } = ports;
  const { file: name, start_block: start, end_block: end } = entry;
  const key = getRecordKey(node.name, name);
  const known = await readDocument(vault, key, ChainRecord);
  if (known !== undefined && known.value.end.hash === end.hash && known.value.start.number === start.block)
    return known;
  const opened = await openDecompressed(join(folder, name));
  const expected = { start: start.block, end: end.block, parentHash: start.parent_hash, endHash: end.hash };
  const { compression } = opened;
  const found = await storeOrAdopt(splitBlocks(opened.bytes(() => {})), { name, compression }, expected, world);
  const record = ChainRecord.parse({
    format: 'ledgerhold/chain-record/1',
    network: run.network,
    node: node.name,
    slot: run.slot,
    client: node.client,
    evidence,
    file: { name, ...found.lying, compression, blockBytes: found.range.blockBytes },
    start: found.range.start,
    end: found.range.end,
    transactions: found.range.transactions,
    rules: found.range.rules,
    exportedAt: Instant.parse(clock.now().toISOString()),
  });
  await putDocument(vault, key, record);
  const written = await readDocument(vault, key, ChainRecord);
  if (written === undefined) throw new Error(`${key} was written, but is missing`);
  shell.note(`${name}: ${end.block - start.block + 1} blocks verified and imported`);
  return written;
}

/** A file that an interrupted import has left is read and verified again. */
async function storeOrAdopt(
  blocks: AsyncIterable<Uint8Array>,
  file: Pick<ChainRecord['file'], 'name' | 'compression'>,
  expected: ExpectedRange,
  { node, sealCheck, ports: { vault }, shell: { signal } }: World,
): Promise<{ readonly lying: StoredDigest; readonly range: VerifiedRange }> {
  const keccak = await createKeccak256();
  const { bytes, getVerifiedRange: proven } = verifyBlockStream(blocks, expected, keccak, sealCheck?.());
  const how = { content: 'rlp', compress: file.compression, encryption: noEncryption, context: {}, signal };
  try {
    const { size, sha256 } = await storeArtifact(vault, getChainFileKey(node.name, file.name), bytes, how);
    return { lying: { size, sha256 }, range: proven() };
  } catch (error) {
    if (!(error instanceof KeyTaken)) throw error;
    const { blocks: stored, getStoredDigest: lying } = openChainFile(vault, node.name, file);
    const range = await verifyRangeFile(stored, expected, keccak);
    return { lying: lying(), range };
  }
}
