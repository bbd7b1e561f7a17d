import { isSetNode } from '../../config/order.ts';
import type { Assessment } from '../../core/checks/findings.ts';
import { advise, DEPLOY, renderRemedy, type Setup, setting } from '../../core/checks/remedy.ts';
import {
  type CheckFinding,
  type CheckInfo,
  type CheckResult,
  createFirstOccurrenceFilter,
  getProblemKind,
  NEEDS,
  type Need,
  replaceRefusedAdvice,
  toAssessment,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '../../core/checks/results.ts';
import type { ErrorKind } from '../../core/errors.ts';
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

/** A check's result, with its remedies written for the reader. */
type RenderedResult = Omit<CheckResult, 'findings'> & {
  readonly findings: readonly (CheckFinding & { readonly remedy?: string })[];
};

export interface DoctorReport {
  readonly status: 'HEALTHY' | 'UNKNOWN' | 'UNHEALTHY';
  /** The distinct kinds of problem that were found. Warnings do not count. */
  readonly problemKinds: readonly ErrorKind[];
  readonly checks: readonly RenderedResult[];
  /** Absent before a deployment. */
  readonly assessment?: Assessment;
  /** The text of the finding for each node that a killed run had left stopped, and that was started again. */
  readonly restarted: readonly string[];
}

/** `doctor` is run to find out why something hangs, so it waits for the errors of the nodes' own time limits. */
const CHECK_TIMEOUT_SECONDS = 300;

/** Only a check that takes this long is announced. */
const SLOW_CHECK_MS = 5000;

const CONFIG_CHECK: CheckInfo = { id: 'config', title: 'config', needs: 'config' };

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
      { ...haltedCheck, needs: 'config' },
      restarts.map(({ text, remedy }) => (remedy === undefined ? toOkFinding(text) : toFailFinding(text, remedy))),
    ),
    ...replaceRefusedAdvice(run.results),
  ];
  const restarted = restarts.flatMap(({ text, remedy }) => (remedy === undefined ? [text] : []));
  return { ...toReport(results, detectSetup(ctx)), assessment: toAssessment(run), restarted };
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
  const deployContext: DeployContext = { config: ctx.config, node: request.node, setNodes };
  const results = [toResult(ctx, CONFIG_CHECK, [toValidConfigFinding(ctx)])];
  for (const { id, title, run } of DEPLOY_CHECKS) {
    ctx.signal.throwIfAborted();
    ctx.report({ type: 'detail', message: `checking ${title}` });
    results.push(
      toResult(ctx, { id, title, needs: 'aws' }, await catchAccessDeniedAsWarning(() => run(deployContext))),
    );
  }
  return toReport(results, detectSetup(ctx));
}

const toValidConfigFinding = (ctx: Context): CheckFinding => toOkFinding(`${describeConfig(ctx)} is valid`);

const toDisabledFinding = (node: string): CheckFinding =>
  toWarnFinding(
    `${node} is not enabled, and was not checked`,
    advise`\`ledgerhold doctor --node ${node}\` checks it. To run its schedule, set ${setting('enabled', 'true')}.${DEPLOY}`,
  );

const toResult = ({ config, clock }: Context, check: CheckInfo, findings: readonly CheckFinding[]): CheckResult => ({
  check,
  subject: config.network,
  checkedAt: clock.now(),
  findings,
});

function toReport(results: readonly CheckResult[], setup: Setup): DoctorReport {
  // An unreachable vault fails every check in the same words.
  const isFirst = createFirstOccurrenceFilter(({ text }: CheckFinding) => text);
  // The warning about an identity on this machine already says to test the copy that is kept.
  const hasIdentityHere = results.some(({ findings }) => findings.some(({ code }) => code === IDENTITY_HERE));
  const isCovered = ({ isKeyUntested }: CheckFinding) => hasIdentityHere && isKeyUntested === true;
  const isPlainOk = ({ level, remedy }: CheckFinding) => level === 'ok' && remedy === undefined;
  const checks = results.map((result) => ({
    ...result,
    findings: result.findings
      .filter((finding) => isPlainOk(finding) || (isFirst(finding) && !isCovered(finding)))
      .map(({ remedy, ...rest }) => ({
        ...rest,
        ...(remedy !== undefined && { remedy: renderRemedy(remedy, setup).remedy }),
      })),
  }));
  const kinds = checks.flatMap(({ findings }) => findings.flatMap((finding) => getProblemKind(finding) ?? []));
  const problemKinds = [...new Set(kinds)];
  return { status: toHealthStatus(problemKinds), problemKinds, checks, restarted: [] };
}

/** Picks the worst status. As with exit codes, "unknown" outranks a failed external service, but no other error. */
function toHealthStatus(errorKinds: readonly ErrorKind[]): DoctorReport['status'] {
  if (errorKinds.length === 0) return 'HEALTHY';
  const isUnknown =
    errorKinds.includes('unknown') && errorKinds.every((kind) => kind === 'unknown' || kind === 'external');
  return isUnknown ? 'UNKNOWN' : 'UNHEALTHY';
}
