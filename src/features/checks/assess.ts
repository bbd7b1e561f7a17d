import { setMaxListeners } from 'node:events';
import { usesFormerSecondVault } from '#config/aws/second-account.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isUnderWay, type Maintenance } from '#core/alarms/maintenance.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import type { Assessment, HealthFinding, Recovery } from '#core/checks/findings.ts';
import {
  type CheckInfo,
  type CheckResult,
  type CheckRun,
  isOpenFill,
  type Need,
  toFailFinding,
} from '#core/checks/results.ts';
import { dropFailure, getErrorMessage, LedgerholdError, readOrElse } from '#core/errors.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { getProtocol } from '#protocols/registry.ts';
import { withSharedDocuments } from '#vault/access/listing-cache.ts';
import { listExistingNodes } from '#vault/audit/nodes.ts';
import { createInspector, type Inspector, toRecovery } from '#vault/checks/inspect.ts';
import { KEYS_CHECK } from '#vault/checks/keys.ts';
import { LOSS_CHECK, toLossFindings } from '#vault/checks/loss.ts';
import { MAINTENANCE_CHECK, toMaintenanceFindings } from '#vault/checks/maintenance.ts';
import { MEMBERS_CHECK } from '#vault/checks/members.ts';
import { createVaultCheckJobs } from '#vault/checks/node-checks.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { type CheckJob } from '#vault/checks/run.ts';
import { addWaits, createWaitPorts } from '#vault/checks/waits.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { detectSetup } from '../shared/advice/setup.ts';
import { type Context, createContext, type VaultContext } from '../shared/context.ts';
import { readOwnTest } from '../shared/evidence/own-tests.ts';
import { findVaultLosses } from '../shared/inventory/losses.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { createSnapshotExistenceVerifier } from '../verify/snapshots.ts';
import { createKmsKeysCheck } from './aws/kms-keys.ts';
import { checkMembers } from './chain/members.ts';
import type { CheckContext } from './check.ts';
import { listConfiguredCheckedNodes } from './checked-nodes.ts';
import { markFailedReads } from './failed-reads.ts';
import { createJobRunner, type JobRunnerOptions, VAULT_TIMEOUT_SECONDS } from './job-runner.ts';
import { openLiveNodes } from './nodes/live-nodes.ts';
import { type Assess, assessInOnePass } from './one-pass.ts';
import { ALL_CHECKS, createConfigCheckJobs } from './registry.ts';
import { planRetiredChecks, type RetiredChecks } from './retired.ts';
import { checkStateNotes } from './vault/state-notes.ts';
import { createVaultReads, type VaultReads } from './vault-reads.ts';

export interface AssessOptions extends Partial<JobRunnerOptions> {
  /** What the checks may use. Default: everything but probes. */
  readonly reach?: readonly Need[];
  /** The names of the nodes to check. Default: all. */
  readonly nodes?: readonly string[] | undefined;
  /** Also runs the config's checks for nodes whose schedule is off. */
  readonly includesDisabled?: boolean;
  /** Also checks the kept backups of retired nodes. Default: unless `nodes` is given. */
  readonly includesRetired?: boolean;
  /** When the wait for a node's first backup began. Default: when the config was last changed. */
  readonly watchedSince?: Date;
  /** The nodes for which the calling `serve` has not yet finished an attempt, each with the time of its start. */
  readonly queued?: ReadonlyMap<string, Date>;
  /** Reads only some kept backups to find the KMS keys in use. Never for a caller that raises alarms. */
  readonly samplesKeys?: boolean;
  /** For the probes. */
  readonly keys?: Pick<CheckContext, 'publicKeys' | 'decrypt'>;
}

const DEFAULT_REACH: readonly Need[] = ['vault', 'config', 'node', 'aws'];
const NODE_TIMEOUT_SECONDS = 20;
const FILL_TIMEOUT_SECONDS = 3;

/** Runs all checks once: can each node be restored now, how much would be lost, and must a person act? */
export const assessNetwork = (ctx: VaultContext, options: AssessOptions = {}): Promise<Assessment> =>
  createAssessor(ctx, options)();

/** Like `assessNetwork`, for a caller that polls. Every call reads the vault again. */
export function createAssessor(ctx: VaultContext, options: AssessOptions = {}): () => Promise<Assessment> {
  const assess = createSharingAssessor(ctx, options);
  return () => assessInOnePass(ctx, assess, async (assessment) => assessment);
}

