import { setId } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import type { Protocol } from '../../protocols/protocol.ts';
import { NoSuchSet, readManifest, type StoredManifest } from '../manifests.ts';
import { withPieces } from '../prove-pieces.ts';
import { proveSet, type SetProof } from '../sets/prove-set.ts';
import { proveArtifact } from './prove-parts.ts';
import { type SetReport, verifySets } from './verify.ts';

/** A set and what its documents prove. Whoever reads its artifacts proves their bytes. */
export interface ProvedSet {
  readonly manifest: StoredManifest;
  readonly report: SetReport;
  readonly proof: SetProof;
}

export interface ProveOptions {
  readonly vault: Vault;
  /** PEM, from outside the vault. */
  readonly publicKeys: readonly string[];
  readonly protocolNamed: (name: string) => Protocol;
  readonly signal?: AbortSignal;
}

/** Proves one set by its documents and its place in the log. Rejects with `NoSuchSet`. */
export async function proveOne(node: string, seq: number, options: ProveOptions): Promise<ProvedSet> {
  const id = setId(node, seq);
  const [report] = await verifySets({ ...options, sets: [id], depth: 'structure' });
  if (report === undefined) throw new NoSuchSet(id, []);
  return provedBy(report, options);
}

/** The set of a report of the same vault. Rejects with `NoSuchSet`. */
export async function provedBy(report: SetReport, { vault, protocolNamed }: ProveOptions): Promise<ProvedSet> {
  const [node = '', seq = ''] = report.set.split('/');
  const manifest = await readManifest(vault, node, Number(seq));
  if (manifest === undefined) throw new NoSuchSet(report.set, []);
  return { manifest, report, proof: await proveSet(vault, manifest, protocolNamed) };
}

/** Reads every byte that a set has of one component. */
export async function proveComponent(
  { proof }: ProvedSet,
  component: string,
  options: ProveOptions,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const own = proof.artifacts.filter((each) => each.component === component);
  for (const { artifact } of await withPieces(options.vault, own, findings)) {
    findings.push(...(await proveArtifact(artifact, options)));
  }
  return findings;
}
