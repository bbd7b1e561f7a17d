import { getDeploymentIfChainRunsOnAws, runsOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode, isSetNode } from '#config/order.ts';
import { listHistoryComponents } from '#config/retention/history.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { omitArchives } from '#config/sets/archives.ts';
import { type CheckInfo, createFirstOccurrenceFilter, toOkFinding, toSkippedFinding } from '#core/checks/results.ts';
import { getErrorMessage } from '#core/errors.ts';
import { listErrorCodes } from '#io/async/outages.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { KEYS_CHECK } from '#vault/checks/keys.ts';
import { LOSS_CHECK } from '#vault/checks/loss.ts';
import { MAINTENANCE_CHECK } from '#vault/checks/maintenance.ts';
import { MEMBERS_CHECK } from '#vault/checks/members.ts';
import { VAULT_CHECKS } from '#vault/checks/node-checks.ts';
import type { CheckJob } from '#vault/checks/run.ts';
import { findPgBackRestConfig } from '../restore/kinds/pgbackrest/plan/servers.ts';
import { type LedgerTable, loadHooksOfAll } from '../shared/ledger-table.ts';
import { prepareSetNode } from '../shared/nodes.ts';
import { isOnOtherMachine } from '../shared/requests/own-machine.ts';
import { awsConfigCheck } from './aws/aws-config.ts';
import { bucketCheck } from './aws/bucket.ts';
import { drillsCheck } from './aws/drills.ts';
import { lambdaConcurrencyCheck } from './aws/lambda-concurrency.ts';
import { machineReportsCheck } from './aws/machine-reports.ts';
import { missingProbeCheck } from './aws/no-probe.ts';
import { rdsCheck } from './aws/rds.ts';
import { rdsTiesCheck } from './aws/rds-ties.ts';
import { checkSecondAccount } from './aws/second-account.ts';
import { snapshotQuotaCheck } from './aws/snapshot-quota.ts';
import { listConfiguredVpcs, vpcCheck } from './aws/vpc.ts';
import { chainsCheck } from './chain/chains.ts';
import { validatorsCheck } from './chain/validators.ts';
import type { Check, CheckContext, ListedCheck } from './check.ts';
import { comparesPositions, hasLogin, hasNode, hasPostgres, hasRds, isReadLive } from './conditions.ts';
import { archivesCheck } from './databases/archives.ts';
import { databasesCheck } from './databases/databases.ts';
import { positionsCheck } from './databases/positions.ts';
import { replicationCheck } from './databases/replication.ts';
import type { LedgerCheck } from './ledger.ts';
import { encryptionCheck, publicKeyCopyCheck, signingCheck } from './machine/keys.ts';
import { machineCheck, stateFolderCheck } from './machine/machine.ts';
import { notificationsCheck } from './machine/notifications.ts';
import { deploymentCheck } from './nodes/deployment.ts';
import { dryRunCheck } from './nodes/dry-run.ts';
import { haltedCheck } from './nodes/halted.ts';
import { ledgerChecks } from './nodes/ledgers.ts';
import type { LiveNodes } from './nodes/live-nodes.ts';
import { oldNodesCheck } from './nodes/old-nodes.ts';
import { startBlockCheck } from './nodes/start-block.ts';
import { backgroundRateCheck } from './schedule-fit/background-rate.ts';
import { scheduleFitCheck } from './schedule-fit/check.ts';
import { memberCopiesCheck, secondVaultCheck } from './vault/copies.ts';
import { documentsCheck } from './vault/documents.ts';
import { historyCheck } from './vault/history.ts';
import { lockPeriodCheck, locksCheck } from './vault/locks.ts';
import { objectivesCheck } from './vault/objectives.ts';
import { pinsCheck } from './vault/pins.ts';
import { readBackBudgetCheck } from './vault/read-back-budget.ts';
import { diskCheck, networkCheck, secondStoreCheck, vaultCheck } from './vault/vault.ts';

const hasArchive = (node: AnyNode): boolean =>
  isSetNode(node) && Object.keys(node.components).some((name) => findPgBackRestConfig(node.components, name));
export const hasLightningReplica = (node: AnyNode): boolean =>
  isSetNode(node) && getSetLedger(node.protocol).getReplicationFolder?.(node) !== undefined;

const runsOnKubernetes = ({ deployment }: AnyNode): boolean =>
  (deployment?.kubernetes ?? deployment?.eks) !== undefined;

/** Resolves a node's addresses, and shows the order of its captures. */
const configCheck: Check = {
  id: 'config',
  title: 'config',
  run: async ({ nodes }) =>
    nodes.map(({ node, plan }) =>
      toOkFinding(`${node.name}: ${plan.waves.map((wave) => wave.join(' + ')).join(' → ')}`),
    ),
};

