import { bytesText } from '../../src/core/bytes-text.ts';
import type { Opened } from '../../src/core/drills/opened.ts';
import { setId } from '../../src/core/names.ts';
import type { ByteFilter, Clock } from '../../src/core/ports.ts';
import type { Finding } from '../../src/core/proof.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { NoSuchSet, readManifest } from '../../src/vault/manifests.ts';
import { withPieces } from '../../src/vault/prove-pieces.ts';
import { proveSet, type SetProof } from '../../src/vault/sets/prove-set.ts';
import { proveContent } from '../../src/vault/verify/deep.ts';
import { proveArtifact } from '../../src/vault/verify/prove-parts.ts';
import { asEnd } from '../drill-ends.ts';
import type { drillOpen } from './contract.ts';

export interface DrillOpenPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly protocolNamed: (name: string) => Protocol;
  /** Absent if this drill may not decrypt. */
  readonly decrypt?: ByteFilter;
}

/** A Lambda may take 15 minutes. The rest is for its start and its answer. */
const LONGEST_MINUTES = 13;

type Part = SetProof['artifacts'][number];
type End = Pick<Opened, 'outcome' | 'text'>;

export async function run(
  { node, seq, component }: InputOf<typeof drillOpen>,
  ports: DrillOpenPorts,
): Promise<OutputOf<typeof drillOpen>> {
  const { vault, clock, protocolNamed } = ports;
  const began = clock.now().getTime();
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(setId(node, seq), []);
  const proof = await proveSet(vault, manifest, protocolNamed);
  const ends: End[] = [];
  for (const part of proof.artifacts.filter((each) => each.component === component)) {
    ends.push(await endOf(part, proof, ports, began));
  }
  const { outcome, text } = worst(ends) ?? { outcome: 'unknown', text: 'its receipt cannot be read' };
  return { outcome, text: text.slice(0, 1000), milliseconds: Math.max(0, clock.now().getTime() - began) };
}

const worst = (ends: readonly End[]): End | undefined =>
  (['failed', 'unknown', 'unopened', 'passed'] as const)
    .map((outcome) => ends.find((end) => end.outcome === outcome))
    .find((end) => end !== undefined);

/** There was no time to read a file to its end. */
class OutOfTime extends Error {}

/** Reads one file to its end, and opens it if this drill can. */
async function endOf(part: Part, proof: SetProof, ports: DrillOpenPorts, began: number): Promise<End> {
  let read = 0;
  const onBytes = (count: number) => {
    read += count;
    if (ports.clock.now().getTime() - began > LONGEST_MINUTES * 60_000) throw new OutOfTime();
  };
  try {
    return await opened(part, proof, { ...ports, onBytes });
  } catch (error) {
    if (!(error instanceof OutOfTime)) return asEnd(error);
    const text = `only ${bytesText(read)} could be read in ${LONGEST_MINUTES} minutes, the longest that a drill on AWS reads a file`;
    return { outcome: 'unopened', text };
  }
}

async function opened(
  part: Part,
  proof: SetProof,
  { onBytes, ...ports }: DrillOpenPorts & { readonly onBytes: (count: number) => void },
): Promise<End> {
  const { vault, decrypt } = ports;
  const { protocol } = proof;
  const findings: Finding[] = [];
  const files = await withPieces(vault, [part], findings);
  const closed = protocol === undefined ? 'this version does not know its ledger' : whyClosed(files, decrypt);
  if (closed !== undefined || protocol === undefined) {
    for (const { artifact } of files) findings.push(...(await proveArtifact(artifact, { vault, onBytes })));
  } else {
    await proveContent(part, { ...proof, protocol }, { vault, onBytes, ...(decrypt && { decrypt }) }, findings);
  }
  const textsOf = (level: Finding['level']) => findings.filter((each) => each.level === level).map(({ text }) => text);
  const [wrong, unread] = [textsOf('violation'), textsOf('unknown')];
  if (wrong.length > 0) return { outcome: 'failed', text: wrong.join('; ') };
  const why = [closed, ...unread].filter((text) => text !== undefined).join('; ');
  if (why !== '') return { outcome: 'unopened', text: `${why}. Its stored bytes are those that were sealed` };
  return { outcome: 'passed', text: `${bytesText(part.artifact.plain.size)}, as captured` };
}

/** Why these files cannot be opened here; undefined if they can. */
function whyClosed(files: readonly Part[], decrypt: ByteFilter | undefined): string | undefined {
  const encodings = files.flatMap(({ artifact }) => artifact.encodings);
  if (encodings.includes('age')) return 'it is encrypted with age, whose identity is not on AWS';
  if (!encodings.includes('kms-envelope-v1') || decrypt !== undefined) return undefined;
  return 'drills may not decrypt it without `open: true` in `aws.drills`';
}
