import { LedgerholdError, tryRead } from '#core/errors.ts';
import { ENDPOINT_LINE, RENAMING, RESTORED_AT } from '#core/restore/notes/databases.ts';
import { listRdsTargets, RESTORED_FROM_TAG, STACK_TAG } from '#core/restore/rds.ts';
import { RenameBlocked } from '#core/restore/rds-names.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { describeTarget } from '#core/restore/targets.ts';
import { formatRdsAddress } from '#core/snapshots/snapshots.ts';
import { loadConfig } from '#features/shared/config.ts';
import { type Context, findConfiguredContext, getCurrentName } from '#features/shared/context.ts';
import { isRunningInRds, toRdsComponent } from '#features/shared/databases/rds-database.ts';
import { DatabaseUnseen } from '#features/shared/logins/database-access.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { DatabaseClient } from '#io/postgres/servers/clients.ts';
import { computePlanDigest } from '#vault/records/restores.ts';
import { readOpenReplacements } from '#vault/sets/rollbacks.ts';
import type { KindSteps, Recovering } from '../../contracts/kind.ts';
import type { PlannedSet, Recovery, RunCondition, RunState, Step, StepSource } from '../../contracts/recovery.ts';
import { requireNoOtherClients } from '../../deployment/clients.ts';
import { openRestoredDatabases, type RecoveredNode } from '../../deployment/node.ts';
import { appendSignedBackupGuardEntry, warnOnFailure } from '../../records/entries.ts';
import { requireStillDone } from '../../shared/conditions.ts';
import { PlanOutdated } from '../../shared/errors.ts';
import { findRdsComponent } from './choices.ts';
import { waitForFirstBackups } from './first-backup.ts';
import { listLoadingNotices } from './loading.ts';
import { swapRdsNames } from './names.ts';
import { assertNoWriters, hasWriters, listWriters, queryClientsOfReplacedInstances } from './old-clients.ts';
import { type Copy, requireNoOldCopy } from './old-copy.ts';
import { openRdsClientInPlanRegion, openRdsClientWithCorrections } from './plan.ts';
import { inspectRdsAccess } from './preview.ts';
import { buildAttachSteps, buildDetachSteps, findFixedName, listClosingTasks, listRenameConditions } from './ties.ts';
import { AFTER_VERSION_CHANGE } from './version.ts';

interface Restored extends Copy {
  /** The name that it has in the end. */
  readonly id: string;
}

/** The steps after which a node and its backups use the restored databases in RDS: before it starts, and when it runs. */
export async function buildRdsSteps(recovering: Recovering): Promise<KindSteps> {
  const { source, sets, nodes } = recovering;
  const inRds = nodes.filter((node) => listTargets(node).length > 0);
  const all = nodes.map((node) => buildStepsOfNode(node, recovering));
  return {
    ...(await describeRdsRecovery(source, sets)),
    ...(inRds.length > 0 && { inspect: (run) => inspectRdsAccess(run, recovering) }),
    preconditions: [
      ...inRds.map((node) =>
        requireNoOtherClients(`rds-clients-${node.name}`, node.name, (run) => listOldWriters(run, node)),
      ),
      ...all.flatMap((each) => each.preconditions ?? []),
    ],
    switch: all.flatMap((each) => each.switch ?? []),
    ready: all.flatMap((each) => each.ready ?? []),
    backup: all.flatMap((each) => each.backup ?? []),
    listFindings: () => listLoadingNotices(sets),
    beforeBackup: ({ ctx }, node) =>
      waitForFirstBackups(
        ctx,
        sets.filter(({ plan }) => plan.node === node),
      ),
  };
}