/** Like `createAssessor`, for a caller that shares its reads of the vault with the checks. */
export function createSharingAssessor(ctx: VaultContext, options: AssessOptions): Assess {
  const runChecks = createCheckRunner(ctx, options);
  const configured = findContextOfVault(ctx);
  const mayBeInFill = configured !== undefined && configured.config.aws === undefined && ctx.filledView === undefined;

  return async (reads, only) => {
    // The service continues a fill itself.
    if (!mayBeInFill || options.watchedSince !== undefined) return toAssessment(await runChecks(reads, only));

    const fill = await readOrElse(
      async () => withTimeLimit(FILL_TIMEOUT_SECONDS, ctx.signal, reads.readOpenFill),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the check of open recoveries reads it again
      () => undefined,
    );
    if (fill === undefined) {
      const run = await runChecks(reads, only);
      // A slow vault shows its fill only now.
      if (!run.results.some(({ findings }) => findings.some(isOpenFill))) return toAssessment(run);
    }

    const { checkDuringFill } = await import('./open-fill.ts');
    const runOn = (filled?: Context) =>
      filled === undefined ? runChecks(reads, only) : createCheckRunner(filled, options)(undefined, only);
    return toAssessment(await checkDuringFill(configured, reads, runOn));
  };
}

/** Creates a function that runs the checks. A problem becomes a finding: it rejects only if the vault cannot be opened. */
export function createCheckRunner(
  base: VaultContext,
  options: AssessOptions,
): (reads?: VaultReads, only?: readonly HealthFinding[]) => Promise<CheckRun> {
  const { clock, signal } = base;
  const {
    timeoutSeconds = NODE_TIMEOUT_SECONDS,
    includesDisabled = false,
    includesRetired = options.nodes === undefined,
  } = options;
  const ctx = findContextOfVault(base);
  const reach = ctx === undefined ? ['vault'] : (options.reach ?? DEFAULT_REACH);
  const live = ctx && reach.includes('node') ? openLiveNodes(ctx, timeoutSeconds) : undefined;
  const runJobs = createJobRunner(base, { ...options, timeoutSeconds });
  const checkKeys = createKmsKeysCheck(base, options.samplesKeys);
  // Every running check listens to it.
  setMaxListeners(0, signal);

  return async (shared, only) => {
    const openReads = async () => createVaultReads(withSharedDocuments(await base.openVault()), clock.now());
    const reads = shared === undefined || reach.includes('probe') ? await openReads() : shared;
    const { vault, now } = reads;
    const openVault = async () => vault;
    const network = ctx?.config.network ?? (await readVaultFormat(vault))?.network ?? '';
    // Without a config, the vault's folders say which nodes there are.
    const all: CheckedNode[] = await (ctx
      ? listConfiguredCheckedNodes(ctx, live, options.watchedSince, options.queued)
      : listExistingNodes({ vaults: [vault] }));
    const selected = all.filter(
      ({ name, schedule }) => options.nodes?.some((each) => [name, schedule?.chain].includes(each)) ?? true,
    );
    const readTrust = memoizeFirstCall(async () => resolveTrustedKeys(vault, await readKeysIfAny(base, ctx, options)));
    const inspector = createInspector(all, {
      vault,
      network,
      now,
      lookupProtocol: getProtocol,
      readTrust,
      readChainState: reads.readChainState,
      movedTo: findNewLocation(ctx),
      verifySnapshots: createSnapshotExistenceVerifier(base),
      ...(ctx && { readOwnDrill: (node: string) => readOwnTest(ctx, node) }),
      ...(live && { readLivePositions: live.readPositions }),
      openRestoreNeeds: async (region, ...database) =>
        region === ctx?.config.aws?.region
          ? (await import('#aws/snapshots/open.ts')).openRestoreNeeds(region, ...database)
          : undefined,
      inspectSecret: async (id) =>
        (await import('#aws/secrets/secret-states.ts')).inspectSecret(id, ctx?.config.aws?.region),
    });
    const waitPorts = createWaitPorts(inspector, readTrust);
    let maintenance: Maintenance[] = [];
    const checkMaintenance = async () => {
      const isShown = (each: Maintenance) => isUnderWay(each, now) && selected.some(({ name }) => name === each.node);
      maintenance = (await waitPorts.readMaintenance()).filter(isShown);
      return toMaintenanceFindings(maintenance);
    };
    let audits: Assessment['audits'];
    let retired: RetiredChecks = { names: [], jobs: [] };
    const checkLosses = async (signal: AbortSignal) => {
      const losses = await findVaultLosses({ ...base, openVault, signal }, selected, readTrust);
      audits = losses.vaults.flatMap(({ role, completedAt }) =>
        completedAt === undefined ? [] : { vault: role === 'first' ? role : 'second', completedAt },
      );
      const lastAudits = losses.vaults.map(({ audit }) => audit);
      if (ctx !== undefined && includesRetired) retired = await planRetiredChecks(ctx, lastAudits, selected, inspector);
      return [
        ...(await toLossFindings(losses, now)),
        ...(ctx === undefined ? [] : await checkStateNotes(ctx, selected)),
      ];
    };
    const jobs: CheckJob[] = [
      ...(ctx
        ? await createConfigCheckJobs(
            {
              ...ctx,
              vault,
              openVault,
              reads,
              isProbing: reach.includes('probe'),
              isWatching: options.watchedSince !== undefined,
              ...options.keys,
            },
            await selectConfiguredNodes(ctx, selected, includesDisabled ? undefined : inspector),
            live,
          )
        : []),
      ...selected.flatMap((node) => createVaultCheckJobs(node, inspector)),
      { check: LOSS_CHECK, subject: network, run: checkLosses },
      { check: KEYS_CHECK, subject: network, run: () => checkKeys(selected, inspector) },
      { check: MEMBERS_CHECK, subject: network, run: () => checkMembers(reads, ctx?.config) },
      { check: MAINTENANCE_CHECK, subject: network, run: checkMaintenance },
    ];
    if (ctx === undefined && all.length === 0) jobs.push(createEmptyVaultJob(vault.url));
    const isWanted = ({ check, subject }: CheckJob): boolean =>
      only?.some((each) => each.id === check.id && [each.subject, network].includes(subject)) ?? true;
    const found = await runJobs(jobs.filter((job) => reach.includes(job.check.needs) && isWanted(job)));
    const ofRetired = await runJobs(retired.jobs);
    const seconds = options.deadlineSeconds ?? VAULT_TIMEOUT_SECONDS;
    const withWaits = withTimeLimit(seconds, signal, () => addWaits(found, selected, waitPorts));
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the findings stay as they are, without their waits
    const results = markFailedReads([...((await withWaits.catch(dropFailure(CheckTimedOut))) ?? found), ...ofRetired], {
      nodes: selected.map(({ name }) => name),
      reachable: listNodesBackedUpHere(ctx, selected, maintenance),
      isPatient: timeoutSeconds >= NODE_TIMEOUT_SECONDS,
    });
    if (only !== undefined) return { now, results, skipped: [], recovery: [] };

    const hasRun = new Set(results.map(({ check }) => check.id));
    // Without a config, nothing says which of the other checks apply.
    const applicable = ctx
      ? new Set(jobs.map(({ check }) => check))
      : ALL_CHECKS.filter(({ id, needs }) => needs !== 'vault' || id === 'schedule').map(toCheckThatNeedsConfig);
    return {
      now,
      results,
      maintenance,
      audits,
      retired: [...retired.names, ...(await listUnscheduledNodes(selected, inspector, results))],
      setup: detectSetup(base),
      skipped: [...applicable].filter(({ id }) => !hasRun.has(id)),
      recovery: await mapConcurrent(selected, async (node) => {
        const recovery = await readRecoveryOrUnknown(node, inspector, results);
        // Maintenance ends with a backup. A chain's backups go on meanwhile on AWS.
        const { until } = maintenance.find((each) => each.node === node.name && node.kind === 'sets') ?? {};
        return until === undefined || recovery.nextRunAt === undefined ? recovery : { ...recovery, nextRunAt: until };
      }),
    };
  };
}

