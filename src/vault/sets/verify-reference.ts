import { SnapshotCopy } from '#core/copies/copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import { SnapshotReference } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { createNote, createViolation, type Finding } from '#core/verify/proof.ts';
import { getSnapshotCopyKey } from '../layout/layout.ts';
import { readDocument } from '../logs/documents.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

type Capture = Pick<Manifest, 'network' | 'node' | 'slot' | 'fence'> & { readonly component: string };

const FIELDS = ['network', 'node', 'slot', 'fence', 'component'] as const;

/** Checks the document about a snapshot. Only RDS can tell whether the snapshot still exists. */
export async function verifySnapshotReference(
  vault: Vault,
  { key, sha256 }: Artifact,
  capture: Capture,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const read = await readOrAddFinding(findings, key, () => readDocument(vault, key, SnapshotReference));
  const made = { ...capture, component: parseComponentFromReferenceKey(key) };
  const other = read === undefined ? [] : FIELDS.filter((field) => read.value[field] !== made[field]);
  if (other.length > 0) {
    findings.push(createViolation('REFERENCE_FOREIGN', key, `${key} is about another backup: ${other.join(', ')}`));
  }
  return [...findings, ...(await verifySnapshotCopyRecord(vault, { sha256 }, capture))];
}

/** In a second vault, checks the document about the snapshot's copy. Only RDS can tell whether the copy exists. */
async function verifySnapshotCopyRecord(
  vault: Vault,
  { sha256 }: Pick<Artifact, 'sha256'>,
  capture: Capture,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const key = getSnapshotCopyKey(capture, capture.component);
  const copy = (await readOrAddFinding(findings, key, () => readDocument(vault, key, SnapshotCopy)))?.value;
  if (copy === undefined) return findings;
  const other: string[] = FIELDS.filter((field) => copy[field] !== capture[field]);
  if (copy.reference !== sha256) other.push('reference');
  if (other.length > 0)
    return [createViolation('COPY_FOREIGN', key, `${key} is about another backup: ${other.join(', ')}`)];
  const [, , , region, account] = copy.arn.split(':');
  const text = `the copy of ${capture.component}’s snapshot is ${copy.arn}, in account ${account} and Region ${region}`;
  return [createNote('SNAPSHOT_COPIED', capture.component, text)];
}