function buildStepsOfNode(node: RecoveredNode, recovering: Recovering): KindSteps {
  const ctx = findConfiguredContext(recovering.source.ctx);
  const all = node.sets.flatMap(({ plan }) =>
    listRdsTargets(plan).map(([component, target]) => ({
      plan,
      component,
      target,
      id: target.replaces?.id ?? target.beside,
    })),
  );
  const { renamed, beside } = Object.groupBy(all, ({ target }) => (target.replaces ? 'renamed' : 'beside'));
  const attach = buildAttachSteps(node.name, all);
  const renames = renamed === undefined ? {} : buildRenameSteps(node, renamed, recovering, attach);
  if (beside === undefined) return renames;
  const names = beside.map(({ component, id }) => `${component} is now in ${id}`).join(', ');
  const endpoints: Step = {
    id: `endpoints-${node.name}`,
    title: `Switch ${node.name} to the new endpoints`,
    action: 'person',
    directions: [
      byHand('write the endpoints that the restore has printed into the node’s own settings', names),
      byHand('do not move an RDS Proxy or a DNS name that others use too', 'every database behind it would go back'),
      byHand(
        'if Terraform writes those settings, import the restored databases and apply now, with the node kept stopped',
        'docs/rds-recovery-cases.md says how',
      ),
    ],
    requires: [requireOldUnused(node, beside)],
    check: async ({ notes }) =>
      cannotTell(
        beside.flatMap(({ component }) => notes.get(ENDPOINT_LINE, `${node.name}/${component}`) ?? []).join(', '),
      ),
  };
  const isDeployed = ctx?.config.aws !== undefined;
  const edit =
    ctx?.stack === undefined
      ? 'write the new names into the config'
      : 'import them by name in the CDK app, give them in `components` with `positions: { secret }`';
  // The databases' stack cannot drop the exports that ours still uses.
  const stacks = ctx?.stack === undefined ? '--all' : `--exclusively ${ctx.stack}`;
  const sources: Step = {
    id: `sources-${node.name}`,
    title: `Point the backups of ${node.name} at its new databases`,
    action: 'person',
    directions: [byHand(isDeployed ? `${edit}, and run \`npx cdk deploy ${stacks}\`` : edit, names)],
    check: async (run) => {
      const { busy, other } = await compareNames(run.ctx, beside);
      if ((busy ?? other) !== undefined) return notDone(busy ?? other);
      return isDeployed && run.ctx.stack === undefined
        ? cannotTell('the config has them, but may not be deployed')
        : DONE;
    },
  };
  const retain = ctx?.stack === undefined ? [] : [buildRetainStep(ctx.stack, node, beside)];
  const ready = [...(renames.ready ?? []), requireNoOldCopy(node, beside)];
  const switches = [...(renames.switch ?? []), ...retain, ...(renamed === undefined ? attach : []), endpoints];
  return { ...renames, ready, switch: switches, backup: [sources] };
}

const AFTER_REPLACEMENT =
  'If a change to the CDK app has replaced a database, do not revert that change: CloudFormation would replace the restored database too.';

async function describeRdsRecovery(
  { ctx, vault }: StepSource,
  sets: readonly PlannedSet[],
): Promise<Pick<Recovery, 'summary' | 'after'>> {
  const summary: string[] = [];
  const after = new Set<string>();
  const changesVersion = sets.some(({ plan }) => plan.components.some((each) => each.changesVersion));
  for (const { plan } of sets) {
    for (const { component, target, notes = [] } of plan.components) {
      if (target.kind !== 'rds') continue;
      summary.push(`  ${component}: ${describeTarget(target)}`, ...notes.map((note) => `    ${note}`));
      if (target.replaces === undefined) continue;

      const hasStackAnotherDatabase = target.replaces.id !== target.snapshot.source;
      if (changesVersion) after.add(AFTER_VERSION_CHANGE);
      else if (hasStackAnotherDatabase) after.add(AFTER_REPLACEMENT);
    }
    for (const task of listClosingTasks(plan)) after.add(`Now that ${plan.node} runs, ${task}.`);
    if (listRdsTargets(plan).length > 0 && (await readOpenReplacements(vault, plan.node)).length > 0)
      after.add(
        `If the node is well, end the alarm with \`${ctx.formatCommand(['accept-rollback', '--node', plan.node])}\`.`,
      );
  }
  return { summary, after: [...after] };
}

const listTargets = ({ sets }: RecoveredNode) => sets.flatMap(({ plan }) => listRdsTargets(plan));

const CLIENTS_UNSEEN = 'its connections to RDS cannot be seen';

/** Resolves to the reason if no writer is seen, and a database that runs cannot be asked. */
async function listOldWriters(
  { ctx }: RunState,
  node: RecoveredNode,
  targets = listTargets(node),
): Promise<DatabaseClient[] | string> {
  const { prepared } = node;
  if (prepared === undefined) return [];
  const old = await queryClientsOfReplacedInstances(ctx, prepared, targets);
  if (hasWriters(old)) return old.flatMap(listWriters);
  for (const { component, unknown } of old)
    if (unknown !== undefined && (await isRunningInRds(ctx, toRdsComponent(prepared.node, component))))
      return `${CLIENTS_UNSEEN}: ${unknown}`;
  return [];
}

