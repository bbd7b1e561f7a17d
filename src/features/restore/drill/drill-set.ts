import { isAbsolute, join, resolve } from 'node:path';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { formatSetId, toInstant } from '#core/names.ts';
import { getIfChecked } from '#core/restore/faults.ts';
import { buildRestorePlan, type PlannedTarget, type RestorePlan } from '#core/restore/plan.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import { type Comparison, sumRowCounts } from '#core/sets/comparison.ts';
import { addComparison, buildDrillRecord, CHECK_POSITIONS_STEP } from '#core/sets/drill.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { parseMajorVersion } from '#io/postgres/tool-folder.ts';
import { getProtocol } from '#protocols/registry.ts';
import { NO_HISTORY } from '#vault/sets/catalogue.ts';
import { assertTestable, POSITIONS_MATCH, VERIFY_STEP } from '#vault/sets/test-outcome.ts';
import { toVerifiedSet, type VerifiedSet } from '#vault/verify/verified-set.ts';
import { loadHooks } from '../../shared/ledger-table.ts';
import { TESTED } from '../contracts/recovery.ts';
import type { DrillOptions, SetTest, TestPart } from '../contracts/set-test.ts';
import { RESTORE_KINDS } from '../kinds/kinds.ts';
import { createTestContext, getTestRoot, type TemporaryTarget, testSteps } from '../loop/run-list.ts';
import { readTestedConfig } from '../loop/stored-config.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import { createTimedStepRunner, type DrillResult, type DrillStep, type RunStep } from '../shared/drill-steps.ts';
import { assertSetThawed, type RestorableSet, requireProtocolOfValidSet } from '../shared/planned-set.ts';
import { assertRestoredPositions, getAttestedPositions, type RestoredReading } from '../shared/reading.ts';
import { getDataStepId } from '../shared/step-ids.ts';
import { openCandidates } from '../survey/candidates.ts';
import { readMembersOutsidePlan } from '../survey/members.ts';
import { runNodeSteps, STAY_HEALTHY_STEP } from './start-node.ts';

/**
 * Runs a set's recovery into temporary servers, and checks that it is what was captured. The times of the steps add up to the
 * recovery time. A failed step ends the drill. Rejects only if the drill says nothing about the set: with `NoSuchSet`,
 * `IdentityNeeded`, `ColdObject`, the reason of `signal`, or a bug.
 */
export async function drillSet(node: string, seq: number, options: DrillOptions): Promise<DrillResult> {
  const startedAt = toInstant(options.clock.now());
  const began = options.elapsed();
  const set = await readTestedSet(node, seq, options);
  if (!set.report.expired) await assertSetThawed(options.vault, set, set.proof.artifacts);

  const steps: DrillStep[] = [];
  const runStep = createTimedStepRunner(steps, options);
  const runSetValidationStep = async () => {
    assertTestable(set.report);
    return { value: requireProtocolOfValidSet(set, false), text: VERIFY_STEP.passed };
  };
  const protocol = await runStep(VERIFY_STEP.name, runSetValidationStep, { kind: 'verify', began });
  const compared = protocol && (await testRecovery({ ...set, protocol }, steps, options));
  const ledger = await loadHooks(options.ledgers, 'restore', set.manifest.value.protocol);
  steps.push(...(ledger?.listUnreached?.(set.manifest.value, steps) ?? []));
  const timed = steps.filter(({ name }) => name !== STAY_HEALTHY_STEP);
  const stored = compared === undefined ? steps : addComparison(steps, compared);
  return buildDrillRecord(set.manifest, { startedAt, endedAt: toInstant(options.clock.now()), steps: stored }, timed);
}

/** Reads a set as a plan does. Warns if it is of a replaced source: it may pass the test, but no plan chooses it. */
async function readTestedSet(node: string, seq: number, options: DrillOptions): Promise<VerifiedSet> {
  const id = formatSetId(node, seq);
  // This test replaces earlier results. The restore log would cost a request for each step of every recovery.
  const known = { evidence: NO_EVIDENCE, discarded: NO_HISTORY };
  const candidates = await openCandidates(node, { ...options, now: options.clock.now(), known });
  const [backup] = await candidates.read([seq]);
  const replaced = getIfChecked(backup?.replaced);
  if (replaced !== undefined) options.warn?.(`a recovery would not choose ${id}: ${replaced}`);
  return toVerifiedSet(id, backup?.status);
}

