import { setMaxListeners } from 'node:events';
import type { AnyNode } from '../../config/nodes.ts';
import { isChainNode, isSetNode } from '../../config/order.ts';
import type { CheckInfo, CheckResult, CheckRun, Need } from '../../core/checks/results.ts';
import { NEEDS, toAssessment, toOkFinding } from '../../core/checks/results.ts';
import { getErrorMessage, LedgerholdError } from '../../core/errors.ts';
import type { Assessment, Recovery } from '../../core/findings.ts';
import type { KmsKeyStatus } from '../../core/kms.ts';
import type { Clock } from '../../core/ports.ts';
import type { SetNode } from '../../protocols/node-schema.ts';
import { getProtocol } from '../../protocols/registry.ts';
import type { Inspector } from '../../vault/checks/inspect.ts';
import { createInspector, toRecovery } from '../../vault/checks/inspect.ts';
import { checkKmsKeys, KEYS_CHECK } from '../../vault/checks/keys.ts';
import { createVaultCheckJobs } from '../../vault/checks/node-checks.ts';
import type { CheckedNode, LivePosition } from '../../vault/checks/ports.ts';
import type { CheckJob } from '../../vault/checks/run.ts';
import { runCheckJob, withTimeLimit } from '../../vault/checks/run.ts';
import { mapConcurrent } from '../../vault/concurrency.ts';
import { readVaultFormat } from '../../vault/format.ts';
import type { RetainedSets } from '../../vault/rotation/retained-sets.ts';
import { createCachedRetainedSetsReader } from '../../vault/rotation/retained-sets.ts';
import { loadPinnedAndEndorsedKeys } from '../../vault/trust.ts';
import { type Context, createContext, type VaultContext } from '../shared/context.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { prepareNodeDatabasesAndOrder } from '../shared/nodes.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { createSnapshotExistenceVerifier } from '../verify/snapshots.ts';
import type { CheckContext, ListedCheck } from './check.ts';
import { listConfiguredCheckedNodes, listStoredCheckedNodes } from './checked-nodes.ts';
import { checkMembers, MEMBERS_CHECK } from './members.ts';
import { positionsCheck, readLivePositions } from './positions.ts';
import { CHECKS } from './registry.ts';

export interface AssessOptions {
  /** What the checks may use. Default: everything but probes. */
  readonly reach?: readonly Need[];
  /** The names of the nodes to check. Default: all. */
  readonly nodes?: readonly string[] | undefined;
  /** The time limit of each check of a running node. */
  readonly timeoutSeconds?: number;
  /** When the wait for a node's first backup began. Default: when the config was last changed. */
  readonly watchedSince?: Date;
  /** Runs the checks one at a time, and calls this before each. */
  readonly onCheck?: (check: CheckInfo) => void;
  /** For the probes. */
  readonly keys?: Pick<CheckContext, 'publicKeys' | 'decrypt'>;
}

const DEFAULT_REACH: readonly Need[] = ['vault', 'config', 'node', 'aws'];
const NODE_TIMEOUT_SECONDS = 20;
const VAULT_TIMEOUT_SECONDS = 120;
const CHECK_CONCURRENCY = 16;

/** How long a caller that polls reuses the answers of running nodes and of AWS. A failure is checked again sooner. */
const REUSE_SECONDS = 55;
const REUSE_FAILURE_SECONDS = 20;

const CONFIG_CHECK: CheckInfo = { id: 'config', title: 'config', needs: 'node' };

/** Runs all checks once: can each node be restored now, how much would be lost, and must a person act? */
export const assessNetwork = (ctx: VaultContext, options: AssessOptions = {}): Promise<Assessment> =>
  createAssessor(ctx, options)();

/** Like `assessNetwork`, for a caller that polls. Every call reads the vault again. */
export function createAssessor(ctx: VaultContext, options: AssessOptions = {}): () => Promise<Assessment> {
  const runChecks = createCheckRunner(ctx, options);
  return async () => toAssessment(await runChecks());
}