/** Without a deployment, only the node's connections show that it has stopped. */
export async function checkRdsUnused(run: RunState, node: RecoveredNode): Promise<StepCheck> {
  const { config, control } = node;
  const renamed = listTargets(node).filter(([, { replaces }]) => replaces !== undefined);
  // After the restore, `requireOldUnused` watches the databases that keep their names.
  const writers = await listOldWriters(run, node, run.notes.has(RESTORED_AT) ? renamed : listTargets(node));
  if (typeof writers !== 'string' && writers.length > 0)
    return notDone(`its databases in RDS are in use by ${writers.map(({ text }) => text).join(', ')}`);
  // The workflow yields in the middle of the renames, when no database answers under the name.
  const isRenaming = run.ctx.invocation !== undefined && run.notes.has(RENAMING, node.name);
  if (control !== undefined || config === undefined || isRenaming) return DONE;
  // A node that waits for its lost database shows no sign, and connects as soon as the restored one has the name.
  const areRunning = await mapConcurrent(renamed, ([component]) =>
    isRunningInRds(run.ctx, toRdsComponent(config, component)),
  );
  if (typeof writers === 'string') return cannotTell(writers);
  return areRunning.includes(false) ? cannotTell(CLIENTS_UNSEEN) : DONE;
}

/** Not asked after the switch, when the config's login may lead to the restored database. */
const requireOldUnused = ({ name, prepared }: RecoveredNode, restored: readonly Restored[]): RunCondition => ({
  id: `old-unused-${name}`,
  title: `no copy of ${name} uses its old databases`,
  read: async ({ ctx }) => {
    const targets = restored.map(({ component, target }) => [component, target] as const);
    const old = prepared === undefined ? [] : await queryClientsOfReplacedInstances(ctx, prepared, targets);
    return hasWriters(old) ? notDone('a client that may write is connected') : DONE;
  },
  remedy: `Stop every copy of ${name}, and run this again.`,
  restoredBy: [`stop-${name}`],
});

/** Reads the stack or the config again, because a restore takes long enough for either to change. */
async function compareNames(
  ctx: Context,
  restored: readonly Restored[],
): Promise<Record<'busy' | 'other', string | undefined>> {
  const stack =
    ctx.stack === undefined
      ? undefined
      : await (await import('#features/shared/aws/stack-config.ts')).refreshStackConfig(ctx.stack, ctx.configFile);
  const { config } = await loadConfig(
    ctx.configFile,
    { cwd: ctx.resolvePath('.'), env: ctx.secrets.env },
    undefined,
    ctx,
  );
  const [other] = restored.flatMap(({ plan, component, id }) => {
    const named = findRdsComponent(config, getCurrentName(ctx, plan.node), component)?.id;
    return named === id ? [] : `the config names ${named ?? 'nothing'} for ${component}, not ${id}`;
  });
  return { busy: stack?.status.endsWith('_IN_PROGRESS') ? `${ctx.stack} is ${stack.status}` : undefined, other };
}

function buildRenameSteps(
  node: RecoveredNode,
  restored: readonly Restored[],
  { source, down }: Recovering,
  attach: readonly Step[],
): KindSteps {
  const stack: Step = {
    id: `stack-${node.name}`,
    title: `Check that no deployment changes the databases of ${node.name}`,
    action: 'wait',
    check: async ({ ctx }) => {
      const { busy, other } = await compareNames(ctx, restored);
      if (busy !== undefined) return notDone(busy);
      if (other !== undefined) throw new PlanOutdated(other);
      return DONE;
    },
  };
  const rename: Step = {
    id: `rename-${node.name}`,
    title: `Give the restored databases of ${node.name} the names that the stack has`,
    directions: [
      byHand('run `ledgerhold restore run` with this plan', 'it renames the old databases first, and keeps them'),
    ],
    alwaysActs: true,
    requires: down,
    action: async ({ ctx, notes }) => {
      notes.set(RENAMING, node.name, true);
      await renameDatabases(ctx, node, restored, source.options?.classes);
      notes.delete(RENAMING, node.name);
    },
    check: async () => {
      const [open] = await listNotRenamed(restored);
      return open === undefined ? DONE : notDone(`${open.id} is not the restored database`);
    },
  };
  const answers: Step = {
    id: `answers-${node.name}`,
    title: `Wait until the databases of ${node.name} answer under those names`,
    action: 'wait',
    check: (run) => checkAnswering(run, node, restored),
    impliedBy: `start-${node.name}`,
  };
  return {
    preconditions: listRenameConditions(node.name, restored),
    switch: [...buildDetachSteps(node.name, restored), stack, rename, ...attach, answers],
    ready: [
      requireStillDone(rename, 'the restored databases are at their final addresses'),
      requireStillDone(answers, `the databases of ${node.name} answer under their final names`, [answers.id]),
    ],
  };
}