/**
 * The checks that need the config, in the order in which a person should correct the findings. A row without `run` is a
 * `LedgerCheck`, which is loaded only for a config that has its ledger.
 */
export const CHECKS: readonly (ListedCheck | Omit<ListedCheck, keyof LedgerCheck>)[] = [
  { ...configCheck, needs: 'node', forEach: isSetNode },
  { ...haltedCheck, needs: 'config', forEach: isSetNode },
  { ...networkCheck, needs: 'config' },
  { ...vaultCheck, needs: 'probe' },
  { ...bucketCheck, needs: 'aws', appliesTo: ({ vault }) => vault.s3 !== undefined },
  {
    ...awsConfigCheck,
    needs: 'config',
    appliesTo: ({ aws }) => aws !== undefined,
    run: async (ctx) => [
      ...(await awsConfigCheck.run({
        config: ctx.config,
        names: [...ctx.setNodes, ...ctx.chains].map(({ name }) => name),
        isProbing: ctx.isProbing,
        now: ctx.clock.now(),
      })),
      ...(ctx.isProbing ? await checkSecondAccount(ctx) : []),
    ],
  },
  { ...stateFolderCheck, needs: 'probe' },
  {
    ...secondVaultCheck,
    needs: 'config',
    alarm: 'SECOND_VAULT_BEHIND',
    forEach: () => true,
    appliesTo: ({ secondVault }) => secondVault !== undefined,
  },
  { ...secondStoreCheck, needs: 'probe', appliesTo: ({ secondVault }) => secondVault !== undefined },
  { ...memberCopiesCheck, needs: 'config', alarm: 'VAULT_BEHIND', appliesTo: hasNode(isChainNode) },
  locksCheck,
  lockPeriodCheck,
  { ...documentsCheck, needs: 'config', forEach: () => true },
  { ...pinsCheck, needs: 'probe', appliesTo: hasNode(isSetNode) },
  { ...signingCheck, needs: 'config' },
  { ...publicKeyCopyCheck, needs: 'probe' },
  { ...encryptionCheck, needs: 'probe' },
  { ...databasesCheck, needs: 'probe', forEach: hasLogin },
  { ...positionsCheck, needs: 'node', appliesTo: hasNode((node) => isReadLive(node) && comparesPositions(node)) },
  { id: 'changes', title: 'keys and packages', needs: 'node' },
  { id: 'apps', title: 'apps after a recovery', needs: 'node' },
  { id: 'pruning', title: 'pruning after a recovery', needs: 'config', reportsOnNodes: true },
  { ...rdsCheck, needs: 'aws', forEach: hasRds },
  { ...rdsTiesCheck, needs: 'probe', forEach: hasRds },
  {
    ...replicationCheck,
    needs: 'node',
    alarm: 'REPLICATION_UNSAFE',
    forEach: (node) => hasPostgres(node) || hasRds(node),
  },
  { ...archivesCheck, needs: 'node', appliesTo: hasNode(hasArchive) },
  { ...missingProbeCheck, needs: 'config', appliesTo: hasNode(hasRds) },
  { ...machineReportsCheck, needs: 'aws', alarm: 'MACHINE_SILENT', forEach: isMachineNode },
  { ...snapshotQuotaCheck, needs: 'aws', appliesTo: hasNode(hasRds) },
  { ...lambdaConcurrencyCheck, needs: 'probe', appliesTo: ({ aws }) => aws !== undefined },
  { ...vpcCheck, needs: 'probe', appliesTo: (config) => listConfiguredVpcs(config).length > 0 },
  { ...drillsCheck, needs: 'config', appliesTo: ({ aws }) => aws?.drills !== undefined },
  { id: 'recovery-time', title: 'recovery time', needs: 'config' },
  { ...historyCheck, needs: 'probe', appliesTo: hasNode((node) => listHistoryComponents(node).length > 0) },
  {
    ...objectivesCheck,
    needs: 'probe',
    appliesTo: (config) => [config, ...config.nodes].some(({ objectives }) => objectives !== undefined),
  },
  { ...scheduleFitCheck, needs: 'probe' },
  { ...readBackBudgetCheck, needs: 'probe' },
  { ...backgroundRateCheck, needs: 'probe', appliesTo: ({ backgroundRateLimit }) => backgroundRateLimit !== undefined },
  { ...dryRunCheck, needs: 'config', alarm: 'DRY_RUN_FAILED', forEach: () => true },
  { ...oldNodesCheck, needs: 'config', forEach: () => true },
  ...ledgerChecks,
  { id: 'lightning-replica', title: 'Lightning replica', needs: 'node', alarm: 'REPLICA_FAILING' },
  { ...chainsCheck, needs: 'node', forEach: isChainNode },
  { ...validatorsCheck, needs: 'node', forEach: isChainNode },
  { ...deploymentCheck, needs: 'probe', forEach: ({ deployment }) => deployment !== undefined },
  { ...startBlockCheck, needs: 'node', forEach: runsOnKubernetes },
  { ...notificationsCheck, needs: 'probe', appliesTo: ({ notify, aws }) => notify !== undefined || aws === undefined },
  { ...diskCheck, needs: 'config', appliesTo: ({ vault }) => vault.folder !== undefined },
  { ...machineCheck, needs: 'probe' },
];

