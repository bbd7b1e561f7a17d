import { isDumpedInFargate } from '#config/aws/capture-sources.ts';
import { runsOnAws } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import { listUnusedStandbys } from '#core/replication/dump-standby.ts';
import { findIdentitiesAbsence } from '#core/sets/absent-identities.ts';
import { listUnusedDumpJobs } from '#core/sets/dump-jobs.ts';
import { listNotStarted } from '#core/sets/generations.ts';
import { describeRollback } from '#core/sets/rollback.ts';
import { listUnretainedSnapshots, RETAIN_REMEDY } from '#core/sets/volumes.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listUnreadDumps } from '#io/postgres/dumps/dump.ts';
import type { Reduced } from '#protocols/contracts/ledger.ts';
import { getProtocol, getSetLedger } from '#protocols/registry.ts';
import { adviseTimeBeforeFall } from '#vault/sets/last-seen.ts';
import { readOpenRollbacks } from '#vault/sets/rollbacks.ts';
import type { Context } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { describeNotStarted, prepareStartedNode } from '../../shared/ledgers/successors.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { CaptureEvent } from '../capture/captures.ts';
import type { Dumper } from '../capture/database-capture.ts';
import { findErrorIfNodeHalted } from '../halted-nodes.ts';
import { loadBackupHooks } from '../ledger.ts';
import { type BackupDeps, type BackupRequest, type BackupResult, runSetBackupLocally } from '../run-backup.ts';
import { assertLocalCaptureSupported } from '../snapshot-sources.ts';
import { createWarningReporter } from '../warn.ts';
import { listBackupWarnings } from '../warnings.ts';
import { runBackupOnAws } from './on-aws.ts';

/** Receives the progress of a run's captures. */
export interface CaptureObserver {
  onEvent(component: string, event: CaptureEvent): void;
  /** Called when the run has ended, whether or not it succeeded. */
  close(): Promise<void>;
}

/** Options that apply only to captures on this machine, not to those on AWS. */
export interface CaptureOptions {
  /** Produces the database dumps. Default: a dumper that runs `pg_dump`. */
  readonly dumper?: Dumper;
  readonly testRecipient?: BackupDeps['testRecipient'];
  /** Called once before the run, with the components in capture order. */
  readonly observeCaptures?: (components: readonly string[]) => Promise<CaptureObserver>;
}

/**
 * The result of a set's backup. With the last three statuses, the set is sealed and kept, but is not a good backup.
 * - `SEALED_UNPROVEN`: the capture order could not be verified.
 * - `SEALED_WITHOUT_IDENTITIES`: the validator did not return its identities. The next run may get them.
 * - `SEALED_INCOMPLETE`: components that could not be captured were omitted.
 */
export type SetBackupStatus =
  'SEALED' | 'ALREADY_SEALED' | 'SEALED_UNPROVEN' | 'SEALED_WITHOUT_IDENTITIES' | 'SEALED_INCOMPLETE';

export interface SetBackup extends BackupResult {
  readonly status: SetBackupStatus;
  readonly warnings: readonly string[];
  /** One sentence for each component that could not be captured. */
  readonly omitted: readonly string[];
  /** The ARN of the Step Functions execution, if the run was on AWS. */
  readonly execution?: string;
}

/** Makes a set of a node: on AWS if the node is deployed there, otherwise on this machine. */
export async function backUpSetNode(
  ctx: Context,
  node: SetNode,
  request: BackupRequest,
  options: CaptureOptions,
): Promise<SetBackup> {
  // A stack's roles may start its tasks, but may not read their logins. Only a local dump can take a test's key.
  const usesStackTasks =
    ctx.stack !== undefined && isDumpedInFargate(ctx.config, node) && options.testRecipient === undefined;
  if (!runsOnAws(ctx.config, node) && !usesStackTasks) return backUpSetNodeLocally(ctx, node, request, options);

  const result = await runBackupOnAws(ctx, node, request);
  const notStarted = describeNotStarted(node.name, listNotStarted(result.manifest.value));
  const risks = [...notStarted, ...(await listRisks(ctx, node, result))];
  for (const risk of risks) ctx.report({ type: 'warning', message: risk });
  const warnings = [...listMissingFacts(node, result), ...risks];
  return { ...result, status: getSetBackupStatus(result, []), warnings, omitted: [] };
}

