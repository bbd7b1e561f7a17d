import type { CliContext, CommandResult } from '../../cli/command.ts';
import type { ExitCode } from '../../cli/exit-codes.ts';
import { type Afterwards, appliedText, previewText, undoneText } from '../../cli/render/restore/apply.ts';
import { leftByPlanText } from '../../cli/render/restore/left-databases.ts';
import { oldClientsText } from '../../cli/render/restore/old-clients.ts';
import { restoreProgress } from '../../cli/render/restore/progress.ts';
import { copiesText, restoredCopiesText } from '../../cli/render/restore/rds.ts';
import { createProtocolLookup } from '../../config/restore-policy.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import { listPlannedChoices } from '../../core/restore/fitting-sets.ts';
import { isMissingRequiredObject } from '../../core/restore/left-out.ts';
import { findComponentRestorePoint, getDatabaseNames, type RestorePlan } from '../../core/restore/plan.ts';
import { formatStatement, type Statement } from '../../core/restore/takeover.ts';
import { quoteShellPath } from '../../core/shell-quote.ts';
import type { PostgresSource } from '../../io/postgres/connection.ts';
import { holding } from '../backup/holding.ts';
import { askedOr } from '../backup/in-progress.ts';
import { getNode, type LoadedConfig, loadConfig } from '../shared/config.ts';
import { type PreparedNode, prepareNode } from '../shared/nodes.ts';
import { ownCommand } from '../shared/own-command.ts';
import { decryptionMeant, publicKeysMeant } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openPlanVault } from '../shared/vaults.ts';
import { type Applied, type ApplyOptions, applyPlan } from './apply/apply.ts';
import { ApprovalMissing, refuseUnapproved } from './apply/fence/approval.ts';
import { leftByPlan } from './apply/left-by-plan.ts';
import { type Preview, previewPlan } from './apply/preview.ts';
import { previewSnapshots, rdsTargets, restoreSnapshots } from './apply/snapshots.ts';
import { type Undone, undoPlan } from './apply/undo.ts';
import { onVolumes } from './apply/volumes.ts';
import { type ChainApplyFlags, restoreChainApply } from './chain-apply.ts';
import { applyToNode } from './node-apply.ts';
import { beginNetworkRestore, endUndoneRestore } from './plan/guard/markers.ts';
import { recordRestoreMoves } from './plan/guard/moves.ts';
import { removeCommand } from './plan/left-databases.ts';
import { haveWriters, oldClients, refuseWriters, unknownClients } from './plan/old-clients.ts';
import { forksAfterUndo, misfitsOf, NetworkWouldFork } from './plan/other-nodes.ts';
import { copiesFor, snapshotPorts } from './plan/rds.ts';
import { keepRestore } from './plan/record.ts';
import { restoreSources } from './plan/sources.ts';
import { type FencedFlags, statementOf, userHere } from './plan/statement.ts';
import { readPlan } from './plan-file.ts';
import { undoSnapshots } from './rds-undo.ts';
import { applyVolumes } from './volume-apply.ts';

export interface ApplyFlags extends ChainApplyFlags, FencedFlags {
  readonly dryRun?: boolean;
  readonly undo?: boolean;
  readonly identity?: string;
}

export async function restoreApply(
  shell: CliContext,
  flags: ApplyFlags,
  [file = '']: readonly string[],
): Promise<CommandResult> {
  const plan = await readPlan(shell.cwd, file);
  if (plan.format === 'ledgerhold/chain-restore-plan/1') return restoreChainApply(shell, flags, plan);
  if (plan.components.every(({ target }) => target.kind === 'file')) {
    throw new UsageError(
      'the plan restores no database, because it was made without the config',
      'Make a plan with the config, or get the files.',
    );
  }
  const world = await worldOf(shell, plan, flags, file);
  if (flags.undo !== true) await askApproval(shell, plan, flags, world);
  if (plan.components.some(({ target }) => target.kind === 'node')) return applyToNode(shell, plan, flags, world);
  if (onVolumes(plan).length > 0) {
    // A person has set the volumes back already.
    if (flags.dryRun !== true && flags.undo !== true && world.statement !== undefined) await world.options.onBegin?.();
    const end = await applyVolumes(shell, plan, flags, world);
    if ('exit' in end) return end;
    const options = { ...world.options, ...end };
    return applyDatabases(shell, plan, flags, { ...world, options });
  }
  if (rdsTargets(plan).length > 0) return applySnapshots(shell, plan, flags, world);
  return applyDatabases(shell, plan, flags, world);
}

