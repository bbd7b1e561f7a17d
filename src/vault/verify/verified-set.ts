import { formatSetId } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { NoSuchSet, readManifest, type StoredManifest } from '../manifests.ts';
import { type SetVerification, verifyBackupContents } from '../sets/verify-set.ts';
import { listArtifactsWithTheirChunks } from '../verify-chunks.ts';
import { type SetReport, verifySets } from './verify.ts';
import { verifyArtifactWithoutDecrypting } from './verify-artifacts.ts';

/** A set whose documents have been verified. The bytes of its artifacts are checked when they are read. */
export interface VerifiedSet {
  readonly manifest: StoredManifest;
  readonly report: SetReport;
  readonly proof: SetVerification;
}

export interface VerifySetOptions {
  /** Looks up a set's snapshots when one is chosen for a restore. Default: they are taken to exist. */
  readonly verifySnapshots?: (manifest: Manifest) => Promise<readonly Finding[]>;
  readonly vault: Vault;
  /** PEM, from outside the vault. */
  readonly publicKeys: readonly string[];
  readonly lookupProtocol: (name: string) => Protocol;
  readonly signal?: AbortSignal;
}

/** Verifies one set's documents and its link in the manifest log. Rejects with `NoSuchSet`. */
export async function loadCheckedSet(node: string, seq: number, options: VerifySetOptions): Promise<VerifiedSet> {
  const id = formatSetId(node, seq);
  const [report] = await verifySets({ ...options, sets: [id], depth: 'structure' });
  if (report === undefined) throw new NoSuchSet(id, []);
  return loadVerifiedSet(report, options);
}

/** Loads the set that a verification report of the same vault is about. Rejects with `NoSuchSet`. */
export async function loadVerifiedSet(
  report: SetReport,
  { vault, lookupProtocol }: VerifySetOptions,
): Promise<VerifiedSet> {
  const [node = '', seq = ''] = report.set.split('/');
  const manifest = await readManifest(vault, node, Number(seq));
  if (manifest === undefined) throw new NoSuchSet(report.set, []);
  return { manifest, report, proof: await verifyBackupContents(vault, manifest, lookupProtocol) };
}

/** Reads every byte that a set has of one component. */
export async function verifyComponentBytes(
  { proof }: VerifiedSet,
  component: string,
  options: VerifySetOptions,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const own = proof.artifacts.filter((each) => each.component === component);
  for (const { artifact } of await listArtifactsWithTheirChunks(options.vault, own, findings)) {
    findings.push(...(await verifyArtifactWithoutDecrypting(artifact, options)));
  }
  return findings;
}
