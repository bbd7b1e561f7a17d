import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import type { SetReport } from '#core/verify/verify-report.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { listArtifactsWithTheirChunks } from '../files/verify-files.ts';
import { NoSuchSet, readManifest, type StoredManifest } from '../logs/manifests.ts';
import { resolveTrustedKeys } from '../logs/trust.ts';
import { type SetStatus, verifyStoredSets } from '../sets/status.ts';
import { verifySnapshotReference } from '../sets/verify-reference.ts';
import type { SetVerification } from '../sets/verify-set.ts';
import { verifyArtifactWithoutDecrypting } from './verify-artifacts.ts';

/** A set whose documents have been verified. The bytes of its artifacts are checked when they are read. */
export interface VerifiedSet {
  readonly manifest: StoredManifest;
  readonly report: Pick<SetReport, 'set' | 'status' | 'expired' | 'findings'>;
  readonly proof: SetVerification;
}

export interface VerifySetOptions {
  /** Looks up a set's snapshots when one is chosen for a restore. Without it, they are not checked. */
  readonly verifySnapshots?: (manifest: Manifest) => Promise<readonly Finding[]>;
  readonly vault: Vault;
  /** PEM, from outside the vault. */
  readonly publicKeys: readonly string[];
  readonly lookupProtocol: (name: string) => Protocol;
  readonly signal?: AbortSignal;
}

/** Verifies one set's documents and its link in the manifest log. Rejects with `NoSuchSet`. */
export async function loadCheckedSet(node: string, seq: number, options: VerifySetOptions): Promise<VerifiedSet> {
  const { vault, publicKeys, lookupProtocol } = options;
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const [status] = await verifyStoredSets(vault, node, { named: [seq], others: 'none' }, { trust, lookupProtocol });
  // Rejects with the reason why the manifest cannot be read.
  if (status !== undefined && status.manifest === undefined) await readManifest(vault, node, seq);
  return toVerifiedSet(formatSetId(node, seq), status);
}

/** Throws `NoSuchSet` if the set has no manifest. */
export function toVerifiedSet(set: string, status: SetStatus | undefined): VerifiedSet {
  if (status?.documents === undefined) throw new NoSuchSet(set, []);
  const { documents, expired, findings } = status;
  return { ...documents, report: { set, status: getWorstFindingStatus(findings), expired, findings } };
}

/** Reads every byte that a set has of one component. */
export async function verifyComponentBytes(
  { manifest, proof }: VerifiedSet,
  component: string,
  options: VerifySetOptions,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const own = proof.artifacts.filter((each) => each.component === component);
  for (const { artifact } of await listArtifactsWithTheirChunks(options.vault, own, findings)) {
    findings.push(...(await verifyArtifactWithoutDecrypting(artifact, options)));
    if (getKindOfArtifact(artifact) === RDS)
      findings.push(...(await verifySnapshotReference(options.vault, artifact, { ...manifest.value, component })));
  }
  return findings;
}