/** The dry run only says what is missing. */
async function askApproval(
  { warn }: CliContext,
  plan: RestorePlan,
  { dryRun }: ApplyFlags,
  { loaded, options }: World,
): Promise<void> {
  try {
    await refuseUnapproved(plan, loaded.config.restore?.people ?? 1, userHere(), options);
  } catch (error) {
    if (dryRun !== true || !(error instanceof ApprovalMissing)) throw error;
    warn(`${error.message}. ${error.remedy}`);
  }
}

async function applyDatabases(
  shell: CliContext,
  plan: RestorePlan,
  flags: ApplyFlags,
  { loaded, prepared, options, file }: World,
): Promise<CommandResult> {
  const guarded = { shell, loaded, vault: options.vault };
  if (flags.dryRun === true) {
    const previews = await previewPlan(plan, options);
    // If everything is in place the node may run already.
    if (previews.some(({ state }) => state.next !== 'nothing')) await options.refuseMisfits?.();
    const nouns = { plan, databases: previews };
    const exit = previewExit(previews, options);
    return { exit, code: 'PREVIEWED', data: nouns, text: previewText(plan, previews) };
  }
  if (flags.undo === true) {
    const undone = await undoPlan(plan, options);
    if (undone.some(({ outcome }) => outcome !== 'untouched')) {
      const databases = undone.map(({ component, keptAs }) => {
        return { component, database: getDatabaseNames(plan).get(component) ?? component, keptAs };
      });
      await keepRestore(shell, loaded, options.vault, plan, { act: 'undone', databases, by: options.fencedBy });
    }
    await endUndoneRestore(guarded, plan, file);
    const end = undone.some(isUndone)
      ? ({ exit: 0, code: 'UNDONE' } as const)
      : ({ exit: 3, code: 'NOT_UNDONE' } as const);
    const forks = end.exit === 0 ? await forksAfterUndo(shell, loaded, plan) : [];
    return { ...end, data: { set: plan.set, databases: undone, forks }, text: undoneText(plan, undone, forks) };
  }
  const progress = await restoreProgress(shell, plan);
  try {
    const applied = await holding(shell, options.vault, plan, 'restore', () =>
      applyPlan(plan, { ...options, ...warningsOf(shell), onStep: progress.tell }),
    );
    await keepRestore(shell, loaded, options.vault, plan, {
      act: 'restored',
      by: options.fencedBy,
      databases: applied.map(({ component, database, keptAs }) => ({ component, database, keptAs })),
    });
    await recordRestoreMoves(guarded, plan, prepared);
    const { loses, after, deployment } = plan;
    const next = afterwards(shell, flags, file, applied);
    const nouns = { set: plan.set, databases: applied, start: deployment.start, loses, after, ...next };
    return { ...endOf(applied), data: nouns, text: appliedText(plan, applied, next) };
  } catch (error) {
    await progress.close();
    for (const line of await leftText(shell, plan, flags, { options, file })) shell.warn(line);
    throw error;
  } finally {
    await progress.close();
  }
}

const warningsOf = ({ warn }: CliContext): Pick<ApplyOptions, 'onDoubt' | 'onWriter'> => ({
  onDoubt: (component, { what, why }) => warn(`the restore of ${component} could fail: ${what}: ${why}`),
  onWriter: (database, client) => warn(`the node is not stopped: ${database} is in use by ${client}`),
});

/** Without any old database, nothing shows whether the plan was ever applied. */
const isUndone = ({ outcome, takenBackAt }: Undone): boolean => outcome !== 'untouched' || takenBackAt !== undefined;