/** Creates a function that runs the checks. A problem becomes a finding: it rejects only if the vault cannot be opened. */
export function createCheckRunner(base: VaultContext, options: AssessOptions): () => Promise<CheckRun> {
  const { clock, signal } = base;
  const { timeoutSeconds = NODE_TIMEOUT_SECONDS, onCheck } = options;
  const ctx = findContextOfVault(base);
  const reach = (options.reach ?? DEFAULT_REACH).filter((need) => ctx !== undefined || need === 'vault');
  const reuse = createReuseCache(clock);
  let listRetainedSets: (() => Promise<RetainedSets>) | undefined;
  // Every running check listens to it.
  setMaxListeners(0, signal);

  const prepareNode = (configured: Context, node: SetNode) =>
    reuse(`prepare ${node.name}`, () =>
      withTimeLimit(timeoutSeconds, signal, () => prepareNodeDatabasesAndOrder(configured, node)),
    );
  const readPositions = async () =>
    ctx === undefined || !reach.includes('node')
      ? new Map<string, LivePosition>()
      : reuse(
          'positions',
          () => readLivePositions(ctx, (node) => prepareNode(ctx, node), timeoutSeconds),
          () => true,
        );
  const runJob = (job: CheckJob): Promise<CheckResult> => {
    const { id, needs } = job.check;
    onCheck?.(job.check);
    // The positions have a limit for each database, and AWS has the limits of its clients.
    const isLimited = needs === 'node' && id !== positionsCheck.id;
    const limit = isLimited ? timeoutSeconds : Math.max(timeoutSeconds, VAULT_TIMEOUT_SECONDS);
    const run = () => runCheckJob(job, { clock, signal, timeoutSeconds: limit });
    if (needs !== 'node' && needs !== 'aws') return run();
    return reuse(`${id} ${job.subject}`, run, ({ findings }) => findings.some(({ level }) => level === 'fail'));
  };

  return async () => {
    const now = clock.now();
    const vault = await base.openVault();
    const network = ctx?.config.network ?? (await readVaultFormat(vault))?.network ?? '';
    const all = ctx
      ? await listConfiguredCheckedNodes(
          ctx,
          // Without access to the nodes, the deployment is not asked for its databases either.
          (node) => (reach.includes('node') ? prepareNode(ctx, node) : Promise.reject(new Error(NEEDS.node))),
          options.watchedSince,
        )
      : await listStoredCheckedNodes(vault);
    const selected = all.filter(
      ({ name, schedule }) => options.nodes?.some((each) => [name, schedule?.chain].includes(each)) ?? true,
    );
    const inspector = createInspector(all, {
      vault,
      network,
      now,
      lookupProtocol: getProtocol,
      readTrust: async () => loadPinnedAndEndorsedKeys(vault, await readKeysIfAny(base, ctx, options)),
      verifySnapshots: createSnapshotExistenceVerifier(base),
      readLivePositions: readPositions,
      inspectSecret: async (id) =>
        (await import('../../aws/secret-states.ts')).inspectSecret(id, ctx?.config.aws?.region),
    });
    listRetainedSets ??= createCachedRetainedSetsReader(vault, clock);
    const keyPorts = { listRetainedSets, inspectKey };
    const jobs: CheckJob[] = [
      ...(ctx
        ? createConfigCheckJobs(
            {
              ...ctx,
              vault,
              readLivePositions: readPositions,
              isProbing: reach.includes('probe'),
              publicKeys: undefined,
              decrypt: undefined,
              ...options.keys,
            },
            await selectEnabledNodes(ctx, selected, inspector, options),
            (node) => prepareNode(ctx, node),
          )
        : []),
      ...selected.flatMap((node) => createVaultCheckJobs(node, inspector)),
      { check: KEYS_CHECK, subject: network, run: () => checkKmsKeys(keyPorts) },
      { check: MEMBERS_CHECK, subject: network, run: () => checkMembers(vault, ctx?.config, now) },
    ];
    const { runnable = [], skipped = [] } = Object.groupBy(jobs, ({ check }) =>
      reach.includes(check.needs) ? 'runnable' : 'skipped',
    );
    const results = await mapConcurrent(runnable, runJob, onCheck ? 1 : CHECK_CONCURRENCY);
    return {
      now,
      results,
      skipped: [...new Set([...skipped.map(({ check }) => check), ...(ctx ? [] : [ALL_CONFIG_CHECKS])])],
      recovery: await mapConcurrent(selected, (node) => readRecoveryOrUnknown(node, inspector, results)),
    };
  };
}

const ALL_CONFIG_CHECKS: CheckInfo = {
  id: 'config',
  title: 'schedules, running nodes, second vault and AWS',
  needs: 'config',
};

/** The config says nothing about a vault that the caller has named. */
function findContextOfVault(base: VaultContext): Context | undefined {
  const loaded = base.access.vault === undefined ? base.findConfig() : undefined;
  return loaded && { ...createContext(base, loaded), ...base, ...loaded };
}

