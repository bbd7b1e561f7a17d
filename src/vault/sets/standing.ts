import { snapshotId } from '../../core/deployed-names.ts';
import { type Finding, statusOf, violation } from '../../core/proof.ts';
import { isInPieces } from '../../core/sets/pieces.ts';
import type { EndReceipt } from '../../core/sets/receipts.ts';
import { madeFor } from '../../core/snapshots/janitor.ts';
import { SNAPSHOT_CONTENT } from '../../core/snapshots/snapshots.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { manifestKey, manifestsPrefix, piecesPrefix, runPrefix } from '../layout.ts';
import { readManifest, type StoredManifest } from '../manifests.ts';
import { newestNumber } from '../numbered.ts';
import { orFinding, type ProofContext, proveEntry } from '../prove-links.ts';
import { withPieces } from '../prove-pieces.ts';
import { proveSize, sizesUnder } from '../prove-size.ts';
import type { Trust } from '../trust.ts';
import { proveSet, type SetProof } from './prove-set.ts';

/** One set, proved by its documents, its place in the log, and the existence of what it cites. */
export interface StandingSet {
  readonly seq: number;
  /** Undefined if its manifest cannot be read. */
  readonly sealedAt: Date | undefined;
  readonly findings: readonly Finding[];
  /** Whether retention has removed its artifacts. */
  readonly expired: boolean;
  /** By component. */
  readonly receipts: ReadonlyMap<string, EndReceipt>;
}

interface StandingOptions {
  readonly network: string;
  readonly trust: Trust;
  readonly protocolNamed: (name: string) => Protocol;
  /** Whether this snapshot exists and is available. */
  readonly snapshotThere: (id: string) => Promise<boolean>;
  /** Number of the newest manifest when it was last read. */
  readonly near?: number;
}

/** After this many sets that are not proven, an older one would be too old anyway. */
const LOOK_BACK = 5;

/** A node's newest set, and the newest proven one. The number of calls does not depend on the number of sets. */
export async function standingSets(
  vault: Vault,
  node: string,
  options: StandingOptions,
): Promise<{ readonly newest: StandingSet | undefined; readonly proven: StandingSet | undefined }> {
  const chain = { prefix: manifestsPrefix(node), keyOf: (n: number) => manifestKey(node, n) };
  const head = await newestNumber(vault, chain, options.near);
  let newest: StandingSet | undefined;
  for (let seq = head; seq > Math.max(0, head - LOOK_BACK); seq -= 1) {
    const set = await standingSet(vault, node, seq, options);
    newest ??= set;
    if (!set.expired && statusOf(set.findings) === 'proven') return { newest, proven: set };
  }
  return { newest, proven: undefined };
}

/** One set by its number. */
export async function standingSet(
  vault: Vault,
  node: string,
  seq: number,
  options: StandingOptions,
): Promise<StandingSet> {
  const { network, trust, protocolNamed } = options;
  const context: ProofContext = { vault, node, network, trust, slots: new Map() };
  const findings: Finding[] = [];
  const key = manifestKey(node, seq - 1);
  const before = seq === 1 ? undefined : await orFinding(findings, key, () => readManifest(vault, node, seq - 1));
  if (seq > 1 && before === undefined && findings.length === 0) {
    findings.push(violation('MANIFEST_MISSING', key, `${key} is missing, but newer manifests exist`));
  }
  const { manifest, tombstone, findings: ofEntry } = await proveEntry(context, seq, before);
  findings.push(...ofEntry);
  const expired = tombstone !== undefined;
  if (manifest === undefined) return { seq, sealedAt: undefined, findings, expired, receipts: new Map() };
  const proof = await proveSet(vault, manifest, protocolNamed);
  findings.push(...proof.findings, ...(expired ? [] : await missingParts(vault, manifest, proof, options)));
  const ended = [...proof.receipts].flatMap(([component, { end }]) => (end ? [[component, end.value] as const] : []));
  return { seq, sealedAt: new Date(manifest.value.sealedAt), findings, expired, receipts: new Map(ended) };
}

/** Finds missing or incomplete artifacts, and snapshots that are not available in RDS. */
async function missingParts(
  vault: Vault,
  { value }: StoredManifest,
  { artifacts }: SetProof,
  { snapshotThere }: StandingOptions,
): Promise<Finding[]> {
  const sizes = new Map(await sizesUnder(vault, runPrefix(value.node, value.slot, value.fence)));
  if (artifacts.some(({ artifact }) => isInPieces(artifact))) {
    for (const [key, size] of await sizesUnder(vault, piecesPrefix(value.node))) sizes.set(key, size);
  }
  const found: Finding[] = [];
  const parts = await withPieces(vault, artifacts, found);
  found.push(...parts.flatMap(({ artifact }) => proveSize(artifact, sizes)));
  for (const { artifact, component } of artifacts) {
    if (artifact.content !== SNAPSHOT_CONTENT) continue;
    const { network, node, slot, fence } = value;
    const made = value.components.find((each) => each.component === madeFor(artifact.key));
    const id = made && snapshotId({ network, node, slot, fence, component: made.component }, sha256);
    if (id !== undefined && (await snapshotThere(id))) continue;
    const text = `the snapshot ${id ?? artifact.key} of ${component} is missing or not available`;
    found.push(violation('SNAPSHOT_MISSING', id ?? artifact.key, text));
  }
  return found;
}
