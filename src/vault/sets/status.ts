import { buildSnapshotId } from '../../core/deployed-names.ts';
import { createViolation, type Finding, getWorstFindingStatus } from '../../core/proof.ts';
import { isChunked } from '../../core/sets/chunks.ts';
import type { EndReceipt } from '../../core/sets/receipts.ts';
import { parseComponentFromReferenceKey } from '../../core/snapshots/janitor.ts';
import { SNAPSHOT_CONTENT } from '../../core/snapshots/snapshots.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { getAttemptPrefix, getChunksPrefix, getManifestKey, getManifestsPrefix } from '../layout.ts';
import { readManifest, type StoredManifest } from '../manifests.ts';
import { findNewestNumber } from '../numbered.ts';
import type { Trust } from '../trust.ts';
import { listArtifactsWithTheirChunks } from '../verify-chunks.ts';
import { readOrAddFinding, type VerifyContext, verifyLogEntry } from '../verify-log.ts';
import { listObjectSizes, verifySize } from '../verify-size.ts';
import { type SetVerification, verifySetReceiptsOrderAndPositions } from './verify-set.ts';

/** The status of one set, from its documents, its link in the manifest log, and whether its artifacts exist. */
export interface SetStatus {
  readonly seq: number;
  /** Undefined if the set's manifest cannot be read. */
  readonly sealedAt: Date | undefined;
  readonly findings: readonly Finding[];
  /** Whether retention has removed the set's artifacts. */
  readonly expired: boolean;
  /** End receipts, by component. */
  readonly receipts: ReadonlyMap<string, EndReceipt>;
}

interface SetStatusOptions {
  readonly network: string;
  readonly trust: Trust;
  readonly lookupProtocol: (name: string) => Protocol;
  /** Whether this snapshot exists and is available. */
  readonly isSnapshotAvailable: (id: string) => Promise<boolean>;
  /** Hint that speeds up finding the newest manifest: its number at the previous lookup. */
  readonly near?: number;
}

/** If this many sets in a row fail verification, an older one would be too old anyway. */
const MAX_SETS_SEARCHED = 5;

/** A node's newest set, and the newest verified one. The number of calls does not depend on the number of sets. */
export async function readNewestAndNewestVerifiedSet(
  vault: Vault,
  node: string,
  options: SetStatusOptions,
): Promise<{ readonly newest: SetStatus | undefined; readonly proven: SetStatus | undefined }> {
  const chain = { prefix: getManifestsPrefix(node), keyOf: (n: number) => getManifestKey(node, n) };
  const head = await findNewestNumber(vault, chain, options.near);
  let newest: SetStatus | undefined;
  for (let seq = head; seq > Math.max(0, head - MAX_SETS_SEARCHED); seq -= 1) {
    const set = await verifySetWithoutReadingArtifacts(vault, node, seq, options);
    newest ??= set;
    if (!set.expired && getWorstFindingStatus(set.findings) === 'proven') return { newest, proven: set };
  }
  return { newest, proven: undefined };
}

/** Reads and checks one set, without reading its artifacts. */
export async function verifySetWithoutReadingArtifacts(
  vault: Vault,
  node: string,
  seq: number,
  options: SetStatusOptions,
): Promise<SetStatus> {
  const { network, trust, lookupProtocol } = options;
  const context: VerifyContext = { vault, node, network, trust, slots: new Map() };
  const findings: Finding[] = [];
  const key = getManifestKey(node, seq - 1);
  const before =
    seq === 1 ? undefined : await readOrAddFinding(findings, key, () => readManifest(vault, node, seq - 1));
  if (seq > 1 && before === undefined && findings.length === 0) {
    findings.push(createViolation('MANIFEST_MISSING', key, `${key} is missing, but newer manifests exist`));
  }
  const { manifest, tombstone, findings: ofEntry } = await verifyLogEntry(context, seq, before);
  findings.push(...ofEntry);
  const expired = tombstone !== undefined;
  if (manifest === undefined) return { seq, sealedAt: undefined, findings, expired, receipts: new Map() };
  const proof = await verifySetReceiptsOrderAndPositions(vault, manifest, lookupProtocol);
  findings.push(
    ...proof.findings,
    ...(expired ? [] : await findMissingArtifactsAndSnapshots(vault, manifest, proof, options)),
  );
  const ended = [...proof.receipts].flatMap(([component, { end }]) => (end ? [[component, end.value] as const] : []));
  return { seq, sealedAt: new Date(manifest.value.sealedAt), findings, expired, receipts: new Map(ended) };
}

/** Finds missing or incomplete artifacts, and snapshots that are not available in RDS. */
async function findMissingArtifactsAndSnapshots(
  vault: Vault,
  { value }: StoredManifest,
  { artifacts }: SetVerification,
  { isSnapshotAvailable }: SetStatusOptions,
): Promise<Finding[]> {
  const sizes = new Map(await listObjectSizes(vault, getAttemptPrefix(value.node, value.slot, value.fence)));
  if (artifacts.some(({ artifact }) => isChunked(artifact))) {
    for (const [key, size] of await listObjectSizes(vault, getChunksPrefix(value.node))) sizes.set(key, size);
  }
  const found: Finding[] = [];
  const parts = await listArtifactsWithTheirChunks(vault, artifacts, found);
  found.push(...parts.flatMap(({ artifact }) => verifySize(artifact, sizes)));
  for (const { artifact, component } of artifacts) {
    if (artifact.content !== SNAPSHOT_CONTENT) continue;
    const { network, node, slot, fence } = value;
    const made = value.components.find((each) => each.component === parseComponentFromReferenceKey(artifact.key));
    const id = made && buildSnapshotId({ network, node, slot, fence, component: made.component }, sha256);
    if (id !== undefined && (await isSnapshotAvailable(id))) continue;
    const text = `the snapshot ${id ?? artifact.key} of ${component} is missing or not available`;
    found.push(createViolation('SNAPSHOT_MISSING', id ?? artifact.key, text));
  }
  return found;
}
