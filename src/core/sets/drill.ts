import * as z from 'zod';
import { formatSetId, Instant, NetworkName, NodeName, Sha256 } from '../names.ts';
import { tryParseJson } from '../parsing/json.ts';
import { Comparison } from './comparison.ts';
import { getStepLabel, getStepText } from './drill-step-labels.ts';
import { Fingerprint, type Manifest } from './manifest.ts';

/**
 * What a step does. `load`, `open` and `check` depend on the backup; the others also on trusted keys, on this machine
 * or on the node's software. `rebuild` depends on a replica.
 */
export const StepKind = z.enum(['verify', 'prepare', 'load', 'open', 'check', 'start', 'rebuild']);
export type StepKind = z.infer<typeof StepKind>;

/** The signed record of a test restore in isolation: `drills/<node>/<n>.json`. */
export const DrillRecord = z.strictObject({
  format: z.literal('ledgerhold/drill/1'),
  network: NetworkName,
  node: NodeName,
  /** The restored set; `manifest` is the digest of its manifest. */
  set: z.string(),
  manifest: Sha256,
  startedAt: Instant,
  endedAt: Instant,
  outcome: z.enum(['passed', 'failed', 'unknown']),
  /**
   * The steps in order. Those until the node is healthy add up to the measured recovery time. On AWS, vault files are
   * only read: those steps do not count toward that time, and an unopened file is `unknown` even in a passed drill.
   */
  steps: z.array(
    z.strictObject({
      name: z.string(),
      milliseconds: z.int().min(0),
      outcome: z.enum(['passed', 'failed', 'unknown']),
      text: z.string(),
      /** Absent in older records, like the next two. */
      kind: StepKind.optional(),
      /** The name of the error that ended it. */
      error: z.string().optional(),
      /** The id of the data that it loaded, if other backups may share a part of it. */
      data: z.string().optional(),
    }),
  ),
  /** The measured recovery time; 0 if the drill restored nothing. */
  rtoMilliseconds: z.int().min(0),
  signer: Fingerprint,
});
export type DrillRecord = z.infer<typeof DrillRecord>;

/**
 * A test restore that the second account made of its copies: `copy-drills/<node>/<n>.json`. It is not signed, because that
 * account has no signing key. The bucket's policy keeps the first account from writing it.
 */
export const CopyDrillRecord = DrillRecord.omit({ signer: true });
export type CopyDrillRecord = z.infer<typeof CopyDrillRecord>;

/**
 * The tests of backups that were not the newest: `<prefix><node>/<n>.json`. Earlier releases take the last record in
 * `drills/` for a test of the newest backup. Below `ledgers/`, they copy and accept records that they do not know.
 */
export const OLDER_TESTS_PREFIX = 'ledgers/all/older-tests/';

type Step = DrillRecord['steps'][number];

/** The step that decides how a drill has ended: the first that failed, else the first that is unknown, else the last one. */
export const findDecidingStep = (steps: readonly Step[]): Step | undefined =>
  steps.find(({ outcome }) => outcome === 'failed') ??
  steps.find(({ outcome }) => outcome === 'unknown') ??
  steps.at(-1);

/** The deciding step and what it says, such as `Import the blocks: unknown ancestor`. */
export function describeDecidingStep(steps: readonly Step[]): string {
  const step = findDecidingStep(steps);
  return step === undefined ? 'it has no steps' : `${getStepLabel(step.name)}: ${getStepText(step)}`;
}

/** Builds the record of a restore test of any kind, on AWS or on one machine. */
export function buildDrillRecord(
  { value, sha256 }: { readonly value: Pick<Manifest, 'network' | 'node' | 'seq'>; readonly sha256: Sha256 },
  run: Pick<DrillRecord, 'startedAt' | 'endedAt' | 'steps'>,
  /** The steps that add up to the recovery time. */
  timed: readonly Step[] = run.steps,
): CopyDrillRecord {
  const { network, node, seq } = value;
  return {
    format: 'ledgerhold/drill/1',
    network,
    node,
    set: formatSetId(node, seq),
    manifest: sha256,
    ...run,
    outcome: findDecidingStep(run.steps)?.outcome ?? 'unknown',
    rtoMilliseconds: timed.reduce((sum, { milliseconds }) => sum + milliseconds, 0),
  };
}

/** `ran` and `leftOut` divide the ids of the recovery's steps. `unchecked`: the conditions that a test has read without a result. */
export const Coverage = z.object({
  ran: z.array(z.string()),
  leftOut: z.array(z.string()),
  unchecked: z.array(z.string()).optional(),
});
export type Coverage = z.infer<typeof Coverage>;

const COVERAGE_STEP = 'follow the recovery';

/** It is stored as a step, because earlier releases refuse a record with a field that they do not know. */
export const toCoverageStep = (coverage: Coverage): Step => ({
  name: COVERAGE_STEP,
  kind: 'prepare',
  milliseconds: 0,
  outcome: 'passed',
  text: describeCoverage(coverage),
  data: JSON.stringify(coverage),
});

export const describeCoverage = ({ ran, leftOut }: Coverage): string =>
  `ran ${ran.join(', ')}; left out ${leftOut.join(', ') || 'nothing'}`;

/** Older records have no `coverage`, nor have those of the Lambdas, or of a backup that was too damaged for a plan. */
export function splitCoverage(all: readonly Step[]): { steps: Step[]; coverage?: Coverage } {
  const coverage = Coverage.safeParse(tryParseJson(all.find(({ name }) => name === COVERAGE_STEP)?.data ?? '')).data;
  return { steps: all.filter(({ name }) => name !== COVERAGE_STEP), ...(coverage && { coverage }) };
}

/** Stores what a test has compared next to its coverage, where earlier releases ignore it. */
export function addComparison(steps: readonly Step[], compared: Comparison): Step[] {
  const { coverage } = splitCoverage(steps);
  const data = JSON.stringify({ ...coverage, compared });
  return steps.map((step) => (step.name === COVERAGE_STEP ? { ...step, data } : step));
}

export const CHECK_POSITIONS_STEP = 'check positions and identity';

/** What a passed test of databases has compared. The Lambdas and earlier releases have compared only the positions. */
export function findComparison({ outcome, steps }: Pick<DrillRecord, 'outcome' | 'steps'>): Comparison | undefined {
  if (outcome !== 'passed') return undefined;

  const data = tryParseJson(steps.find(({ name }) => name === COVERAGE_STEP)?.data ?? '');
  const stored = z.object({ compared: Comparison }).safeParse(data).data?.compared;
  if (stored !== undefined) return stored;

  const hasLoaded = steps.some(({ kind }) => kind === 'load');
  return hasLoaded && steps.some(({ name }) => name === CHECK_POSITIONS_STEP) ? { positions: true } : undefined;
}

const OPEN = 'open ';

/** Name of the step that opens a component's files. */
export const getOpenFilesStepName = (component: string): string => `${OPEN}${component}`;

/** The components whose files a drill has not opened. */
export const listUnopenedComponents = ({ steps }: Pick<DrillRecord, 'steps'>): string[] =>
  steps.flatMap(({ name, outcome }) =>
    outcome === 'unknown' && name.startsWith(OPEN) ? [name.slice(OPEN.length)] : [],
  );