/**
 * A restore that could fail is neither proved nor refuted. Who says that the node is stopped learns that it is not; without
 * that word, the node may run.
 */
function previewExit(previews: readonly Preview[], { fencedBy }: ApplyOptions, writersLeft = false): ExitCode {
  const inUse = writersLeft || previews.some(({ visitors }) => visitors.length > 0);
  if (fencedBy !== undefined && inUse) return 5;
  return previews.some(({ doubts }) => doubts.length > 0) ? 3 : 0;
}

/** A restore is not done while a person must still create something that the node needs. */
const endOf = (databases: readonly Applied[]): Pick<CommandResult, 'exit' | 'code'> =>
  databases.some(({ leftOut }) => isMissingRequiredObject(leftOut))
    ? { exit: 1, code: 'RESTORED_INCOMPLETE' }
    : { exit: 0, code: 'RESTORED' };

/** The commands that undo a restore, and that remove the old databases. */
function afterwards(shell: CliContext, flags: ApplyFlags, file: string, applied: readonly Applied[]): Afterwards {
  const kept = applied.flatMap(({ keptAs }) => keptAs ?? []);
  const undo = undoCommand(shell, flags, file);
  return kept.length === 0 ? { undo } : { undo, remove: removeCommand(shell, kept) };
}

const undoCommand = (shell: CliContext, { publicKey }: ApplyFlags, file: string): string =>
  ownCommand(
    shell,
    ['restore', 'apply', quoteShellPath(file), '--fenced', '--undo'],
    publicKey === undefined ? {} : { publicKey },
  );

/** What a failed restore has left. Empty if the server does not answer. */
async function leftText(
  shell: CliContext,
  plan: RestorePlan,
  flags: ApplyFlags,
  { options, file }: Pick<World, 'options' | 'file'>,
): Promise<string[]> {
  const { answer: left } = await askedOr(() => leftByPlan(plan, options), []);
  return left.length === 0 ? [] : leftByPlanText(left, undoCommand(shell, flags, file));
}

/** Restores snapshots first, because that does not touch the databases in use. Then restores the dumps. */
async function applySnapshots(
  shell: CliContext,
  plan: RestorePlan,
  flags: ApplyFlags,
  { loaded, prepared, options, file }: World,
): Promise<CommandResult> {
  const { onStep: _, ...proof } = options;
  const ports = { ...proof, copies: await copiesFor(plan), ...snapshotPorts(shell, loaded, prepared) };
  if (flags.undo === true && flags.dryRun !== true) {
    return undoSnapshots(shell, plan, { file, loaded, options, copies: ports.copies });
  }
  const dumped = plan.components.some(({ target }) => target.kind === 'database');
  if (flags.dryRun === true) {
    const copies = await previewSnapshots(plan, ports);
    const old = await oldClients(loaded, prepared, rdsTargets(plan));
    const databases = dumped ? await previewPlan(plan, options) : [];
    const text = [...copiesText(plan, copies), ...oldClientsText(old), ...(dumped ? previewText(plan, databases) : [])];
    const exit = previewExit(databases, options, haveWriters(old));
    return { exit, code: 'PREVIEWED', data: { plan, copies, old, databases }, text };
  }
  const refuseOldWriters = async () => {
    const old = await oldClients(loaded, prepared, rdsTargets(plan));
    refuseWriters(old);
    return old;
  };
  // Without this word the restore is refused anyway.
  if (options.fencedBy !== undefined) for (const line of unknownClients(await refuseOldWriters())) shell.warn(line);
  const told = new Map<string, string>();
  const onStep = (component: string, text: string) => {
    if (told.get(component) !== text) shell.note(`${component}: ${text}`);
    told.set(component, text);
  };
  const { copies, unasked, dropped, databases } = await holding(shell, options.vault, plan, 'restore', async () => {
    const { readings, ...restored } = await restoreSnapshots(plan, { ...ports, onStep });
    // It can have taken hours.
    await refuseOldWriters();
    const databases = dumped ? await applyPlan(plan, { ...options, ...warningsOf(shell), readings }) : [];
    return { ...restored, databases };
  });
  await keepRestore(shell, loaded, options.vault, plan, {
    act: 'restored',
    by: options.fencedBy,
    databases: [
      ...copies.map(({ component, identifier, old }) => {
        const to = findComponentRestorePoint(plan, component);
        return { component, database: identifier, keptAs: old, ...(to !== undefined && { to }) };
      }),
      ...databases.map(({ component, database, keptAs }) => ({ component, database, keptAs })),
    ],
  });
  const isRecorded = await recordRestoreMoves({ shell, loaded, vault: options.vault }, plan, prepared);
  const isDeployed = loaded.config.aws !== undefined;
  const { set, loses, after, deployment } = plan;
  const { undo: _undo, ...next } = afterwards(shell, flags, file, databases);
  const undo = undoCommand(shell, flags, file);
  const { start } = deployment;
  const nouns = { set, copies, positionsUnknown: unasked, dropped, databases, start, loses, after, undo };
  const text = [
    ...restoredCopiesText(plan, { copies, unasked, dropped }, { undo, isDeployed, isRecorded }),
    ...(dumped ? appliedText(plan, databases, next) : []),
  ];
  const end = endOf(databases);
  // Databases without a reading are not checked: never exit 0.
  return unasked.length === 0 || end.exit !== 0
    ? { ...end, data: nouns, text }
    : { exit: 3, code: 'RESTORED_UNCHECKED', data: nouns, text };
}

