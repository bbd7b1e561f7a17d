import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { decidePresence } from '#core/decision/presence.ts';
import { listData } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { Manifest } from '#core/sets/manifest.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { FORMAT_KEY, getManifestKey } from '../layout/layout.ts';
import { readVaultFormat } from '../logs/format.ts';
import { findAcceptedGap } from '../logs/gaps.ts';
import type { StoredManifest } from '../logs/manifests.ts';
import type { Trust } from '../logs/trust.ts';
import {
  type LogEntry,
  readLogEntry,
  readOrAddFinding,
  type VerifyContext,
  verifyLogEntry,
} from '../logs/verify-log.ts';
import { type FileListing, listOwnFiles, mayHaveUnreadTombstone, openFileListing } from './files.ts';
import { listLogSeqs, verifyLogPart } from './open-log.ts';
import { describeTombstone } from './presence.ts';
import { createTwinFinder } from './repeated-slots.ts';
import { findLastSealedUntil } from './sealed-until.ts';
import { readRetentionSummary } from './summary.ts';
import { type SetVerification, verifyBackupContents, verifyReceiptContents } from './verify-set.ts';

/** The status of one set, from its documents, its link in the manifest log, and whether its artifacts exist. */
export interface SetStatus {
  readonly seq: number;
  /** Undefined, like `sealedAt`, if it cannot be read. */
  readonly manifest: Manifest | undefined;
  readonly sealedAt: Date | undefined;
  readonly findings: readonly Finding[];
  /** Whether retention has removed the set's artifacts. */
  readonly expired: boolean;
  /** The keys of its artifacts and chunks, and of those among them that are in an archive class. */
  readonly files: readonly string[];
  readonly archived: readonly string[];
  /** End receipts, by component. */
  readonly receipts: ReadonlyMap<string, EndReceipt>;
  /** What a restore works from. Undefined without a manifest. */
  readonly documents: { readonly manifest: StoredManifest; readonly proof: SetVerification } | undefined;
}

interface SetStatusOptions {
  /** Undefined: any. */
  readonly network: string | undefined;
  readonly trust: Trust;
  readonly lookupProtocol: (name: string) => Protocol;
}

/** Reads and checks one set, without reading its artifacts. */
export async function verifySetWithoutReadingArtifacts(
  vault: Vault,
  node: string,
  seq: number,
  options: SetStatusOptions,
): Promise<SetStatus> {
  const { network, trust, lookupProtocol } = options;
  const context: VerifyContext = { vault, node, network, trust };
  const key = getManifestKey(node, seq - 1);
  const { document: before, findings = [] } =
    seq === 1 ? {} : await readLogEntry(vault, key, Manifest, 'MANIFEST_MISSING', 'manifests');
  const entry = await verifyLogEntry(context, seq, before);
  const isGapAccepted = findings.length > 0 && (await findAcceptedGap(context, node, seq - 1)) !== undefined;
  const ofLog = isGapAccepted || findings.every(isColdFinding) ? entry.findings : [...findings, ...entry.findings];
  return verifyEntry(vault, { ...entry, findings: ofLog }, lookupProtocol);
}

/** A node's sets in one vault, of which only the numbers were read. */
export interface StoredSets {
  readonly vault: Vault;
  /** Ascending, without those that the summary shows as expired. None if the vault has a newer format. */
  readonly seqs: readonly number[];
  readonly summary: RetentionSummary | undefined;
  /** Checks these sets and their links in the log, oldest first, even if they expired long ago. */
  verify(seqs: readonly number[]): Promise<SetStatus[]>;
  /** As `findLastSealedUntil`, among `seqs`. */
  findLastSealedUntil(time: Date): Promise<number | undefined>;
}

