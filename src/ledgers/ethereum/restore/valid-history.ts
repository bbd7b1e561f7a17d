import { type BlockFile, type ChainManifest, HistoryDamaged } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { listChainFaults, listColdKeys } from '#core/restore/faults.ts';
import { isDocument } from '#core/storage/thaw.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { assertKnownSigner, SetNotProven } from '#features/restore/shared/errors.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { toTesseraNodeName } from '#protocols/ethereum/payloads.ts';
import { assertThawed, findColdKeys, toColdError } from '#vault/access/cold.ts';
import { isBlockDamage } from '#vault/chain/block-evidence.ts';
import { readIndexedHistory } from '#vault/chain/file-index.ts';
import { readChainManifestsNewestFirst } from '#vault/chain/newest-history.ts';
import { verifyHistory } from '#vault/chain/verify-history.ts';
import { hashObject } from '#vault/files/cited-objects.ts';
import { getChainFileKey, isGenesisKey, parseKeyNumber } from '#vault/layout/layout.ts';
import { type Document, UnknownFormat } from '#vault/logs/documents.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { listVaultSubfolderNames, NoSuchSet } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';

/** A chain's history without violations, up to its newest manifest. The bytes of its files are not read. */
export interface ValidHistory {
  readonly head: Document<ChainManifest>;
  /** Without orphaned files, in order, from genesis on; at least one. */
  readonly records: readonly BlockFile[];
  /** Why the history could not be verified; empty if it was. */
  readonly doubts: readonly string[];
  /** Whether a doubt is what an earlier verification has recorded about the blocks. */
  readonly hasRecordedDoubt?: boolean;
}

export interface HistoryOptions {
  readonly vault: Vault;
  /** The trusted public keys in PEM that verify the history's signatures. They must come from outside the vault. */
  readonly publicKeys: readonly string[];
  readonly signal?: AbortSignal;
  /** The block of the stored state that the restore will start from. Damage in the files up to it only warns. */
  readonly findStateBlock?: (records: readonly BlockFile[]) => Promise<number | undefined>;
  readonly warn?: (message: string) => void;
}

const PUT_BACK = 'Put back the changed files from another copy of the vault; `ledgerhold verify --all` lists them.';

/** Rejects with `HistoryDamaged` if there is a violation, and with `NoSuchSet` if there is no history. */
export async function readValidHistory(node: string, options: HistoryOptions, lastSeq?: number): Promise<ValidHistory> {
  const { vault, publicKeys, signal } = options;
  const format = await readVaultFormat(vault);
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const { report, branch } = await verifyHistory(node, {
    vault,
    network: format?.network,
    trust,
    depth: 'structure',
    branchSeq: lastSeq,
    ...(signal && { signal }),
  });
  // A restore may have the genesis from elsewhere. One that takes it from the vault verifies it then.
  const relevant = report.findings.filter(({ about }) => !isGenesisKey(about));
  // Without one of its documents, the history would silently lack blocks.
  const coldKeys = listColdKeys([], relevant);
  if (coldKeys.some(isDocument)) await assertThawed(vault, coldKeys);

  const ofHistory = relevant.filter((finding) => !isColdFinding(finding) || isDocument(finding.about));
  assertKnownSigner(`the history of ${node}`, ofHistory);
  const findings = await omitLostEarlierAgreements(vault, node, ofHistory);
  await assertDamageCovered(
    node,
    branch.records,
    findings.filter(({ level }) => level === 'violation'),
    options,
  );
  const doubts = findings.filter(({ level }) => level === 'unknown').map(({ text }) => text);
  // Accepting doubts must not lead to a restore that silently ends before a manifest of a newer release.
  const unreadable = findings.find(
    ({ code, about }) => code === 'FORMAT_UNKNOWN' && (parseKeyNumber(about) ?? 0) <= (lastSeq ?? Infinity),
  );
  if (unreadable !== undefined) throw new UnknownFormat(unreadable.text, 'Use a newer version of ledgerhold.');
  const { head, records } = branch;
  if (head === undefined || records.length === 0) throw new NoSuchSet(`of the chain ${node}`, []);

  await warnOfColdFiles(records, options);
  return { head, records, doubts };
}

/** Not a refusal: the files can be thawed before the import, or a stored state covers them. */
async function warnOfColdFiles(records: readonly BlockFile[], { vault, warn }: HistoryOptions): Promise<void> {
  const cold = warn && toColdError(vault, await findColdKeys(vault, records.map(toFileKey)));
  if (cold !== undefined) warn?.(`${cold.message}. ${cold.remedy}`);
}