/** RDS calls a renamed database available at once, but its address works only some minutes later. */
async function checkAnswering(
  { ctx }: RunState,
  node: RecoveredNode,
  restored: readonly Restored[],
): Promise<StepCheck> {
  const unseen = new Set<string>();
  for (const { plan, component, target, id } of restored) {
    const found = await (await openRdsClientInPlanRegion(plan)).find({ beside: id, snapshot: target.snapshot });
    // A database answers while RDS backs it up or modifies it, so its status does not count.
    if (found?.endpoint === undefined || found.tags[RESTORED_FROM_TAG] !== plan.manifest)
      return notDone(`the restored database has no address as ${id}`);
    const address = `${found.endpoint.host}:${found.endpoint.port}`;
    const database = openRestoredDatabases(ctx, node).find((each) => each.component === component);
    try {
      if (database === undefined) unseen.add(address);
      else await database.listClients();
    } catch (error) {
      if (error instanceof DatabaseUnseen) unseen.add(address);
      else if (error instanceof LedgerholdError)
        return notDone(`${id} does not answer at ${address} yet, which can take ten minutes: ${error.message}`);
      else throw error;
    }
  }
  return unseen.size === 0
    ? DONE
    : cannotTell(`this machine cannot log in, so try ${[...unseen].join(' and ')} from the node’s network`);
}

async function listNotRenamed(restored: readonly Restored[]): Promise<Restored[]> {
  const found = await Promise.all(
    restored.map(async ({ plan, target }) => (await openRdsClientInPlanRegion(plan)).find(target)),
  );
  return restored.filter(
    ({ id, plan }, at) => found[at]?.id !== id || found[at].tags[RESTORED_FROM_TAG] !== plan.manifest,
  );
}

async function renameDatabases(
  ctx: Context,
  { prepared }: RecoveredNode,
  restored: readonly Restored[],
  corrections: readonly string[] | undefined,
): Promise<void> {
  const pending = await listNotRenamed(restored);
  // RDS may refuse with the code of a database that is only busy, for which the swap would wait.
  const fixed = await findFixedName(pending);
  if (fixed !== undefined) throw new RenameBlocked(fixed.id, fixed.why);

  const open = pending.map(({ component, target }) => [component, target] as const);
  if (prepared !== undefined) assertNoWriters(await queryClientsOfReplacedInstances(ctx, prepared, open));
  for (const [plan, own] of Map.groupBy(restored, (each) => each.plan)) {
    await swapRdsNames(ctx, await openRdsClientWithCorrections(plan, ctx.config, corrections), plan);
    const sources = own.map(({ component, target, id }) => ({
      component,
      at: formatRdsAddress({ kind: target.snapshot.kind, id }),
      replaces: [],
    }));
    const entry = { node: plan.node, act: 'moved', plan: computePlanDigest(plan), sources } as const;
    await warnOnFailure(ctx, 'backups may be refused until `ledgerhold restore resume --reuse-address`', async () =>
      appendSignedBackupGuardEntry({ ctx, vault: await openPlanVault(ctx, plan) }, entry),
    );
  }
}

/** CloudFormation deletes what leaves an app by the policy of the template that was deployed before. */
function buildRetainStep(stack: string, { name }: RecoveredNode, restored: readonly Restored[]): Step {
  const check = async ({ ctx }: RunState): Promise<StepCheck> => {
    const stacks = new Set([stack]);
    const unplaced: string[] = [];
    for (const { plan, component } of restored) {
      const old = findRdsComponent(ctx.config, name, component);
      const found = old && (await (await openRdsClientInPlanRegion(plan)).find({ beside: old.id, snapshot: old }));
      const owner = found?.tags[STACK_TAG];
      if (owner === undefined) unplaced.push(component);
      else stacks.add(owner);
    }
    const { listDeletableResources } = await import('#aws/deployment/stack-config.ts');
    const read = await Promise.all([...stacks].map((each) => tryRead(() => listDeletableResources(each))));
    const deletable = read.flatMap((each) => (each.failure === undefined ? each.value : []));
    if (deletable.length > 0) return notDone(`a deployment could delete ${deletable.join(', ')}`);
    if (unplaced.length > 0)
      return cannotTell(
        `no tag names the stack of ${unplaced.join(', ')}, so check the stacks besides ${stack} yourself`,
      );
    const [failure] = read.flatMap((each) => each.failure ?? []);
    return failure === undefined ? DONE : cannotTell(failure.message);
  };
  return {
    id: `retain-${name}`,
    title: 'Keep CloudFormation from deleting a database or a secret',
    action: 'person',
    directions: [
      byHand(
        'add `RemovalPolicies.of(database).retain()` for each database and secret of the CDK app, change nothing else, and deploy',
        'a database that leaves the app takes its secret and groups with it, which the restored one needs',
      ),
      byHand(
        'if another tool manages the database, such as Terraform, keep the old one and its groups until the recovery has ended',
        'docs/rds-recovery-cases.md says how that tool gets the restored one',
      ),
    ],
    check,
  };
}