/** Leaves out those in maintenance, which may be stopped. */
function listNodesBackedUpHere(
  ctx: Context | undefined,
  nodes: readonly CheckedNode[],
  maintenance: readonly Maintenance[],
): string[] {
  if (ctx === undefined || ctx.config.vault.readOnly === true) return [];

  const local = nodes.filter(({ schedule }) => schedule?.enabled === true && schedule.isOnAws !== true);
  return local.map(({ name }) => name).filter((name) => !maintenance.some(({ node }) => node === name));
}

/** Without a config, a signed record that the schedule is off shows that a node is retired. */
async function listUnscheduledNodes(
  nodes: readonly CheckedNode[],
  inspector: Inspector,
  results: readonly CheckResult[],
): Promise<string[]> {
  // Only a schedule that the checks have read is known without another wait.
  const wasRead = ({ name }: CheckedNode) =>
    !results.some(({ subject, findings }) => subject === name && findings.some(({ error }) => error !== undefined));

  const names: string[] = [];
  for (const node of nodes.filter((each) => each.schedule === undefined && wasRead(each))) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the node then must be restorable
    const schedule = await inspector.readSchedule(node).catch(() => undefined);
    if (schedule?.enabled === false && schedule.chain === undefined) names.push(node.name);
  }
  return names;
}

