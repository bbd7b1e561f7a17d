import { type DrillPlace, restoreBegan } from '../../src/core/drills/copies.ts';
import type { OpenedComponent } from '../../src/core/drills/opened.ts';
import type { CopyReader } from '../../src/core/drills/ports.ts';
import { Instant, setId } from '../../src/core/names.ts';
import type { Clock, Signer } from '../../src/core/ports.ts';
import type { SnapshotCopies } from '../../src/core/restore/rds.ts';
import { openingStep } from '../../src/core/sets/drill.ts';
import { isReference } from '../../src/core/snapshots/janitor.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { NoSuchSet, readManifest } from '../../src/vault/manifests.ts';
import { recordDrill } from '../../src/vault/sets/drills.ts';
import { standingSet } from '../../src/vault/sets/standing.ts';
import { trustFrom } from '../../src/vault/trust.ts';
import { type Ended } from '../drill-ends.ts';
import { drillTargets } from '../drill-targets.ts';
import type { drillCheck } from './contract.ts';
import { compared, type DrilledSet, proved, type ReadCopy, readCopy } from './judge.ts';
import { type Step, type Steps, stepsBy, worst } from './steps.ts';

export interface DrillCheckPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly signer: Signer;
  readonly protocolNamed: (name: string) => Protocol;
  readonly copies: Pick<SnapshotCopies, 'find'>;
  readonly reader: CopyReader;
  readonly place: DrillPlace;
}

type Input = InputOf<typeof drillCheck>;

export async function run(input: Input, ports: DrillCheckPorts): Promise<OutputOf<typeof drillCheck>> {
  const { node, began } = input;
  const { vault, clock, signer } = ports;
  const steps = stepsBy(clock);
  const since = clock.now();
  const set = await drilledSet(input, ports);
  await steps.take('prove the set', since, async () => proved(set));
  await rehearse(set, input, steps, ports);
  const inRds = set.manifest.value.components.some(({ artifacts }) => artifacts.some(isReference));
  // What a drill may not open does not spoil what it has restored. If it has restored nothing, it has proved nothing.
  const { counted = [], left = [] } = Object.groupBy(input.opened.map(openedFiles), ({ isLeft }) =>
    isLeft && inRds ? 'left' : 'counted',
  );
  const deciding = [...steps.all, ...counted.map(({ step }) => step)];
  const { outcome, text } = worst(deciding);
  const record = await recordDrill(vault, signer, {
    format: 'ledgerhold/drill/1',
    ...{ network: set.manifest.value.network, node, set: setId(node, input.seq), manifest: set.manifest.sha256 },
    ...{ startedAt: began, endedAt: Instant.parse(clock.now().toISOString()), outcome },
    // Whoever reads the record looks for the reason from the beginning.
    steps: [...deciding, ...left.map(({ step }) => step)],
    rtoMilliseconds: inRds ? steps.all.reduce((sum, { milliseconds }) => sum + milliseconds, 0) : 0,
  });
  return { outcome, record, text: text.slice(0, 2000) };
}

async function drilledSet(
  { node, seq }: Input,
  { vault, signer, protocolNamed }: DrillCheckPorts,
): Promise<DrilledSet> {
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(setId(node, seq), []);
  const trust = await trustFrom(vault, [await signer.publicKeyPem()]);
  const { network } = manifest.value;
  // The restore has found the snapshots, or its failure says which is missing.
  const proof = { network, trust, protocolNamed, snapshotThere: async () => true };
  return { manifest, ...(await standingSet(vault, node, seq, proof)) };
}

/** Each step is taken only if all before it have passed. */
async function rehearse(set: DrilledSet, { node, seq, began, failure }: Input, steps: Steps, ports: DrillCheckPorts) {
  const { vault, clock, place, copies, reader } = ports;
  if (worst(steps.all).outcome !== 'passed') return;
  if (failure.Error !== '') return steps.take(RESTORE, new Date(began), async () => notRestored(failure));
  const protocol = ports.protocolNamed(set.manifest.value.protocol);
  const targets = await drillTargets(vault, node, seq, place);
  const read: ReadCopy[] = [];
  if (targets.length > 0) {
    const asked = (await restoreBegan(targets, copies)) ?? new Date(began);
    await steps.take(RESTORE, asked, async () => passed(targets.map(({ snapshot }) => snapshot.id)));
    await steps.take('read the databases', clock.now(), async () => {
      const answers = await Promise.all(targets.map((target) => reader.read(target, protocol.positions.queries)));
      for (const [n, target] of targets.entries()) read.push(...readCopy(set, protocol, target, answers[n] ?? {}));
      return passed(read.map(({ component, database }) => `${component}: ${database}`));
    });
  }
  await steps.take('check positions and identity', clock.now(), async () => compared(set, protocol, read));
}

/** The step for a component's files, from what `drill-open` has answered. `isLeft`: it could not look into them. */
function openedFiles({ component, drillOpen, failure }: OpenedComponent) {
  const name = openingStep(component);
  const { outcome, text, milliseconds } = drillOpen ?? {
    ...{ outcome: 'unknown' as const, milliseconds: 0 },
    text: `${failure?.Error}: ${messageOf(failure?.Cause ?? '')}`,
  };
  if (outcome === 'passed' || outcome === 'failed')
    return { isLeft: false, step: { name, milliseconds, outcome, text } };
  const step: Step = { name, milliseconds, outcome: 'unknown', text: `not opened: ${text}` };
  return { isLeft: outcome === 'unopened', step };
}

const RESTORE = 'restore the snapshots';
const passed = (names: readonly string[]): Ended => ({ outcome: 'passed', text: names.join(', ') });

/** Errors of the restore that say that something is wrong with the set. After all others, nothing is known. */
const WRONG = ['ArtifactDamaged', 'DrillSnapshotGone', 'NotADocument'];

const notRestored = ({ Error: name, Cause: cause }: Input['failure']): Ended => ({
  outcome: WRONG.includes(name) ? 'failed' : 'unknown',
  text: `${name}: ${messageOf(cause)}`,
});

/** The cause of a Lambda's failure is JSON with a message. */
function messageOf(cause: string): string {
  try {
    const { errorMessage } = JSON.parse(cause) as { readonly errorMessage?: unknown };
    return typeof errorMessage === 'string' ? errorMessage : cause;
  } catch {
    return cause;
  }
}
