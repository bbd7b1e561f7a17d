import { MAX_OPEN_MINUTES } from '#core/drills/limits.ts';
import type { Opened } from '#core/drills/opened.ts';
import { formatSetId } from '#core/names.ts';
import type { ByteFilter, Clock } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { WrongIdentity } from '#io/crypto/age.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { listArtifactsWithTheirChunks } from '#vault/files/verify-files.ts';
import { NoSuchSet, readManifest } from '#vault/logs/manifests.ts';
import { type SetVerification, verifyBackupContents } from '#vault/sets/verify-set.ts';
import { verifyArtifactPositions } from '#vault/verify/deep.ts';
import { verifyArtifactWithoutDecrypting } from '#vault/verify/verify-artifacts.ts';
import { toStepResultOrRethrow } from '../shared/drill-results.ts';
import type { drillOpen } from './contract.ts';

export interface DrillOpenPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly lookupProtocol: (name: string) => Protocol;
  /** Decrypts a backup file's bytes. Absent if the config does not allow drills to decrypt. */
  readonly decrypt?: ByteFilter;
}

type ComponentArtifact = SetVerification['artifacts'][number];
type FileResult = Omit<Opened, 'milliseconds'>;

export async function run(
  { node, seq, component }: InputOf<typeof drillOpen>,
  ports: DrillOpenPorts,
): Promise<OutputOf<typeof drillOpen>> {
  const { vault, clock, lookupProtocol } = ports;
  const startedAtMs = clock.now().getTime();
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(formatSetId(node, seq), []);
  const verification = await verifyBackupContents(vault, manifest, lookupProtocol);
  const results: FileResult[] = [];
  for (const part of verification.artifacts.filter((each) => each.component === component)) {
    results.push(await verifyArtifactWithinTimeLimit(part, verification, ports, startedAtMs));
  }
  const [worst] = OUTCOMES_WORST_FIRST.flatMap((outcome) => results.filter((each) => each.outcome === outcome));
  const { text, ...result }: FileResult = worst ?? { outcome: 'unknown', text: 'its receipt cannot be read' };
  return { ...result, text: text.slice(0, 1000), milliseconds: Math.max(0, clock.now().getTime() - startedAtMs) };
}

const OUTCOMES_WORST_FIRST = ['failed', 'unknown', 'unopened', 'passed'] as const;

/** The time limit was reached before a file was fully read. */
class OutOfTime extends Error {}

/** Reads one file completely, decrypting it if permitted. Reports `unopened` if the time limit is reached. */
async function verifyArtifactWithinTimeLimit(
  componentArtifact: ComponentArtifact,
  verification: SetVerification,
  ports: DrillOpenPorts,
  startedAtMs: number,
): Promise<FileResult> {
  let read = 0;
  const onBytes = (byteCount: number) => {
    read += byteCount;
    if (ports.clock.now().getTime() - startedAtMs > MAX_OPEN_MINUTES * 60_000) throw new OutOfTime();
  };
  try {
    return await verifyArtifactDecryptingIfAllowed(componentArtifact, verification, { ...ports, onBytes });
  } catch (error) {
    if (error instanceof WrongIdentity)
      return { outcome: 'unopened', text: 'only an age identity opens it, which is not on AWS' };
    if (!(error instanceof OutOfTime)) return toStepResultOrRethrow(error);
    const text = `only ${formatBytes(read)} could be read in ${MAX_OPEN_MINUTES} minutes, the longest that a restore test on AWS reads a file`;
    return { outcome: 'unopened', text };
  }
}

async function verifyArtifactDecryptingIfAllowed(
  componentArtifact: ComponentArtifact,
  verification: SetVerification,
  { onBytes, ...ports }: DrillOpenPorts & { readonly onBytes: (byteCount: number) => void },
): Promise<FileResult> {
  const { vault, decrypt } = ports;
  const { protocol } = verification;
  const findings: Finding[] = [];
  const files = await listArtifactsWithTheirChunks(vault, [componentArtifact], findings);
  const skipReason =
    protocol === undefined ? 'this version does not know its ledger' : explainWhyUndecryptable(files, decrypt);
  if (skipReason !== undefined || protocol === undefined) {
    for (const { artifact } of files)
      findings.push(...(await verifyArtifactWithoutDecrypting(artifact, { vault, onBytes })));
  } else {
    await verifyArtifactPositions(
      componentArtifact,
      { ...verification, protocol },
      { vault, onBytes, ...(decrypt && { decrypt }) },
      findings,
    );
  }
  const getFindingTexts = (level: Finding['level']) =>
    findings.filter((each) => each.level === level).map(({ text }) => text);
  const violations = getFindingTexts('violation');
  const unread = getFindingTexts('unknown');
  if (violations.length > 0) return { outcome: 'failed', text: violations.join('; ') };
  if (findings.some(isColdFinding)) return { outcome: 'unknown', text: unread.join('; ') };
  const why = [skipReason, ...unread].filter((text) => text !== undefined).join('; ');
  if (why !== '') return { outcome: 'unopened', text: `${why}. The stored file is unchanged since the backup` };
  return { outcome: 'passed', text: `${formatBytes(componentArtifact.artifact.plain.size)}, as in the backup` };
}

/** Explains why the drill cannot decrypt these files. Undefined if it can. */
function explainWhyUndecryptable(
  files: readonly ComponentArtifact[],
  decrypt: ByteFilter | undefined,
): string | undefined {
  const encodings = files.flatMap(({ artifact }) => artifact.encodings);
  if (!encodings.some((each) => each === 'age' || each === 'kms-envelope-v1') || decrypt !== undefined)
    return undefined;
  return 'restore tests may not decrypt it without `open: true` in `aws.drills`';
}
