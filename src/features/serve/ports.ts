import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { readSecret, SecretMissing } from '#config/secrets.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { listSecretsToRead } from '#config/sets/needed-secrets.ts';
import { pause } from '#local/timers.ts';
import { type RestartReport, restartStoppedNodesOrWarn } from '../backup/halted-nodes.ts';
import { type AssessOptions, createAssessor } from '../checks/assess.ts';
import { createCachedAssessor } from '../checks/cached-assessor.ts';
import { hasLightningReplica } from '../checks/registry.ts';
import { openOrInitializeMemberRegistry } from '../members/registry.ts';
import type { Context } from '../shared/context.ts';
import { openTokenCache } from '../shared/ledgers/ledger-ports.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { createDeadMansSwitchPorts, openAlarmBoard, requireSignerOrPage, watchOutages } from './alarms/alarm-setup.ts';
import type { ServeContext } from './context.ts';
import type { FailureRecorder } from './failures.ts';
import { createAuditJob } from './jobs/audit.ts';
import { createMembersJob } from './jobs/delivery.ts';
import { createDeliveryWatch } from './jobs/delivery-watch.ts';
import { createDryRunJob } from './jobs/dry-runs.ts';
import { createLockRenewal } from './jobs/locks.ts';
import { readBackServedNode } from './jobs/read-back.ts';
import { createRepair } from './jobs/repair.ts';
import { createRestoreTests } from './jobs/restore-tests.ts';
import { createRetiredNodeCare } from './jobs/retired.ts';
import { toMachinePorts } from './machine.ts';
import type { ServePorts } from './scheduler/ports.ts';
import type { ServedNode } from './slots/node-schedule.ts';
import { listServedNodes } from './slots/served-nodes.ts';
import { createSlotSteps } from './slots/steps.ts';

/** The nodes and ports of `serve` under one config. */
export interface ServeSetup {
  readonly nodes: readonly ServedNode[];
  readonly ports: ServePorts;
}

/** Builds the scheduler's nodes and ports, after restarting nodes that a killed run left stopped. Rejects for a bad config. */
export async function prepareServe(base: Context, recordFailure?: FailureRecorder): Promise<ServeSetup> {
  const { clock } = base;
  const log = (message: string) => logProgress(base, message);
  const warn = (message: string) => logWarning(base, message);
  const restarted = await restartStoppedNodesOrWarn(base, clock, warn);
  const ctx = { ...base, vault: await base.openVault(), tokens: openTokenCache(base, { isUnattended: true }) };
  const nodes = await listServedNodes(ctx);
  await requireSignerOrPage(ctx);
  await warnOfMissingSecrets(ctx);
  const tests = createRestoreTests(ctx, recordFailure);
  const steps = await createSlotSteps(ctx, tests);
  const alarms = await openAlarmBoard(ctx, nodes);
  const page = async (reports: readonly RestartReport[]) => {
    for (const { node, text } of reports.filter((each) => nodes.some(({ name }) => name === each.node)))
      await alarms.raise('RUN_FAILED', node, 'left stopped', { what: text }, ctx.signal);
  };
  await page(restarted);
  const isOnce = recordFailure !== undefined;
  const queued = new Map(nodes.map(({ name }) => [name, clock.now()]));
  // An assessor reuses recent answers of the nodes, but a single pass must be judged by their state after its backups.
  const assess = isOnce
    ? () => createServeAssessor(ctx, nodes, { queued })()
    : createServeAssessor(ctx, nodes, { queued, watchedSince: clock.now() });
  const serveMembers = createMembersJob({
    open: () => openOrInitializeMemberRegistry(ctx),
    ctx,
    ...(recordFailure && { recordFailure }),
  });
  const isMachine = ctx.config.nodes.some(isMachineNode);
  const renewDueLocks = createLockRenewal(ctx);
  const ports: ServePorts = {
    steps,
    alarms,
    outages: await watchOutages(ctx, alarms, isOnce),
    clock,
    pause,
    log,
    ...(recordFailure && { recordFailure }),
    onAttemptEnded: (node) => void queued.delete(node),
    deliver: serveMembers,
    deliveryWatch: createDeliveryWatch(ctx),
    // The test comes before the read-back, because it reads the new backup too.
    gatherEvidence: async (node, signal) =>
      [
        await renewDueLocks(signal),
        await tests.run(node, signal),
        !isMachine && (await readBackServedNode(ctx, node, signal, recordFailure)),
      ].includes(true),
    retired: createRetiredNodeCare(ctx, recordFailure),
    audit: createAuditJob(ctx, recordFailure),
    repair: createRepair(ctx),
    dryRuns: createDryRunJob(ctx, nodes),
    assess: async () => {
      // A new pod starts before it can know that the old one has ended.
      await page(await restartStoppedNodesOrWarn(ctx, clock, warn));
      return assess();
    },
    // Lightning payments in flight time out within minutes.
    ...(ctx.config.nodes.some(hasLightningReplica) && { checkSeconds: 60 }),
    ...createDeadMansSwitchPorts(ctx),
  };
  return { nodes, ports: isMachine ? toMachinePorts(ctx, ports, recordFailure) : ports };
}

/** Creates the assessment of the served nodes. The private payloads of a chain count as part of it. */
function createServeAssessor(
  ctx: ServeContext,
  nodes: readonly ServedNode[],
  options: AssessOptions,
): ServePorts['assess'] {
  const names = nodes.map(({ name }) => name);
  // A folder's reads cost nothing, and its files can rot without a new date.
  const create = ctx.config.vault.folder === undefined ? createCachedAssessor : createAssessor;
  // A deployed stack raises the alarms of retired nodes itself.
  const assess = create(ctx, { nodes: names, includesRetired: ctx.config.aws === undefined, ...options });
  const chains = new Map(listChainCompanionNodes(ctx.config).map(({ name, chain }) => [String(name), chain?.name]));
  return async () => {
    const assessment = await assess();
    const findings = assessment.findings.map((each) => ({
      ...each,
      subject: chains.get(each.subject) ?? each.subject,
    }));
    return { ...assessment, findings };
  };
}

/** Warns of missing secrets at the start, not at the first alarm or run that needs them. */
async function warnOfMissingSecrets(ctx: Context): Promise<void> {
  const { config, secrets } = ctx;

  for (const { path, secret } of listSecretsToRead(config)) {
    // Secrets Manager is skipped, so that the start does not depend on another service.
    if (secret.secretsManager !== undefined) continue;
    try {
      await readSecret(secret, secrets);
    } catch (error) {
      if (!(error instanceof SecretMissing)) throw error;
      logWarning(ctx, `${path}: ${error.message}. ${error.remedy} Then start \`ledgerhold serve\` again.`);
    }
  }
}