/** No command has other checks. One that several ledgers share is listed once. */
export const ALL_CHECKS: readonly CheckInfo[] = [
  ...CHECKS,
  ...VAULT_CHECKS,
  KEYS_CHECK,
  LOSS_CHECK,
  MEMBERS_CHECK,
  MAINTENANCE_CHECK,
].filter(createFirstOccurrenceFilter(({ id }) => id));

/** The rows of `CHECKS` that the engine or a ledger of the config can run. */
async function loadChecks(ledgers: LedgerTable, { nodes }: Config): Promise<ListedCheck[]> {
  const protocols = nodes.map(({ protocol }) => protocol);
  const hooks = await loadHooksOfAll(ledgers, 'checks', protocols);

  return CHECKS.flatMap((row) => {
    if ('run' in row) return row;
    return hooks.flatMap(({ checks }) => checks?.[row.id] ?? []).map((check) => ({ ...check, ...row }));
  });
}

/** An operator's role may not read a node's secrets, such as the one that exports its keys. */
const isSecretDenied = (error: unknown): boolean =>
  ['SecretUnavailable', 'AccessDeniedException'].every((code) => listErrorCodes(error).includes(code));

const isBackedUpByStack = (config: Config, node: AnyNode): boolean =>
  isChainNode(node)
    ? getDeploymentIfChainRunsOnAws(config, node) !== undefined
    : runsOnAws(config, node) || node.fargate !== undefined;

/** Creates the jobs of `CHECKS` for the given nodes. Without `live`, those that need a running node must not be run. */
export async function createConfigCheckJobs(
  ctx: Omit<CheckContext, 'nodes' | 'setNodes' | 'chains' | 'prepareNode' | 'readLivePositions' | 'readPositionErrors'>,
  checked: readonly AnyNode[],
  live: LiveNodes | undefined,
): Promise<CheckJob[]> {
  const readLivePositions = live?.readPositions ?? (async () => new Map());
  const prepareNodes = async ({ needs, forEach }: ListedCheck, nodes: readonly SetNode[]) => {
    if (live === undefined || (needs !== 'node' && needs !== 'probe')) return [];
    // A check of one node cannot run without its addresses. Any other check goes on with the remaining nodes.
    if (forEach !== undefined) return Promise.all(nodes.map(live.prepare));
    const prepared = await Promise.allSettled(nodes.map(live.prepare));
    return prepared.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  };
  const createJob = (check: ListedCheck, subject: string, ofJob: readonly AnyNode[]): CheckJob => ({
    check,
    subject,
    run: async (signal) => {
      const setNodes: SetNode[] = [];
      for (const node of ofJob.filter(isSetNode))
        if (!['node', 'probe'].includes(check.needs) || !(await isOnOtherMachine(ctx.config, node)))
          setNodes.push(node);
      if (check.forEach !== undefined && setNodes.length === 0 && ofJob.every(isSetNode)) return [];

      try {
        const nodes = await prepareNodes(check, setNodes);
        return await check.run({
          ...ctx,
          signal,
          prepareNode: live?.prepare ?? ((node) => prepareSetNode(ctx, node)),
          readLivePositions,
          readPositionErrors: live?.readPositionErrors ?? (async () => new Map()),
          setNodes,
          nodes,
          chains: ofJob.filter(isChainNode),
        });
      } catch (error) {
        if (!isSecretDenied(error) || !ofJob.every((node) => isBackedUpByStack(ctx.config, node))) throw error;
        const remedy = 'Backups read it with their own role, and `ledgerhold backup` tests that.';
        return [
          toSkippedFinding(
            'SECRET_DENIED',
            `${subject}: not checked with these credentials, because ${getErrorMessage(error)}`,
            remedy,
          ),
        ];
      }
    },
  });
  const checks = await loadChecks(ctx.ledgers, ctx.config);
  return checks
    .filter((check) => check.appliesTo?.(ctx.config) ?? true)
    .flatMap((check) => {
      // The databases and the deployment of an archive are checked with its node in RDS.
      const nodes = check.needs === 'config' ? checked : omitArchives(checked);
      return check.forEach === undefined
        ? createJob(check, ctx.config.network, nodes)
        : nodes.filter(check.forEach).map((node) => createJob(check, node.name, [node]));
    });
}
