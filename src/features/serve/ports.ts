import { isChainNode } from '../../config/order.ts';
import { getChainCompanionNode } from '../../config/payloads.ts';
import { findSecretReferences, readSecret, SecretMissing } from '../../config/secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { pause } from '../../local/timers.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { findNewestTrustedChainManifest } from '../../vault/chain/newest-history.ts';
import { readRecoveryPoint } from '../../vault/chain/observations.ts';
import { findNewestTrustedSetWithProvenVerdict } from '../../vault/sets/newest.ts';
import { loadPinnedAndEndorsedKeys } from '../../vault/trust.ts';
import { restartStoppedNodesOrWarn } from '../backup/halted-nodes.ts';
import type { NodeReplication } from '../checks/replication.ts';
import { needsReplicationCheck, queryNodeReplicationProblems } from '../checks/replication.ts';
import { findSpoolOrReplicaFault } from '../lightning/use-cases/faults.ts';
import { openOrInitializeMemberRegistry } from '../members/registry.ts';
import { type LoadedConfig, openSigner, requireNamedOrOnlyNode } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { prepareNodeDatabasesAndOrder } from '../shared/nodes.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { createDeadMansSwitchPorts, openAlarmBoard } from './alarm-setup.ts';
import { logProgress, logWarning, type ServeContext } from './context.ts';
import { createMemberDeliveryAndCheckJob } from './delivery.ts';
import type { FailureRecorder } from './failures.ts';
import { createKmsKeyAlarmCheck } from './key-watch.ts';
import type { ServedNode } from './node-schedule.ts';
import type { ServePorts } from './scheduler.ts';
import { listServedNodes } from './served-nodes.ts';
import { createSlotSteps } from './steps.ts';

/** The nodes and ports of `serve`. The config is read only at the start. */
export interface ServeSetup {
  readonly nodes: readonly ServedNode[];
  readonly ports: ServePorts;
}

/** Builds the scheduler's nodes and ports, after restarting nodes that a killed run left stopped. Rejects for a bad config. */
export async function prepareServe(base: Context, recordFailure: FailureRecorder = () => {}): Promise<ServeSetup> {
  const { clock } = base;
  const log = (message: string) => logProgress(base, message);
  const warn = (message: string) => logWarning(base, message);
  await restartStoppedNodesOrWarn(base, clock, warn);
  const ctx = { ...base, vault: await base.openVault() };
  const nodes = await listServedNodes(ctx);
  await openSigner(ctx);
  await warnOfMissingSecrets(ctx);
  const steps = await createSlotSteps(ctx);
  const alarms = await openAlarmBoard(ctx, nodes);
  const serveMembers = createMemberDeliveryAndCheckJob({
    open: () => openOrInitializeMemberRegistry(ctx),
    ctx,
    alarms,
    recordFailure,
  });
  const watchKeys = createKmsKeyAlarmCheck(ctx, alarms);
  const ports: ServePorts = {
    steps,
    alarms,
    clock,
    pause,
    log,
    recordFailure,
    // The KMS keys are checked as often as members are served: once an hour, and after each sealed set.
    deliver: async (signal) => void (await Promise.all([serveMembers(signal), watchKeys(signal)])),
    replication: () => queryDatabaseReplicationProblems(ctx, nodes),
    replicas: () => queryLightningReplicaProblems(ctx, nodes),
    readLastVerifiedTime: (node, since) => readNewestVerifiedBackupTime(ctx, node, since),
    ...createDeadMansSwitchPorts(ctx),
  };
  return { nodes, ports };
}

async function queryDatabaseReplicationProblems(
  ctx: Context,
  nodes: readonly ServedNode[],
): Promise<NodeReplication[]> {
  const found: NodeReplication[] = [];
  for (const { name } of nodes) {
    const node = requireNamedOrOnlyNode(ctx.config, name);
    if (isChainNode(node)) continue;
    try {
      const prepared = await prepareNodeDatabasesAndOrder(ctx, node);
      const replication = needsReplicationCheck(prepared)
        ? await queryNodeReplicationProblems(ctx, prepared)
        : undefined;
      if (replication !== undefined) found.push(replication);
    } catch (error) {
      // The node's next run reports this error.
      if (!(error instanceof LedgerholdError)) throw error;
    }
  }
  return found;
}

/** Checks the replica of each node whose database `ledgerhold lightning` replicates. */
async function queryLightningReplicaProblems(
  { config }: LoadedConfig,
  nodes: readonly ServedNode[],
): Promise<NodeReplication[]> {
  const found: NodeReplication[] = [];
  for (const { name } of nodes) {
    const node = requireNamedOrOnlyNode(config, name);
    const folder = isChainNode(node) ? undefined : getSetLedger(node.protocol).getReplicationFolder?.(node);
    if (folder === undefined) continue;
    const fault = await findSpoolOrReplicaFault(folder);
    // The fault's code is the alarm's reason, because its text changes with the amount of missing data.
    found.push({ node: name, ...(fault ? { problems: [fault.what], reason: fault.code } : { problems: [] }) });
  }
  return found;
}

/** Warns of missing secrets at the start, not at the first alarm or run that needs them. */
async function warnOfMissingSecrets(ctx: Context): Promise<void> {
  const { config, secrets } = ctx;
  for (const { path, secret } of findSecretReferences(config)) {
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

/** When the node's newest verified backup was sealed. Undefined if there is none after `ignoreSealedBefore`. */
async function readNewestVerifiedBackupTime(
  ctx: ServeContext,
  node: string,
  ignoreSealedBefore: Date,
): Promise<Date | undefined> {
  const { vault } = ctx;
  const trust = await loadPinnedAndEndorsedKeys(vault, await readConfigPublicKeys(ctx));
  const configured = requireNamedOrOnlyNode(ctx.config, node);
  const payloads = getChainCompanionNode(configured);
  const readNewestVerifiedSealTime = async (nodeName: string) =>
    (await findNewestTrustedSetWithProvenVerdict(vault, nodeName, trust, ignoreSealedBefore))?.value.sealedAt;
  const readChainRecoveryPoint = async () => {
    const manifest = await findNewestTrustedChainManifest(vault, node, trust, ignoreSealedBefore);
    return manifest && (await readRecoveryPoint(vault, manifest.value));
  };
  const times = [
    isChainNode(configured) ? await readChainRecoveryPoint() : await readNewestVerifiedSealTime(node),
    ...(payloads === undefined ? [] : [await readNewestVerifiedSealTime(payloads.name)]),
  ];
  // A chain's backup is only as current as the older of its blocks' and its private payloads' backups.
  const oldest = Math.min(...times.map((time) => (time === undefined ? Number.NaN : Date.parse(time))));
  return Number.isNaN(oldest) ? undefined : new Date(oldest);
}
