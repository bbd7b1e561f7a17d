import type { Opened } from '../../src/core/drills/opened.ts';
import { formatBytes } from '../../src/core/format-bytes.ts';
import { formatSetId } from '../../src/core/names.ts';
import type { ByteFilter, Clock } from '../../src/core/ports.ts';
import type { Finding } from '../../src/core/proof.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { NoSuchSet, readManifest } from '../../src/vault/manifests.ts';
import { type SetVerification, verifySet } from '../../src/vault/sets/verify-set.ts';
import { verifyArtifactContent } from '../../src/vault/verify/deep.ts';
import { verifyArtifact } from '../../src/vault/verify/verify-artifacts.ts';
import { expandChunks } from '../../src/vault/verify-chunks.ts';
import { toFailedStepResult } from '../drill-results.ts';
import type { drillOpen } from './contract.ts';

export interface DrillOpenPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly lookupProtocol: (name: string) => Protocol;
  /** Absent if this drill may not decrypt. */
  readonly decrypt?: ByteFilter;
}

/** A Lambda may run for 15 minutes. Two are reserved for startup and the response. */
const MAX_MINUTES = 13;

type Part = SetVerification['artifacts'][number];
type FileResult = Pick<Opened, 'outcome' | 'text'>;

export async function run(
  { node, seq, component }: InputOf<typeof drillOpen>,
  ports: DrillOpenPorts,
): Promise<OutputOf<typeof drillOpen>> {
  const { vault, clock, lookupProtocol } = ports;
  const began = clock.now().getTime();
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(formatSetId(node, seq), []);
  const proof = await verifySet(vault, manifest, lookupProtocol);
  const results: FileResult[] = [];
  for (const part of proof.artifacts.filter((each) => each.component === component)) {
    results.push(await checkFileWithDeadline(part, proof, ports, began));
  }
  const { outcome, text } = findWorstResult(results) ?? { outcome: 'unknown', text: 'its receipt cannot be read' };
  return { outcome, text: text.slice(0, 1000), milliseconds: Math.max(0, clock.now().getTime() - began) };
}

const findWorstResult = (results: readonly FileResult[]): FileResult | undefined =>
  (['failed', 'unknown', 'unopened', 'passed'] as const)
    .map((outcome) => results.find((end) => end.outcome === outcome))
    .find((end) => end !== undefined);

/** The time limit was reached before a file was fully read. */
class OutOfTime extends Error {}

/** Reads one file completely, decrypting it if permitted. Reports `unopened` if the time limit is reached. */
async function checkFileWithDeadline(
  part: Part,
  proof: SetVerification,
  ports: DrillOpenPorts,
  began: number,
): Promise<FileResult> {
  let read = 0;
  const onBytes = (count: number) => {
    read += count;
    if (ports.clock.now().getTime() - began > MAX_MINUTES * 60_000) throw new OutOfTime();
  };
  try {
    return await checkFile(part, proof, { ...ports, onBytes });
  } catch (error) {
    if (!(error instanceof OutOfTime)) return toFailedStepResult(error);
    const text = `only ${formatBytes(read)} could be read in ${MAX_MINUTES} minutes, the longest that a drill on AWS reads a file`;
    return { outcome: 'unopened', text };
  }
}

async function checkFile(
  part: Part,
  proof: SetVerification,
  { onBytes, ...ports }: DrillOpenPorts & { readonly onBytes: (count: number) => void },
): Promise<FileResult> {
  const { vault, decrypt } = ports;
  const { protocol } = proof;
  const findings: Finding[] = [];
  const files = await expandChunks(vault, [part], findings);
  const skipReason =
    protocol === undefined ? 'this version does not know its ledger' : explainWhyUndecryptable(files, decrypt);
  if (skipReason !== undefined || protocol === undefined) {
    for (const { artifact } of files) findings.push(...(await verifyArtifact(artifact, { vault, onBytes })));
  } else {
    await verifyArtifactContent(
      part,
      { ...proof, protocol },
      { vault, onBytes, ...(decrypt && { decrypt }) },
      findings,
    );
  }
  const getFindingTexts = (level: Finding['level']) =>
    findings.filter((each) => each.level === level).map(({ text }) => text);
  const violations = getFindingTexts('violation');
  const unread = getFindingTexts('unknown');
  if (violations.length > 0) return { outcome: 'failed', text: violations.join('; ') };
  const why = [skipReason, ...unread].filter((text) => text !== undefined).join('; ');
  if (why !== '') return { outcome: 'unopened', text: `${why}. Its stored bytes are those that were sealed` };
  return { outcome: 'passed', text: `${formatBytes(part.artifact.plain.size)}, as captured` };
}

/** Explains why the drill cannot decrypt these files. Undefined if it can. */
function explainWhyUndecryptable(files: readonly Part[], decrypt: ByteFilter | undefined): string | undefined {
  const encodings = files.flatMap(({ artifact }) => artifact.encodings);
  if (encodings.includes('age')) return 'it is encrypted with age, whose identity is not on AWS';
  if (!encodings.includes('kms-envelope-v1') || decrypt !== undefined) return undefined;
  return 'drills may not decrypt it without `open: true` in `aws.drills`';
}