/** A machine without the signing key can still check everything but signatures. */
async function readKeysIfAny(base: VaultContext, ctx: Context | undefined, { keys }: AssessOptions): Promise<string[]> {
  try {
    // `doctor` is given a public key in order to test it.
    return await (ctx && keys?.publicKeys ? readConfigPublicKeys(ctx) : base.readTrustedKeys());
  } catch (error) {
    if (error instanceof LedgerholdError && base.access.publicKey === undefined) return [];
    throw error;
  }
}

/** Loads the AWS SDK only if a backup needs a key. */
const inspectKey = async (key: string): Promise<KmsKeyStatus> =>
  (await import('../../aws/open.ts')).openKeyInspector()(key);

/** The nodes whose running state is checked: those that are named, or else those whose schedule in force is on. */
async function selectEnabledNodes(
  { config }: Context,
  selected: readonly CheckedNode[],
  inspector: Inspector,
  options: AssessOptions,
): Promise<AnyNode[]> {
  const enabled = await mapConcurrent(selected, async (node) => {
    const schedule = await withTimeLimit(VAULT_TIMEOUT_SECONDS, undefined, () => inspector.readSchedule(node)).catch(
      () => node.schedule,
    );
    return schedule?.enabled === true || (options.nodes !== undefined && options.reach?.includes('probe') === true)
      ? node.name
      : undefined;
  });
  return config.nodes.filter(({ name }) => enabled.includes(name));
}

function createConfigCheckJobs(
  ctx: Omit<CheckContext, 'nodes' | 'setNodes' | 'chains'>,
  enabled: readonly AnyNode[],
  prepareNode: (node: SetNode) => Promise<PreparedNode>,
): CheckJob[] {
  const createJob = (check: ListedCheck, subject: string, nodes: readonly AnyNode[]): CheckJob => ({
    check,
    subject,
    run: async (signal) => {
      const setNodes = nodes.filter(isSetNode);
      const prepared = check.needs === 'config' ? [] : await Promise.allSettled(setNodes.map(prepareNode));
      const resolved = prepared.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
      return check.run({ ...ctx, signal, setNodes, nodes: resolved, chains: nodes.filter(isChainNode) });
    },
  });
  const describeOrder = async (node: SetNode) => {
    const { waves } = (await prepareNode(node)).plan;
    return [toOkFinding(`${node.name}: ${waves.map((wave) => wave.join(' + ')).join(' → ')}`)];
  };
  return [
    ...enabled
      .filter(isSetNode)
      .map((node) => ({ check: CONFIG_CHECK, subject: node.name, run: () => describeOrder(node) })),
    ...CHECKS.filter((check) => check.appliesTo?.(ctx.config) ?? true).flatMap((check) =>
      check.forEach === undefined
        ? createJob(check, ctx.config.network, enabled)
        : enabled.filter(check.forEach).map((node) => createJob(check, node.name, [node])),
    ),
  ];
}

/** The `restorable` check has read the same, so if that failed or ran out of time, this is not waited for again. */
async function readRecoveryOrUnknown(
  node: CheckedNode,
  inspector: Inspector,
  results: readonly CheckResult[],
): Promise<Recovery> {
  const { findings = [] } =
    results.find(({ check, subject }) => check.id === 'restorable' && subject === node.name) ?? {};
  const unknown = (reason: string) => ({
    ...toRecovery(node.name, { rejections: [] }, node.schedule, 0, inspector.now),
    restorable: 'unknown' as const,
    reason,
  });
  const failure = findings.find(({ error }) => error !== undefined);
  if (failure !== undefined) return unknown(failure.text);
  return inspector.readRecovery(node).catch((error: unknown) => unknown(getErrorMessage(error)));
}

/** Creates a cache whose values expire, also when the clock steps back. */
function createReuseCache(clock: Clock) {
  const entries = new Map<string, { at: number; seconds: number; value: Promise<unknown> }>();
  return <T>(key: string, load: () => Promise<T>, isShortLived: (value: T) => boolean = () => false): Promise<T> => {
    const now = clock.now().getTime();
    const known = entries.get(key);
    if (known !== undefined && Math.abs(now - known.at) < known.seconds * 1000) return known.value as Promise<T>;
    const value = load();
    const entry = { at: now, seconds: REUSE_SECONDS, value };
    entries.set(key, entry);
    const shorten = (isShort: boolean) => Object.assign(entry, isShort && { seconds: REUSE_FAILURE_SECONDS });
    void value.then(isShortLived, () => true).then(shorten);
    return value;
  };
}