/** A mistyped path, or a disk that is not mounted, must not pass as a vault without problems. */
const createEmptyVaultJob = (url: string): CheckJob => ({
  check: { id: 'restorable', title: 'restore point', needs: 'vault', alarm: 'RPO_EXCEEDED' },
  subject: url,
  run: async () => [
    toFailFinding('VAULT_EMPTY', `${url} has no backups`, 'Check the vault’s address, and that its disk is mounted.'),
  ],
});

const toCheckThatNeedsConfig = (check: CheckInfo): CheckInfo => ({ ...check, needs: 'config' });

/** The config says nothing about a vault that the caller has named. */
export function findContextOfVault(base: VaultContext): Context | undefined {
  const loaded = base.access.vault === undefined ? base.findConfig() : undefined;
  return loaded && { ...createContext(base, loaded), ...base, ...loaded };
}

/** Where the stack is, if it has moved to its second vault. */
export function findNewLocation(ctx: Context | undefined): Inspector['movedTo'] {
  return ctx !== undefined && usesFormerSecondVault(ctx.config) ? ctx.config.aws : undefined;
}

/** A machine without the signing key can still check everything but signatures. */
async function readKeysIfAny(base: VaultContext, ctx: Context | undefined, { keys }: AssessOptions): Promise<string[]> {
  try {
    // `doctor` is given a public key in order to test it.
    return await (ctx && keys?.publicKeys ? readConfigPublicKeys(ctx) : base.readTrustedKeys());
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without a key, every backup is in doubt
    if (error instanceof LedgerholdError && base.access.publicKey === undefined) return [];
    throw error;
  }
}

/** With `schedules`, leaves out the nodes whose schedule in force is off. */
async function selectConfiguredNodes(
  { config, signal }: Context,
  selected: readonly CheckedNode[],
  schedules: Pick<Inspector, 'readSchedule'> | undefined,
): Promise<AnyNode[]> {
  const names = await mapConcurrent(selected, async (node) => {
    if (schedules === undefined) return node.name;
    const read = () => schedules.readSchedule(node);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the check of the schedule reads it too, and shows the failure
    const schedule = await withTimeLimit(VAULT_TIMEOUT_SECONDS, signal, read).catch(() => node.schedule);
    return schedule?.enabled === true ? node.name : undefined;
  });
  return config.nodes.filter(({ name }) => names.includes(name));
}

/** The `restorable` check has read the same, so if that failed or ran out of time, this is not waited for again. */
async function readRecoveryOrUnknown(
  node: CheckedNode,
  inspector: Inspector,
  results: readonly CheckResult[],
): Promise<Recovery> {
  const { findings = [] } =
    results.find(({ check, subject }) => check.id === 'restorable' && subject === node.name) ?? {};
  const toUnknown = (reason: string): Recovery => ({
    ...toRecovery(node.name, { rejections: [] }, node.schedule, 0, inspector.now),
    restorable: 'unknown',
    reason,
  });
  const failure = findings.find(({ error }) => error !== undefined);
  if (failure !== undefined) return toUnknown(failure.text);

  const hasGoneBack = results.some(
    (result) => result.subject === node.name && result.findings.some(({ problem }) => problem === 'NODE_WENT_BACK'),
  );
  const recovery = hasGoneBack ? inspector.readRecoveryBeforeFall(node) : inspector.readRecovery(node);
  return recovery.catch((error: unknown) => toUnknown(getErrorMessage(error)));
}
