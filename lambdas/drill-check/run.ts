import { parseCauseMessage } from '#core/aws/executions.ts';
import { type DrillNetwork, findEarliestRestoreRequestTime, hasTimeToRestore } from '#core/drills/copies.ts';
import type { OpenedComponent } from '#core/drills/opened.ts';
import { CopyBusy, type CopyReader } from '#core/drills/ports.ts';
import { hasKind } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { formatSetId, toInstant } from '#core/names.ts';
import type { Clock, Signer } from '#core/ports.ts';
import {
  describeLoading,
  isLazilyLoaded,
  RESTORE_SNAPSHOTS_STEP,
  STORAGE_MARKS,
  WARM_STEP,
} from '#core/restore/lazy-loading.ts';
import type { RdsTarget, SnapshotCopies } from '#core/restore/rds.ts';
import { buildDrillRecord, CHECK_POSITIONS_STEP, getOpenFilesStepName } from '#core/sets/drill.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { omitThirdPartyMessage } from '#core/text/failure.ts';
import type { Vault } from '#core/vault.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { NoSuchSet, readManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { recordOlderTest } from '#vault/sets/older-tests.ts';
import { assertRestoredPositions } from '#vault/sets/restored-positions.ts';
import { verifySetWithoutReadingArtifacts } from '#vault/sets/status.ts';
import { assertTestable, classifyTestErrorName, POSITIONS_MATCH, VERIFY_STEP } from '#vault/sets/test-outcome.ts';
import { type DrillStepResult } from '../shared/drill-results.ts';
import { loadDrillTargets } from '../shared/drill-targets.ts';
import type { drillCheck } from './contract.ts';
import { readTestSettings } from './databases.ts';
import {
  type DrilledSet,
  listRestoredReadings,
  listSnapshotComponents,
  type RestoredDatabaseReading,
  readRestoredComponents,
} from './evaluate.ts';
import { createStepRecorder, type RecordedStep, requireDecidingStep, type StepRecorder } from './steps.ts';
import { warmCopies } from './warm.ts';

export interface DrillCheckPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly signer: Signer;
  readonly lookupProtocol: (name: string) => Protocol;
  readonly copies: Pick<SnapshotCopies, 'find'>;
  readonly reader: CopyReader;
  readonly place: DrillNetwork;
}

type DrillCheckInput = InputOf<typeof drillCheck>;

export async function run(input: DrillCheckInput, ports: DrillCheckPorts): Promise<OutputOf<typeof drillCheck>> {
  const { vault, clock, signer } = ports;
  const steps = createStepRecorder(clock);
  const since = clock.now();
  const set = await loadDrilledSet(input, ports);
  await steps.run('verify', VERIFY_STEP.name, since, async () => {
    assertTestable({ ...set, set: formatSetId(input.node, input.seq) });
    return { outcome: 'passed', text: VERIFY_STEP.passed };
  });
  await runRestoreChecks(set, input, steps, ports);
  const inRds = hasKind(set.manifest.value, RDS);
  // The files of an expired backup are gone, which is not its fault.
  const opened = set.expired ? [] : input.opened;
  // Files that the drill could not decrypt do not affect the outcome, unless no snapshot was restored either.
  const { counted = [], left = [] } = Object.groupBy(opened.map(toFileCheckStep), ({ isLeft }) =>
    isLeft && inRds ? 'left' : 'counted',
  );
  const deciding = [...steps.all, ...counted.map(({ step }) => step)];
  const { outcome, text } = requireDecidingStep(deciding);
  const times = { startedAt: input.began, endedAt: toInstant(clock.now()) };
  const record = await (input.isOlder ? recordOlderTest : recordDrill)(vault, signer, {
    ...buildDrillRecord(set.manifest, { ...times, steps: deciding }, inRds ? steps.all : []),
    // Steps that decide the outcome come first, where a reader looks for the cause.
    steps: [...deciding, ...left.map(({ step }) => step)],
  });
  return { outcome, record, text: text.slice(0, 2000) };
}