export async function openStoredSets(
  vault: Vault,
  node: string,
  { trust, lookupProtocol, readsLeases }: Omit<SetStatusOptions, 'network'> & { readonly readsLeases?: boolean },
): Promise<StoredSets> {
  const findings: Finding[] = [];
  const network = (await readOrAddFinding(findings, FORMAT_KEY, () => readVaultFormat(vault)))?.network;
  const isReadable = findings.every(({ level }) => level !== 'unknown');
  const summary = isReadable ? await readRetentionSummary(vault, node, { trust }) : undefined;
  const seqs = isReadable ? await listLogSeqs(vault, node, summary) : [];

  const context = { vault, node, network, trust };
  const findTwins = createTwinFinder(vault, node, seqs, readsLeases);
  const listed = new Set(seqs);
  const isInLog = (seq: number) => listed.has(seq) || (seq > 0 && seq <= (summary?.seq ?? 0));
  return {
    vault,
    seqs,
    summary,
    async verify(wanted) {
      const ascending = [...new Set(wanted)].filter(isInLog).sort((a, b) => a - b);
      const { entries } = await verifyLogPart(context, ascending, findTwins);
      const listing = await openFileListing(vault, node, entries, seqs.at(-1) ?? 0);
      return mapConcurrent(entries, (entry) => verifyEntry(vault, entry, lookupProtocol, listing));
    },
    findLastSealedUntil: (time) => findLastSealedUntil(context, seqs, time),
  };
}

export interface SetSelection {
  /** These are read even if they expired long ago. */
  readonly named?: readonly number[];
  /** The others. `kept` may include expired sets. */
  readonly others: 'none' | 'kept';
}

/** Checks several sets and the log between them, oldest first. Resolves to none if the vault has a newer format. */
export async function verifyStoredSets(
  vault: Vault,
  node: string,
  { named = [], others }: SetSelection,
  options: Omit<SetStatusOptions, 'network'>,
): Promise<SetStatus[]> {
  const sets = await openStoredSets(vault, node, options);
  return sets.verify(others === 'kept' ? [...named, ...sets.seqs] : named);
}

/** `listing`: the node's files, if the caller has listed them. */
async function verifyEntry(
  vault: Vault,
  { seq, manifest, tombstone, findings: ofLog }: LogEntry,
  lookupProtocol: SetStatusOptions['lookupProtocol'],
  listing?: FileListing,
): Promise<SetStatus> {
  if (manifest === undefined) {
    const nothing = {
      sealedAt: undefined,
      documents: undefined,
      files: [],
      archived: listColdKeys(ofLog),
      receipts: new Map(),
    };
    return { ...nothing, seq, manifest, findings: ofLog, expired: tombstone !== undefined };
  }
  const { value } = manifest;
  const proof = await verifyBackupContents(vault, manifest, lookupProtocol);
  const { left, parts, missing, cold } = await (listing?.(proof.artifacts) ??
    listOwnFiles(vault, value, proof.artifacts));

  const expired = decidePresence({ tombstone: describeTombstone(tombstone), files: left }).answer !== 'yes';
  const isExplained = expired || mayHaveUnreadTombstone(ofLog);
  const files = expired && left === 'none' ? [] : parts.map(({ artifact }) => artifact.key);

  const ended = [...proof.receipts].flatMap(([component, { end }]) => (end ? [[component, end.value] as const] : []));
  return {
    seq,
    manifest: value,
    sealedAt: new Date(value.sealedAt),
    findings: [...ofLog, ...proof.findings, ...verifyReceiptContents(proof), ...(isExplained ? [] : missing)],
    expired,
    files,
    archived: [...cold, ...listColdKeys([...ofLog, ...proof.findings])],
    receipts: new Map(ended),
    documents: { manifest, proof },
  };
}

const listColdKeys = (findings: readonly Finding[]): string[] =>
  findings.filter(isColdFinding).map(({ about }) => about);

/** Finds the RDS snapshots of a set whose ids are not among the available ones. */
export function findMissingRdsSnapshots(manifest: Manifest, available: ReadonlySet<string>): Finding[] {
  const { network, node, slot, fence, components } = manifest;
  return listData(manifest, 'aws').flatMap(({ component, id: key }) => {
    const made = components.find((each) => each.component === parseComponentFromReferenceKey(key));
    const id = made && buildSnapshotId({ network, node, slot, fence, component: made.component }, sha256);
    return id !== undefined && available.has(id) ? [] : RDS.outside.describeLoss(id ?? key, component);
  });
}