/** Resolves to what it has compared, provided that all steps have passed. */
async function testRecovery(set: RestorableSet, recorded: DrillStep[], options: DrillOptions): Promise<Comparison> {
  const ctx = createTestContext(options, set.manifest.value.network);
  const { config, need } = await readTestedConfig(set.manifest.value, options);
  const testConfig = config && { ...ctx, config };
  const bare = buildTestPlan(set, options);
  const plan = { ...bare, outside: await readMembersOutsidePlan(options.vault, testConfig, bare, set) };
  // Stored files name each other by their old paths, so the folder keeps its own below the root.
  const sources = [...set.proof.receipts.values()].map(({ start }) => start?.value.source.at ?? '');
  const testFolder = join(getTestRoot(options), resolve(sources.find(isAbsolute) ?? '/node/data'));
  const runStep = createTimedStepRunner(recorded, options);
  // Earlier releases stored no config with an import.
  const isImport = [...set.proof.receipts.values()].some(({ start }) => start?.value.source.kind === 'import');
  const conditions = isImport ? [] : [need];
  const given = { set, parts: listParts(set), plan, options, runStep };
  const test: SetTest = {
    ...given,
    conditions,
    logins: new Map(),
    rowCounts: new Map(),
    copies: new Map(),
    started: [],
  };
  const kinds = openKinds(test);
  const source = { ctx, vault: await ctx.openVault(), testFolder, testConfig, testCopies: test.copies };
  const { steps } = await buildRecovery(source, plan, 'plan.json');
  const hasDataStep = steps.some((step) => step.id === getDataStepId(plan) && step.test !== undefined);
  try {
    await testSteps(
      steps,
      { ctx, target: openTemporaryServers(test, kinds, hasDataStep), recorded },
      { ...options, needs: conditions },
    );
  } finally {
    // One that fails to stop must not leave the others running.
    const stops = test.started.map((server) => server.stop());
    await Promise.allSettled(stops);
    await Promise.all(stops);
  }
  return summarizeComparison(test);
}

function summarizeComparison({ set, parts, rowCounts }: SetTest): Comparison {
  const readings = [...set.proof.receipts.values()].map(({ end }) => getReadingIfKnown(end?.value.reading));
  const databases = parts.filter((part) => !isFile(set, part));
  const counts = sumRowCounts(new Map(databases.map(({ component }) => [component, rowCounts.get(component)])));

  return { positions: readings.some((reading) => reading !== undefined), ...counts };
}

const listParts = ({ proof }: RestorableSet): TestPart[] =>
  proof.artifacts.map((part) => {
    const version = proof.receipts.get(part.component)?.end?.value.versions['server'];
    return { ...part, major: version === undefined ? undefined : parseMajorVersion(version) };
  });

const openKinds = (test: SetTest) => new Map(RESTORE_KINDS.map((kind) => [kind.test?.of, kind.test?.open(test)]));

const isFile = ({ protocol }: RestorableSet, { artifact }: Pick<TestPart, 'artifact'>): boolean =>
  protocol.contents?.[artifact.content] !== undefined;

function buildTestPlan(set: RestorableSet, { clock, vault }: DrillOptions): RestorePlan {
  const { artifacts } = set.proof;
  const toTarget = (part: (typeof artifacts)[number]): PlannedTarget =>
    isFile(set, part) ? { how: 'its ledger reads it' } : { server: 'a temporary server', database: part.component };
  return buildRestorePlan({
    id: 'restore-test',
    createdAt: toInstant(clock.now()),
    vault: vault.url,
    manifest: set.manifest,
    digest: sha256,
    artifacts: Object.fromEntries(artifacts.map((part) => [part.component, part.artifact])),
    targets: Object.fromEntries(artifacts.map((part) => [part.component, toTarget(part)])),
    accepted: [{ hazard: 'old', why: 'a test does not catch up' }],
    protocol: getProtocol(set.manifest.value.protocol),
  });
}

/** Each kind brings its parts back apart from the node. The positions are compared when the last part is there. */
function openTemporaryServers(
  test: SetTest,
  kinds: ReturnType<typeof openKinds>,
  hasDataStep: boolean,
): TemporaryTarget {
  const { set, plan, options, runStep, logins } = test;
  const parts = test.parts.map((part) => {
    const end = set.proof.receipts.get(part.component)?.end?.value;
    return { ...part, ...getAttestedPositions(end), kind: kinds.get(getKindOfArtifact(part.artifact)) };
  });
  const restored: RestoredReading[] = [];
  const compare = async () => {
    assertRestoredPositions(plan.set, restored, set.protocol, false);
    return { value: undefined, text: POSITIONS_MATCH };
  };
  const restore = async (some: typeof parts): Promise<typeof TESTED> => {
    for (const part of some)
      restored.push({
        ...part,
        reading: await part.kind?.restore(part),
        absent: isAbsentIdentitiesArtifact(part.artifact),
      });
    if (restored.length === parts.length) await runStep(CHECK_POSITIONS_STEP, compare, { kind: 'check' });
    return TESTED;
  };
  const findHealthProblem = (body: string, url: string): string | undefined =>
    set.proof.protocol?.restore.findHealthProblem?.(body, { url, backup: set.manifest.value });
  const watchOrdering = async () => {
    const ledger = await loadHooks(options.ledgers, 'restore', plan.protocol);
    return ledger?.ordering?.watchTest(set, logins, options);
  };
  const start = options.start && { ...options.start, findHealthProblem, watchOrdering };
  const runStartStep: RunStep = (name, work) => runStep(name, work, { kind: 'start' });
  return {
    verify: async () => {
      for (const part of parts) await part.kind?.prepare?.(part);
      // No part may pass unread.
      await restore(parts.filter((part) => isFile(set, part) || !hasDataStep));
    },
    apply: () => restore(parts.filter((part) => !isFile(set, part))),
    actions: start ? { [`start-${plan.node}`]: () => runNodeSteps(start, logins, runStartStep, options) } : {},
  };
}