interface World {
  /** The plan's file, as given. */
  readonly file: string;
  readonly loaded: LoadedConfig;
  readonly prepared: PreparedNode;
  readonly options: ApplyOptions;
  /** That the old node is stopped and stays so. */
  readonly statement: Statement | undefined;
}

async function worldOf(shell: CliContext, plan: RestorePlan, flags: ApplyFlags, file: string): Promise<World> {
  const loaded = await loadConfig(shell);
  if (loaded.config.network !== plan.network) {
    const remedy = 'Name the config of that network with --config.';
    throw new UsageError(`the plan is for network ${plan.network}, the config for ${loaded.config.network}`, remedy);
  }
  // The stopped node cannot say which databases it opens, but the plan can.
  const prepared = await prepareNode(loaded, getNode(loaded.config, plan.node), getDatabaseNames(plan));
  const sources = await restoreSources(loaded, prepared);
  const decrypt = await decryptionMeant(shell, flags.identity);
  const options = {
    vault: await openPlanVault(shell, loaded, plan),
    publicKeys: await publicKeysMeant(shell, flags),
    protocolNamed: createProtocolLookup(prepared.node),
    source: (component: string) => databaseOf(component, sources),
    environment: omitSecretVariables(shell.env, loaded.config),
    clock: shell.clock,
    signal: shell.signal,
    ...(decrypt === undefined ? {} : { decrypt }),
  };
  const statement = statementOf(flags);
  const fencedBy = statement && formatStatement(statement);
  const refuseMisfits = async () => {
    // `restore check` compares the nodes of a plan for the network, when all of them are restored.
    const misfits = plan.partOf === undefined ? await misfitsOf(shell, loaded, listPlannedChoices(plan), options) : [];
    const proved = misfits.flatMap(({ text, isProved }) => (isProved ? [text] : []));
    if (proved.length > 0) throw new NetworkWouldFork(plan.node, plan.set, proved);
  };
  const onBegin = () => beginNetworkRestore({ shell, loaded, vault: options.vault }, plan, file);
  const known = { ...options, refuseMisfits, onBegin, ...(fencedBy !== undefined && { fencedBy }) };
  return { file, loaded, prepared, options: known, statement };
}

function databaseOf(component: string, databases: ReadonlyMap<string, PostgresSource>): PostgresSource {
  const source = databases.get(component);
  if (source !== undefined) return source;
  throw new UsageError(`the plan restores ${component}, which is not in the config`, 'Make a new plan.');
}
