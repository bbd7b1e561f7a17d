import { buildSnapshotId } from '../../core/deployed-names.ts';
import { listData } from '../../core/kinds/kinds.ts';
import { RDS } from '../../core/kinds/rds.ts';
import type { Finding } from '../../core/proof.ts';
import { isChunked } from '../../core/sets/chunks.ts';
import { Manifest } from '../../core/sets/manifest.ts';
import type { EndReceipt } from '../../core/sets/receipts.ts';
import { parseComponentFromReferenceKey } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { sha256 } from '../../io/digest.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { readVaultFormat } from '../format.ts';
import { findAcceptedGap } from '../gaps.ts';
import { FORMAT_KEY, getAttemptPrefix, getChunksPrefix, getManifestKey } from '../layout.ts';
import type { StoredManifest } from '../manifests.ts';
import type { Trust } from '../trust.ts';
import { listArtifactsWithTheirChunks, verifySize } from '../verify-files.ts';
import { type LogEntry, readLogEntry, readOrAddFinding, type VerifyContext, verifyLogEntry } from '../verify-log.ts';
import { listObjects, listSetObjects, type SetObjects, verifyOpenLog } from './open-log.ts';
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
  const ofLog = isGapAccepted ? entry.findings : [...findings, ...entry.findings];
  return verifyEntry(vault, { ...entry, findings: ofLog }, lookupProtocol);
}

export interface SetSelection {
  /** These are read even if they expired long ago. */
  readonly named?: readonly number[];
  /** The others. `kept` may include expired sets, and `history` adds those around a break in the node's positions. */
  readonly others: 'none' | 'kept' | 'history';
}

/** Checks several sets and the log between them, oldest first. Resolves to none if the vault has a newer format. */
export async function verifyStoredSets(
  vault: Vault,
  node: string,
  { named = [], others }: SetSelection,
  { trust, lookupProtocol }: Omit<SetStatusOptions, 'network'>,
): Promise<SetStatus[]> {
  const findings: Finding[] = [];
  const network = (await readOrAddFinding(findings, FORMAT_KEY, () => readVaultFormat(vault)))?.network;
  if (findings.some(({ level }) => level === 'unknown')) return [];
  const summary = await readRetentionSummary(vault, node, { trust });
  const breaks = others === 'history' ? (summary?.breaks ?? []) : [];
  const log = await verifyOpenLog({ vault, node, network, trust }, summary, [...named, ...breaks]);
  const entries = log.entries.filter(({ seq }) => others !== 'none' || named.includes(seq));
  const objects = await listSetObjects(vault, node, entries);
  return mapConcurrent(entries, (entry) => verifyEntry(vault, entry, lookupProtocol, objects));
}

/** `listed`: the node's objects, if the caller has listed them. */
async function verifyEntry(
  vault: Vault,
  { seq, manifest, tombstone, findings: ofLog }: LogEntry,
  lookupProtocol: SetStatusOptions['lookupProtocol'],
  listed?: SetObjects,
): Promise<SetStatus> {
  if (manifest === undefined) {
    const nothing = { sealedAt: undefined, documents: undefined, files: [], archived: [], receipts: new Map() };
    return { ...nothing, seq, manifest, findings: ofLog, expired: tombstone !== undefined };
  }
  const { value } = manifest;
  const proof = await verifyBackupContents(vault, manifest, lookupProtocol);
  const { sizes, archived } = listed ?? (await listOwnObjects(vault, value, proof));
  const isRemoved = tombstone !== undefined && !proof.artifacts.some(({ artifact }) => sizes.has(artifact.key));
  const missing: Finding[] = [];
  const parts = isRemoved ? [] : await listArtifactsWithTheirChunks(vault, proof.artifacts, missing);
  missing.push(...parts.flatMap(({ artifact }) => verifySize(artifact, sizes)));
  // A second vault may still have all files of a set that has expired in the first.
  const expired = isRemoved || (tombstone !== undefined && missing.length > 0);
  // A tombstone of a newer format may explain why files are missing.
  const isExplained = expired || ofLog.some(({ code }) => code === 'FORMAT_UNKNOWN');
  const files = parts.map(({ artifact }) => artifact.key);
  const ended = [...proof.receipts].flatMap(([component, { end }]) => (end ? [[component, end.value] as const] : []));
  return {
    seq,
    manifest: value,
    sealedAt: new Date(value.sealedAt),
    findings: [...ofLog, ...proof.findings, ...verifyReceiptContents(proof), ...(isExplained ? [] : missing)],
    expired,
    files,
    archived: files.filter((key) => archived.has(key)),
    receipts: new Map(ended),
    documents: { manifest, proof },
  };
}

function listOwnObjects(vault: Vault, { node, slot, fence }: Manifest, { artifacts }: SetVerification) {
  const hasChunks = artifacts.some(({ artifact }) => isChunked(artifact));
  return listObjects(vault, [getAttemptPrefix(node, slot, fence), ...(hasChunks ? [getChunksPrefix(node)] : [])]);
}

/** Finds the RDS snapshots of a set whose ids are not among the available ones. */
export function findMissingRdsSnapshots(manifest: Manifest, available: ReadonlySet<string>): Finding[] {
  const { network, node, slot, fence, components } = manifest;
  return listData(manifest, 'aws').flatMap(({ component, id: key }) => {
    const made = components.find((each) => each.component === parseComponentFromReferenceKey(key));
    const id = made && buildSnapshotId({ network, node, slot, fence, component: made.component }, sha256);
    return id !== undefined && available.has(id) ? [] : RDS.outside.describeLoss(id ?? key, component);
  });
}
