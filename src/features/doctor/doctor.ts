import { isChainNode, isSetNode } from '../../config/order.ts';
import type { ErrorKind } from '../../core/errors.ts';
import {
  type Check,
  type CheckContext,
  type CheckFinding,
  catchErrorAsFinding,
  getProblemKind,
  toOkFinding,
  toWarnFinding,
} from '../checks/check.ts';
import { CHECKS } from '../checks/registry.ts';
import { selectNamedOrEnabledNodes } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { openDecryption } from '../shared/decryption.ts';
import { type PreparedNode, prepareNodeDatabasesAndOrder } from '../shared/nodes.ts';
import { catchAccessDeniedAsWarning, type DeployContext } from './deploy/check.ts';
import { DEPLOY_CHECKS } from './deploy/registry.ts';

export interface DoctorRequest {
  /** The name of the only node to check. Default: all enabled nodes. */
  readonly node?: string;
  /** An age identity file, or `kms`, with which decryption is tested. */
  readonly identity?: string;
}

export interface CheckResult extends Pick<Check, 'id' | 'title'> {
  readonly findings: readonly CheckFinding[];
}

export interface DoctorReport {
  readonly status: 'HEALTHY' | 'UNKNOWN' | 'UNHEALTHY';
  /** The distinct kinds of problem that were found. Warnings do not count. */
  readonly problemKinds: readonly ErrorKind[];
  readonly checks: readonly CheckResult[];
}

/**
 * Checks everything that backups and restores depend on. A problem becomes a finding, not a rejection. The context's public
 * keys, if given explicitly, are the user's copies, and are compared with the signing key.
 */
export async function runDoctor(ctx: Context, request: DoctorRequest = {}): Promise<DoctorReport> {
  const { nodes, findings } = await prepareNodes(ctx, request.node);
  const checkContext: CheckContext = {
    ...ctx,
    decrypt: await openDecryption(ctx, request.identity),
    publicKeys: ctx.access.publicKey === undefined ? undefined : await ctx.readTrustedKeys(),
    vault: await ctx.openVault(),
    nodes,
    chains: selectNamedOrEnabledNodes(ctx.config, request.node).filter(isChainNode),
  };
  return runChecks(ctx, findings, CHECKS, ({ run }) => catchErrorAsFinding(() => run(checkContext)));
}

/**
 * Checks what would make the first `cdk deploy` fail. Queries only the AWS account, so no vault, key or node need exist yet.
 * The context's config may be parsed with `parseConfigForCdkDeploy`.
 */
export async function runPreDeployChecks(
  ctx: Context,
  request: Pick<DoctorRequest, 'node'> = {},
): Promise<DoctorReport> {
  const nodes = selectNamedOrEnabledNodes(ctx.config, request.node).filter(isSetNode);
  const deployContext: DeployContext = { config: ctx.config, nodes: nodes.map((node) => ({ node })) };
  return runChecks(ctx, [], DEPLOY_CHECKS, ({ run }) => catchAccessDeniedAsWarning(() => run(deployContext)));
}

async function runChecks<T extends Pick<Check, 'id' | 'title'>>(
  ctx: Context,
  configFindings: readonly CheckFinding[],
  checks: readonly T[],
  runCheck: (check: T) => Promise<readonly CheckFinding[]>,
): Promise<DoctorReport> {
  const results: CheckResult[] = [
    { id: 'config', title: 'config', findings: [toOkFinding(`${ctx.configFile} is valid`), ...configFindings] },
  ];
  for (const check of checks) {
    ctx.signal.throwIfAborted();
    ctx.report({ type: 'progress', message: `checking ${check.title}` });
    results.push({ id: check.id, title: check.title, findings: await runCheck(check) });
  }
  const kinds = results.flatMap(({ findings }) => findings.flatMap((finding) => getProblemKind(finding) ?? []));
  const problemKinds = [...new Set(kinds)];
  return { status: toHealthStatus(problemKinds), problemKinds, checks: results };
}

/** Picks the worst status. As with exit codes, "unknown" outranks a failed external service, but no other error. */
function toHealthStatus(errorKinds: readonly ErrorKind[]): DoctorReport['status'] {
  if (errorKinds.length === 0) return 'HEALTHY';
  const isUnknown =
    errorKinds.includes('unknown') && errorKinds.every((kind) => kind === 'unknown' || kind === 'external');
  return isUnknown ? 'UNKNOWN' : 'UNHEALTHY';
}

/** Resolves the addresses and the capture order of the selected nodes. A node that fails is left out, with a finding. */
async function prepareNodes(
  ctx: Context,
  onlyNodeName: string | undefined,
): Promise<{ nodes: PreparedNode[]; findings: CheckFinding[] }> {
  const disabled = onlyNodeName === undefined ? ctx.config.nodes.filter(({ enabled }) => !enabled) : [];
  const findings = disabled.map((node) =>
    toWarnFinding(
      `${node.name} is not enabled, and was not checked`,
      `\`ledgerhold doctor --node ${node.name}\` checks it. To run its schedule, set enabled: true.`,
    ),
  );
  const nodes: PreparedNode[] = [];
  for (const node of selectNamedOrEnabledNodes(ctx.config, onlyNodeName).filter((each) => !isChainNode(each))) {
    const nodeFindings = await catchErrorAsFinding(async () => {
      const prepared = await prepareNodeDatabasesAndOrder(ctx, node);
      nodes.push(prepared);
      return [toOkFinding(`${node.name}: ${prepared.plan.waves.map((wave) => wave.join(' + ')).join(' → ')}`)];
    });
    findings.push(...nodeFindings);
  }
  return { nodes, findings };
}
