import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { isSetNode } from '#config/order.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import {
  type CheckProblem,
  isUnchecked,
  listCheckProblems,
  relateFindings,
  toAssessment,
  toHealthFinding,
} from '#core/checks/assessment.ts';
import { type Assessment, type Severity } from '#core/checks/findings.ts';
import { type Symptom } from '#core/checks/problems.ts';
import { advise, DEPLOY, renderRemedy, type Setup, setting } from '#core/checks/remedy.ts';
import {
  type CheckFinding,
  type CheckInfo,
  type CheckResult,
  createFirstOccurrenceFilter,
  getProblemKind,
  NEEDS,
  type Need,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import type { ErrorKind } from '#core/errors.ts';
import { KEY_UNTESTED } from '#vault/checks/evidence.ts';
import { resumeHaltedNodes } from '../backup/halted-nodes.ts';
import { createCheckRunner } from '../checks/assess.ts';
import { IDENTITY_HERE } from '../checks/machine/machine.ts';
import { haltedCheck } from '../checks/nodes/halted.ts';
import { detectSetup } from '../shared/advice/setup.ts';
import { describeConfig, requireNamedOrOnlyNode, selectNamedOrEnabledNodes } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { openDecryption } from '../shared/decryption.ts';
import type { DeployContext } from './deploy/check.ts';
import { catchAccessDeniedAsWarning } from './deploy/check.ts';
import { DEPLOY_CHECKS } from './deploy/registry.ts';

export interface DoctorRequest {
  /** The name of the only node to check. Default: all enabled nodes. */
  readonly node?: string;
  /** An age identity file, or `kms`, with which decryption is tested. */
  readonly identity?: string;
}

/** A finding of any level, with its remedy written for the reader. */
export interface DoctorFinding extends Omit<Symptom, 'state' | 'problem'> {
  readonly check: CheckInfo;
  /** Decides the exit code. Unlike in `status`, an alarm does not make a warning a failure. */
  readonly severity: Severity;
  /** Absent if the severity is `ok`. */
  readonly problem?: string;
  readonly code?: string;
}

export interface DoctorReport {
  readonly status: 'HEALTHY' | 'UNKNOWN' | 'UNHEALTHY';
  /** The distinct kinds of problem that were found. Warnings do not count. */
  readonly problemKinds: readonly ErrorKind[];
  readonly findings: readonly DoctorFinding[];
  /** Absent before a deployment. */
  readonly assessment?: Assessment;
}

/** `doctor` is run to find out why something hangs, so it waits for the errors of the nodes' own time limits. */
const CHECK_TIMEOUT_SECONDS = 300;

/** Only a check that takes this long is announced. */
const SLOW_CHECK_MS = 5000;

const CONFIG_CHECK: CheckInfo = { id: 'config', title: 'config', needs: 'config' };

/** Reports the nodes that a killed run had left stopped, and that `doctor` has tried to start again. */
export const RESTART_CHECK: CheckInfo = { id: haltedCheck.id, title: haltedCheck.title, needs: 'config' };

/**
 * Runs every check, also the probes. A problem becomes a finding, not a rejection. The context's public keys, if given
 * explicitly, are the user's copies, and are compared with the signing key.
 */
export async function runDoctor(ctx: Context, request: DoctorRequest = {}): Promise<DoctorReport> {
  const named = request.node === undefined ? undefined : [requireNamedOrOnlyNode(ctx.config, request.node).name];
  const keys = {
    decrypt: await openDecryption(ctx, request.identity),
    publicKeys: ctx.access.publicKey === undefined ? undefined : await ctx.readTrustedKeys(),
  };
  // The only change that `doctor` makes: such a node cannot wait.
  const restarts = await resumeHaltedNodes(ctx, ctx.clock);
  let announcement: NodeJS.Timeout | undefined;
  const runChecks = createCheckRunner(ctx, {
    reach: Object.keys(NEEDS) as Need[],
    nodes: named,
    includesDisabled: named !== undefined,
    timeoutSeconds: CHECK_TIMEOUT_SECONDS,
    keys,
    onCheck: ({ title }) => {
      clearTimeout(announcement);
      announcement = setTimeout(() => ctx.report({ type: 'progress', message: `checking ${title}` }), SLOW_CHECK_MS);
    },
  });
  const run = await runChecks().finally(() => clearTimeout(announcement));
  const disabled = run.recovery.filter(
    ({ node, maxLossSeconds }) =>
      !named && maxLossSeconds === undefined && ctx.config.nodes.some(({ name }) => name === node),
  );
  const results = [
    toResult(ctx, CONFIG_CHECK, [toValidConfigFinding(ctx), ...disabled.map(({ node }) => toDisabledFinding(node))]),
    toResult(
      ctx,
      RESTART_CHECK,
      restarts.map(({ text, remedy }) =>
        remedy === undefined ? toOkFinding(text) : toFailFinding('NODE_HALTED', text, remedy),
      ),
    ),
    ...relateFindings(run.results),
  ];

  return { ...toReport(ctx, results), assessment: toAssessment(run) };
}

/**
 * Checks what would make the first `cdk deploy` fail. Queries only the AWS account, so no vault, key or node need exist yet.
 * The context's config may be parsed with `parseConfigForCdkDeploy`.
 */
export async function runPreDeployChecks(
  ctx: Context,
  request: Pick<DoctorRequest, 'node'> = {},
): Promise<DoctorReport> {
  const setNodes = selectNamedOrEnabledNodes(ctx.config, request.node).filter(isSetNode);
  const deployContext: DeployContext = {
    config: ctx.config,
    document: ctx.stack === undefined ? parseWithSourceMap(ctx.configFile, ctx.configText).root : undefined,
    clock: ctx.clock,
    node: request.node,
    setNodes,
    isProbing: true,
  };
  const results = [toResult(ctx, CONFIG_CHECK, [toValidConfigFinding(ctx)])];
  for (const { id, title, run } of DEPLOY_CHECKS) {
    ctx.signal.throwIfAborted();
    ctx.report({ type: 'detail', message: `checking ${title}` });
    results.push(
      toResult(ctx, { id, title, needs: 'aws' }, await catchAccessDeniedAsWarning(() => run(deployContext))),
    );
  }
  return toReport(ctx, results);
}

const toValidConfigFinding = (ctx: Context): CheckFinding => toOkFinding(`${describeConfig(ctx)} is valid`);

const toDisabledFinding = (node: string): CheckFinding => ({
  ...toWarnFinding(
    'NODE_DISABLED',
    `${node} is not enabled, and was not checked`,
    advise`\`ledgerhold doctor --node ${node}\` checks it. To run its schedule, set ${setting('enabled', 'true')}.${DEPLOY}`,
  ),
  nodes: [node],
});

const toResult = ({ config, clock }: Context, check: CheckInfo, findings: readonly CheckFinding[]): CheckResult => ({
  check,
  subject: config.network,
  checkedAt: clock.now(),
  findings,
});

function toReport(ctx: Context, all: readonly CheckResult[]): DoctorReport {
  const results = omitRepeatedFindings(all);
  const setup = detectSetup(ctx);
  const nodeNames = [...ctx.config.nodes, ...listChainCompanionNodes(ctx.config)].map(({ name }) => name);
  const problems = new Map<CheckFinding, CheckProblem>(
    listCheckProblems(results, nodeNames).map((each) => [each.found, each]),
  );

  const findings = results.flatMap((result) =>
    result.findings.map((found) => {
      const problem = problems.get(found);
      return problem === undefined ? toPassedFinding(result, found, setup) : toProblemFinding(problem, setup);
    }),
  );

  const kinds = results.flatMap((result) => result.findings.flatMap((finding) => getProblemKind(finding) ?? []));
  const problemKinds = [...new Set(kinds)];
  return { status: toHealthStatus(problemKinds), problemKinds, findings };
}

function omitRepeatedFindings(results: readonly CheckResult[]): CheckResult[] {
  // An unreachable vault fails every check in the same way.
  const isFirst = createFirstOccurrenceFilter(({ problem, text }: CheckFinding) => `${problem} ${text}`);
  // The warning about an identity on this machine already says to test the copy that is kept.
  const hasIdentityHere = results.some(({ findings }) => findings.some(({ problem }) => problem === IDENTITY_HERE));

  const isKept = (finding: CheckFinding): boolean => {
    if (finding.level === 'ok' && finding.remedy === undefined) return true;
    return isFirst(finding) && !(hasIdentityHere && finding.problem === KEY_UNTESTED);
  };
  return results.map((result) => ({ ...result, findings: result.findings.filter(isKept) }));
}

const toPassedFinding = (
  { check, subject }: CheckResult,
  { text, remedy }: CheckFinding,
  setup: Setup,
): DoctorFinding => ({
  check,
  subject,
  severity: 'ok',
  nodes: [],
  message: text,
  ...(remedy !== undefined && renderRemedy(remedy, setup)),
});

function toProblemFinding(problem: CheckProblem, setup: Setup): DoctorFinding {
  const { result, found } = problem;
  const { check } = result;
  const { level, alarm, runbook, waits, ...finding } = toHealthFinding(problem, setup);
  const common = { ...finding, check, severity: found.level };

  if (!isUnchecked(check, found)) return { ...common, level, alarm, runbook, waits };
  // A check that has failed explains the cause. One that only lacked an answer is listed under it.
  return found.level === 'fail' ? common : { ...common, preventedCheck: check.title };
}

/** Picks the worst status. As with exit codes, "unknown" outranks a failed external service, but no other error. */
function toHealthStatus(errorKinds: readonly ErrorKind[]): DoctorReport['status'] {
  if (errorKinds.length === 0) return 'HEALTHY';
  const isUnknown =
    errorKinds.includes('unknown') && errorKinds.every((kind) => kind === 'unknown' || kind === 'external');
  return isUnknown ? 'UNKNOWN' : 'UNHEALTHY';
}