/** Makes a set of a node on this machine. */
export async function backUpSetNodeLocally(
  ctx: Context,
  configured: SetNode,
  request: BackupRequest,
  options: CaptureOptions,
): Promise<SetBackup> {
  const warn = createWarningReporter(ctx);
  const { node, omitted } = await omitUncapturable(ctx, configured);
  const prepared = await prepareStartedNode(ctx, node);
  assertLocalCaptureSupported(prepared, options.dumper !== undefined);
  const notStarted = describeNotStarted(node.name, prepared.notStarted);
  const configWarnings = [...(await listBackupWarnings(ctx, prepared)), ...omitted, ...notStarted];
  for (const warning of configWarnings) warn(warning);
  const result = await runBackupWithCaptureObserver(ctx, prepared, request, options);
  const missingFacts = result.outcome === 'sealed' ? listMissingFacts(node, result) : [];
  for (const fact of missingFacts) warn(`the backup was stored without some facts of the network: ${fact}`);
  const risks = await listRisks(ctx, node, result);
  for (const risk of risks) warn(risk);
  const warnings = [...configWarnings, ...missingFacts, ...risks];
  return { ...result, status: getSetBackupStatus(result, omitted), warnings, omitted };
}

/** Asks the node which components can be captured. A node that a run has stopped is not asked: it cannot answer. */
async function omitUncapturable(ctx: Context, node: SetNode): Promise<Reduced<SetNode>> {
  const omit = getSetLedger(node.protocol).omitUncapturable;
  if (omit === undefined || (await findErrorIfNodeHalted(ctx, node.name)) !== undefined) return { node, omitted: [] };
  const ports = createNodePorts(ctx, () => ctx.clock.now(), ctx.signal);
  return omit(node, ports);
}

async function runBackupWithCaptureObserver(
  ctx: Context,
  prepared: PreparedNode,
  request: BackupRequest,
  { dumper, testRecipient, observeCaptures }: CaptureOptions,
): Promise<BackupResult> {
  const observer = await observeCaptures?.(prepared.plan.waves.flat());
  try {
    return await runSetBackupLocally(ctx, prepared, request, {
      clock: ctx.clock,
      env: ctx.childEnv,
      signal: ctx.signal,
      onCapture: (component, event) => observer?.onEvent(component, event),
      warn: createWarningReporter(ctx),
      testRecipient,
      ...(dumper && { dumper }),
    });
  } finally {
    await observer?.close();
  }
}

/** Returns the most serious status that applies. */
function getSetBackupStatus({ outcome, manifest }: BackupResult, omitted: readonly string[]): SetBackupStatus {
  if (manifest.value.verdict.status !== 'proven') return 'SEALED_UNPROVEN';
  if (findIdentitiesAbsence(manifest.value)?.absent === 'missing') return 'SEALED_WITHOUT_IDENTITIES';
  if (outcome === 'already-sealed') return 'ALREADY_SEALED';
  return omitted.length === 0 ? 'SEALED' : 'SEALED_INCOMPLETE';
}

const listMissingFacts = ({ protocol }: SetNode, { manifest }: BackupResult): readonly string[] =>
  getSetLedger(protocol).listMissingFacts?.(manifest.value.facts) ?? [];

const listRisks = async (ctx: Context, node: SetNode, result: BackupResult): Promise<string[]> => [
  ...(await listSetRisks(ctx, node, result)),
  ...(await listRollbackWarnings(result)),
];

/** Lists the risks of a new set. Empty if an earlier run sealed the set, because that run reported them. */
async function listSetRisks(
  ctx: Context,
  node: SetNode,
  { outcome, vault, manifest }: BackupResult,
): Promise<string[]> {
  if (outcome !== 'sealed') return [];

  const { facts } = manifest.value;
  const ledger = await loadBackupHooks(ctx.ledgers, node.protocol);
  return [
    ...(getSetLedger(node.protocol).listSetRisks?.(node, facts) ?? []),
    ...listUnreadDumps(facts),
    ...listUnusedDumpJobs(facts),
    ...listUnusedStandbys(facts),
    ...(ledger.listStopWarnings?.(facts) ?? []),
    ...listUnretainedSnapshots(facts).map((text) => `${text}. ${RETAIN_REMEDY}`),
    ...((await ledger.listRestartWarnings?.(node, vault, manifest.value)) ?? []),
  ];
}

/** Every backup repeats these warnings until a person accepts the rollback. */
async function listRollbackWarnings({ vault, manifest }: BackupResult): Promise<string[]> {
  const rollbacks = await readOpenRollbacks(vault, manifest.value.node);
  return mapConcurrent(rollbacks, async (rollback) => {
    const byLog = await adviseTimeBeforeFall({ vault, lookupProtocol: getProtocol }, rollback);
    const { message, remedy } = describeRollback(rollback, byLog);
    return `${message}. ${remedy}`;
  });
}
