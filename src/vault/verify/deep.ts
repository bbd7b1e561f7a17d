import { LedgerholdError } from '#core/errors.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import type { ByteFilter } from '#core/ports.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import {
  type ComponentReading,
  evaluateInvariants,
  matchesRecordedReading,
  type Reading,
} from '#core/sets/positions.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { formatCounter } from '#core/text/format-counter.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import { DumpDamaged, UnsupportedDump } from '#io/postgres/errors.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import type { ContentReader, Protocol } from '#protocols/protocol.ts';
import { toColdFindings } from '../access/cold.ts';
import { type BytesOptions, listArtifactsWithTheirChunks, verifyStoredSha256 } from '../files/verify-files.ts';
import { type StoredManifest, toRecordedPosition } from '../logs/manifests.ts';
import { verifySnapshotReference } from '../sets/verify-reference.ts';
import { type SetVerification, toVerdictFindings } from '../sets/verify-set.ts';
import { openDecodedArtifactStream, tapStream } from '../transfer/artifact.ts';

interface ContentOptions extends BytesOptions {
  /** Decrypts artifacts. Absent if nothing is encrypted. */
  readonly decrypt?: ByteFilter;
}

/**
 * Reads every artifact of a set to its end, reads the positions from it again and checks them. This shows what a
 * restore would bring back, whatever the receipts say. Streams; nothing is restored.
 */
export async function verifySetContents(
  verification: SetVerification,
  { key, value: manifest }: StoredManifest,
  options: ContentOptions,
): Promise<{ findings: Finding[]; bytes: number }> {
  const findings: Finding[] = [];
  const reread: ComponentReading[] = [];
  let bytes = 0;
  const isKnown = verification.protocol !== undefined;
  const parts = isKnown
    ? verification.artifacts
    : await listArtifactsWithTheirChunks(options.vault, verification.artifacts, findings);
  for (const { component, role, artifact } of parts) {
    options.signal?.throwIfAborted();
    bytes += artifact.size;
    if (verification.protocol === undefined) {
      findings.push(...(await verifyStoredSha256(artifact, options)));
      continue;
    }
    if (getKindOfArtifact(artifact) === RDS) {
      findings.push(
        ...(await verifyStoredSha256(artifact, options)),
        ...(await verifySnapshotReference(options.vault, artifact, { ...manifest, component })),
      );
      // An RDS snapshot cannot be read without restoring it, so use the position that its receipt records.
      reread.push(toRecordedPosition({ component, role }, verification.receipts.get(component)?.end?.value));
      continue;
    }
    if (isAbsentIdentitiesArtifact(artifact)) {
      findings.push(...(await verifyStoredSha256(artifact, options)));
      reread.push({ component, role, reading: undefined, absent: true });
      continue;
    }
    const reading = await verifyArtifactPositions(
      { component, role, artifact },
      { ...verification, protocol: verification.protocol },
      options,
      findings,
    );
    reread.push({ component, role, reading, physical: verification.receipts.get(component)?.end?.value.physical });
  }
  if (verification.protocol === undefined || findings.some(isColdFinding)) return { findings, bytes };
  const { laws, sameIdentity } = verification.protocol;
  const verdict = evaluateInvariants({ laws, sameIdentity, readings: reread, order: manifest.order });
  return { findings: [...findings, ...toVerdictFindings(verdict, key)], bytes };
}

/**
 * Reads one artifact to its end, and compares its positions with the receipt. Undefined if it has none, or cannot be read;
 * `findings` then says why.
 */
export async function verifyArtifactPositions(
  { component, role, artifact }: SetVerification['artifacts'][number],
  { protocol, receipts }: { readonly protocol: Protocol } & Pick<SetVerification, 'receipts'>,
  options: ContentOptions,
  findings: Finding[],
): Promise<Reading | undefined> {
  const reading = await readArtifactPositions(artifact, role, protocol, options, findings);
  if (reading === undefined) return undefined;
  const recorded = receipts.get(component)?.end?.value.reading;
  // Accept a match, or a receipt with unknown positions: a later release may read them, or give another reason.
  if (recorded?.status === 'unknown' || (recorded !== undefined && matchesRecordedReading(recorded, reading)))
    return reading;
  const text = `${component} has ${describeReading(reading)}, but its receipt says ${describeReading(recorded)}`;
  findings.push(createViolation('READING_DIFFERS', artifact.key, text));
  return reading;
}

/** Reads the positions of one artifact. Undefined if it has none, or cannot be read; `findings` then says why. */
async function readArtifactPositions(
  artifact: Artifact,
  role: string,
  protocol: Protocol,
  options: ContentOptions,
  findings: Finding[],
): Promise<Reading | undefined> {
  const { key, content } = artifact;
  try {
    const decoded = openDecodedArtifactStream(options.vault, artifact, options.decrypt, { reuseBuffer: true });
    const opened = tapStream(decoded, ({ length }) => options.onBytes?.(length, key));
    const reader: ContentReader | undefined =
      getKindOfArtifact(artifact).outside?.parseReading ?? protocol.contents?.[content];
    if (reader?.stream !== undefined) return await reader.stream(opened);
    if (reader !== undefined) return await parseSecretArtifact(opened, reader);
    const { facts } = await summarizeDump(content, opened, protocol.positions.queries);
    const reading = protocol.positions.read(role, facts);
    if (reading.status !== 'refused') return reading;
    findings.push(createViolation('DATABASE_REFUSED', key, reading.reason));
  } catch (error) {
    if (error instanceof DumpDamaged) findings.push(createViolation('DUMP_DAMAGED', key, error.message));
    // The violation comes from reading the artifact or from decrypting it.
    else if (error instanceof LedgerholdError && error.kind === 'violation') {
      findings.push(createViolation('BYTES_CHANGED', key, error.message));
    } else if (error instanceof UnsupportedDump) {
      findings.push(
        createUnknownFinding('CONTENT_UNKNOWN', key, error.message),
        ...(await verifyStoredSha256(artifact, options)),
      );
    } else findings.push(...toColdFindings(error));
  }
  return undefined;
}

/** Reads a small artifact at once. It may have private keys, so our copies are overwritten afterwards. */
async function parseSecretArtifact(
  artifactStream: AsyncIterable<Uint8Array>,
  parseReading: (bytes: Uint8Array) => Reading,
): Promise<Reading> {
  const buffer = await readAllBytes(artifactStream);
  try {
    return parseReading(buffer);
  } finally {
    buffer.fill(0);
  }
}

function describeReading(reading: Reading | undefined): string {
  if (reading === undefined) return 'nothing';
  if (reading.status === 'unknown') return `no readable positions (${reading.reason})`;
  const counters = reading.counters.map(formatCounter).join(', ');
  return [reading.identity ?? 'no identity', counters].filter((part) => part !== '').join(', ');
}
