import { getKindOfArtifact } from '../../core/kinds/kinds.ts';
import { RDS } from '../../core/kinds/rds.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import { isChunked } from '../../core/sets/chunks.ts';
import type { Artifact } from '../../core/sets/receipts.ts';
import { parseComponentFromReferenceKey } from '../../core/snapshots/janitor.ts';
import type { SetVerification } from './verify-set.ts';

/** Checks each component's role, artifact ownership and plain size in its receipt. Reads no artifact. */
export function verifyReceiptContents({ artifacts, receipts }: SetVerification): Finding[] {
  const findings: Finding[] = [];
  for (const [component, role] of new Map(artifacts.map((each) => [each.component, each.role]))) {
    const reading = receipts.get(component)?.end?.value.reading;
    if (reading?.status !== 'known' || reading.role === role) continue;
    const text = `${component} is the ${role} of this backup, but its receipt has the positions of a ${reading.role}`;
    findings.push(createViolation('READING_FOREIGN', component, text));
  }
  for (const { component, artifact } of artifacts) {
    const { key, size, sha256, encodings, plain } = artifact;
    const isOwn = key.slice(key.lastIndexOf('/') + 1).startsWith(`${component}.`);
    if (!isOwn && !artifacts.some((other) => isSharedSnapshot(artifact, other))) {
      findings.push(
        createViolation('ARTIFACT_FOREIGN', key, `${key} is not a file of ${component}, although its receipt names it`),
      );
    }
    // For a chunk list, the plain size is the total of its chunks.
    if (encodings.length > 0 || isChunked(artifact) || (plain.size === size && (plain.sha256 ?? sha256) === sha256))
      continue;
    findings.push(
      createViolation('PLAIN_WRONG', key, `${key} is stored unchanged, but its receipt has two sizes or digests`),
    );
  }
  return findings;
}

/** Components captured at the same moment may share one component's snapshot. That owner must cite it too. */
const isSharedSnapshot = (artifact: Artifact, other: SetVerification['artifacts'][number]): boolean =>
  getKindOfArtifact(artifact) === RDS &&
  other.artifact.key === artifact.key &&
  other.component === parseComponentFromReferenceKey(artifact.key);