async function loadDrilledSet(
  { node, seq, isOlder }: DrillCheckInput,
  { vault, signer, lookupProtocol }: DrillCheckPorts,
): Promise<DrilledSet> {
  const manifest = await readManifest(vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(formatSetId(node, seq), []);
  const trust = await resolveTrustedKeys(vault, [await signer.publicKeyPem()]);
  const { network } = manifest.value;
  const proof = { network, trust, lookupProtocol };
  const status = await verifySetWithoutReadingArtifacts(vault, node, seq, proof);
  const settings = await readTestSettings(vault, trust, node, isOlder ? manifest.value.sealedAt : undefined);
  return { ...status, manifest, ...settings };
}

/** Records the restore, then reads and checks the databases. A step runs only if all earlier steps passed. */
async function runRestoreChecks(
  set: DrilledSet,
  { node, seq, began, failure, isOlder }: DrillCheckInput,
  steps: StepRecorder,
  ports: DrillCheckPorts,
) {
  const { vault, clock, place, copies } = ports;
  const calledAt = clock.now();
  if (requireDecidingStep(steps.all).outcome !== 'passed') return;
  if (failure.Error !== '')
    return steps.run('load', RESTORE_SNAPSHOTS_STEP, new Date(began), async () => classifyRestoreError(failure));
  const protocol = ports.lookupProtocol(set.manifest.value.protocol);
  const targets = await loadDrillTargets(vault, node, seq, place);
  const read: RestoredDatabaseReading[] = [];
  if (targets.length > 0) {
    const requestedAt = (await findEarliestRestoreRequestTime(targets, copies)) ?? new Date(began);
    await steps.run('load', RESTORE_SNAPSHOTS_STEP, requestedAt, () => describeRestored(targets, copies));
    const since = clock.now();
    const reading = readCopies(set, targets, ports);
    await reading.catch((error: unknown) => {
      // The workflow waits, and calls again. Once the time for the restore is over, the record says why it ended.
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next step awaits the same read, and records its failure
      if (error instanceof CopyBusy && hasTimeToRestore(requestedAt, since)) throw error;
    });
    await steps.run('load', 'read the databases', since, async () => {
      read.push(...(await reading));
      return buildPassedResult(read.map(({ component, database }) => `${component}: ${database}`));
    });

    // Only the tests of the newest backup measure the objective, and warming takes long.
    const cold = targets.filter(({ snapshot }) => isLazilyLoaded(snapshot));
    if (set.hasTimeObjective === true && !isOlder && cold.length > 0 && read.length > 0) {
      const warmingSince = clock.now();
      const warmed = await warmCopies({ copies: cold, requestedAt, calledAt }, ports);
      await steps.run('load', WARM_STEP, warmingSince, async () => warmed);
    }
  }
  await steps.run('check', CHECK_POSITIONS_STEP, clock.now(), async () => {
    assertRestoredPositions(formatSetId(node, seq), listRestoredReadings(set, read), protocol, false);
    return { outcome: 'passed', text: POSITIONS_MATCH };
  });
}

/** Waits for all copies even if one fails, so that no call is left running when the workflow repeats this step. */
async function readCopies(
  set: DrilledSet,
  targets: readonly RdsTarget[],
  { reader, lookupProtocol }: DrillCheckPorts,
): Promise<RestoredDatabaseReading[]> {
  const readings = targets.map((target) => {
    const parts = listSnapshotComponents(set.manifest, target);
    const named = parts.map((part) => ({ ...part, database: set.databases[part.component] }));
    return readRestoredComponents(reader, target, named, lookupProtocol(set.manifest.value.protocol));
  });
  await Promise.allSettled(readings);
  return (await Promise.all(readings)).flat();
}

/** Converts the `drill-open` result for a component. `isLeft` means that its files could not be opened. */
function toFileCheckStep({ component, drillOpen, failure }: OpenedComponent) {
  const error = drillOpen?.error ?? failure?.Error;
  const about = { name: getOpenFilesStepName(component), kind: 'open', ...(error && { error }) } as const;
  const { outcome, text, milliseconds } = drillOpen ?? {
    outcome: 'unknown' as const,
    milliseconds: 0,
    text: `${failure?.Error}: ${parseCauseMessage(omitThirdPartyMessage(failure?.Error ?? '', failure?.Cause ?? ''))}`,
  };
  if (outcome === 'passed' || outcome === 'failed')
    return { isLeft: false, step: { ...about, milliseconds, outcome, text } };
  const step: RecordedStep = { ...about, milliseconds, outcome: 'unknown', text: `not opened: ${text}` };
  return { isLeft: outcome === 'unopened', step };
}

async function describeRestored(
  targets: readonly RdsTarget[],
  copies: DrillCheckPorts['copies'],
): Promise<DrillStepResult> {
  const { text } = buildPassedResult(targets.map(({ snapshot }) => snapshot.id));
  const cold = targets.filter(({ snapshot }) => isLazilyLoaded(snapshot));
  const states = await Promise.all(
    cold.map(async (each) => describeLoading(each.snapshot.component, await copies.find(each))),
  );
  const data = cold.length > 0 ? STORAGE_MARKS.cold : STORAGE_MARKS.loaded;
  return { outcome: 'passed', text: [text, ...states].join('; '), data };
}

const buildPassedResult = (names: readonly string[]): DrillStepResult => ({
  outcome: 'passed',
  text: names.join(', '),
});

const classifyRestoreError = ({ Error: name, Cause: cause }: DrillCheckInput['failure']): DrillStepResult => ({
  outcome: classifyTestErrorName(name),
  error: name,
  text: `${name}: ${parseCauseMessage(omitThirdPartyMessage(name, cause))}`,
});