/** Like `readValidHistory`, but relies on a signed index for the runs that it covers, as long as nothing is wrong. */
async function readHistoryByIndex(node: string, options: HistoryOptions, lastSeq?: number): Promise<ValidHistory> {
  const { vault, publicKeys } = options;
  const network = (await readVaultFormat(vault))?.network;
  const trust = await resolveTrustedKeys(vault, publicKeys);

  const indexed = await readIndexedHistory({ vault, node, network, trust }, lastSeq);
  if (indexed === undefined) return readValidHistory(node, options, lastSeq);

  await warnOfColdFiles(indexed.records, options);
  return { ...indexed, doubts: [] };
}

const toFileKey = ({ node, file }: BlockFile): string => getChainFileKey(node, file.name);

/** Rejects with `ColdObject` if an import would need cold files. It needs none up to the block of a stored state. */
export async function assertChainFilesThawed(records: readonly BlockFile[], options: HistoryOptions): Promise<void> {
  const cold = await findColdKeys(options.vault, records.map(toFileKey));
  if (cold.length === 0) return;

  const stateBlock = (await options.findStateBlock?.(records).catch(ignoreError(ColdObject))) ?? -1;
  const needed = new Set(records.filter(({ end }) => end.number > stateBlock).map(toFileKey));
  const error = toColdError(
    options.vault,
    cold.filter(({ key }) => needed.has(key)),
  );
  if (error !== undefined) throw error;
}

/** Like `readValidHistory`, with the faults that earlier reads have recorded. A file may have been put back since. */
export async function readSoundHistory(
  node: string,
  options: HistoryOptions,
  now: Date,
  lastSeq?: number,
): Promise<ValidHistory> {
  const { vault, publicKeys, signal } = options;
  const history = await readHistoryByIndex(node, options, lastSeq);
  const digests = new Map(history.records.map(({ file }) => [getChainFileKey(node, file.name), file.sha256]));
  const faults = listChainFaults(await readEvidenceWithKeys(vault, publicKeys, node, now));
  for (const { about = '', text } of faults)
    if (digests.has(about) && (await hashObject(vault, about, signal)) !== digests.get(about))
      await assertDamageCovered(node, history.records, [{ about, text }], options);
  // A wrong genesis gives this fault too, so the user may accept it.
  const doubts = faults.flatMap(({ about = '', text }) => (isBlockDamage(about) ? text : []));
  return { ...history, doubts: [...history.doubts, ...doubts], hasRecordedDoubt: doubts.length > 0 };
}

async function assertDamageCovered(
  node: string,
  records: readonly BlockFile[],
  damage: readonly Pick<Finding, 'about' | 'text'>[],
  { findStateBlock, warn }: HistoryOptions,
): Promise<void> {
  if (damage.length === 0) return;
  const ends = new Map(records.map(({ file, end }) => [getChainFileKey(node, file.name), end.number]));
  const last = damage.reduce((highest, { about }) => Math.max(highest, ends.get(about) ?? Infinity), 0);
  const block = last === Infinity ? undefined : await findStateBlock?.(records);
  const message = `the backup of ${node} is damaged: ${damage.map(({ text }) => text).join('; ')}`;
  if (block === undefined || block < last) throw new HistoryDamaged(message, PUT_BACK);
  warn?.(`${message}. Only the stored state of block ${block} makes this restore possible`);
}

/** The newest agreement covers all blocks before its own, so a lost earlier one is no reason to refuse a restore. */
async function omitLostEarlierAgreements(vault: Vault, node: string, findings: readonly Finding[]): Promise<Finding[]> {
  const isLost = async ({ code, about }: Finding) => {
    if (code !== 'EVIDENCE_CHANGED' || (await vault.stat(about)) !== undefined) return false;
    for await (const { value } of readChainManifestsNewestFirst(vault, node)) return value.agreement.key !== about;
    return false;
  };
  const lost = await mapConcurrent(findings, isLost);
  return findings.filter((_, index) => !lost[index]);
}

/** Whether the vault has sets with the private payloads of a chain. */
export async function hasPayloadSets(vault: Vault, node: string): Promise<boolean> {
  return (await listVaultSubfolderNames(vault)).includes(toTesseraNodeName(node));
}

/** Only a verification that has the signing key can replace the record. */
const VERIFY_AGAIN =
  'An earlier verification recorded this, perhaps with a wrong genesis or an older release. Run `ledgerhold verify --all` with the config to check the blocks again';

/** Throws `SetNotProven` if the history could not be verified. */
export function assertHistoryVerified({ head, doubts, hasRecordedDoubt }: ValidHistory): void {
  if (doubts.length === 0) return;

  const advice = hasRecordedDoubt === true ? VERIFY_AGAIN : undefined;
  throw new SetNotProven(formatSetId(head.value.node, head.value.seq), doubts, advice);
}
