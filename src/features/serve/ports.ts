import { isChainNode } from '../../config/order.ts';
import { getPayloadNode } from '../../config/payloads.ts';
import { findSecrets, readSecret, SecretMissing } from '../../config/secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { pause } from '../../local/timers.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { findNewestSignedManifest } from '../../vault/chain/newest-history.ts';
import { readRecoveryPoint } from '../../vault/chain/observations.ts';
import { findNewestVerifiedSet } from '../../vault/sets/newest.ts';
import { loadTrustedKeys } from '../../vault/trust.ts';
import { startStoppedFirst } from '../backup/halts.ts';
import type { NodeReplication } from '../doctor/replication.ts';
import { needsReplicationCheck, readNodeReplication } from '../doctor/replication.ts';
import { replicaFault } from '../lightning/commands/faults.ts';
import { openRegistry } from '../members/members.ts';
import { getNode, type LoadedConfig, openSigner } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import { prepareNode } from '../shared/nodes.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { createPingPorts, openAlarmBoard } from './alarm-setup.ts';
import { logProgress, logWarning, type ServeContext } from './context.ts';
import { createDeliveryRound } from './delivery.ts';
import { createKeyWatch } from './key-watch.ts';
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
export async function prepareServe(base: Context): Promise<ServeSetup> {
  const { clock } = base;
  const log = (message: string) => logProgress(base, message);
  const warn = (message: string) => logWarning(base, message);
  await startStoppedFirst(base, clock, warn);
  const ctx = { ...base, vault: await base.openVault() };
  const nodes = await listServedNodes(ctx);
  await openSigner(ctx);
  await warnOfMissingSecrets(ctx);
  const steps = await createSlotSteps(ctx);
  const alarms = await openAlarmBoard(ctx, nodes);
  const serveMembers = createDeliveryRound({ open: () => openRegistry(ctx), ctx, alarms });
  const watchKeys = createKeyWatch(ctx, alarms);
  const ports: ServePorts = {
    steps,
    alarms,
    clock,
    pause,
    log,
    // The KMS keys are checked as often as members are served: once an hour, and after each sealed set.
    deliver: async (signal) => void (await Promise.all([serveMembers(signal), watchKeys(signal)])),
    replication: () => readDatabaseReplication(ctx, nodes),
    replicas: () => readLightningReplication(ctx, nodes),
    readLastVerifiedTime: (node, since) => readLastVerifiedTime(ctx, node, since),
    ...createPingPorts(ctx),
  };
  return { nodes, ports };
}

async function readDatabaseReplication(ctx: Context, nodes: readonly ServedNode[]): Promise<NodeReplication[]> {
  const found: NodeReplication[] = [];
  for (const { name } of nodes) {
    const node = getNode(ctx.config, name);
    if (isChainNode(node)) continue;
    try {
      const prepared = await prepareNode(ctx, node);
      const replication = needsReplicationCheck(prepared) ? await readNodeReplication(ctx, prepared) : undefined;
      if (replication !== undefined) found.push(replication);
    } catch (error) {
      // The node's next run reports this error.
      if (!(error instanceof LedgerholdError)) throw error;
    }
  }
  return found;
}

/** Checks the replica of each node whose database `ledgerhold lightning` replicates. */
async function readLightningReplication(
  { config }: LoadedConfig,
  nodes: readonly ServedNode[],
): Promise<NodeReplication[]> {
  const found: NodeReplication[] = [];
  for (const { name } of nodes) {
    const node = getNode(config, name);
    const folder = isChainNode(node) ? undefined : getSetLedger(node.protocol).getReplicationFolder?.(node);
    if (folder === undefined) continue;
    const fault = await replicaFault(folder);
    // The fault's code is the alarm's reason, because its text changes with the amount of missing data.
    found.push({ node: name, ...(fault ? { problems: [fault.what], reason: fault.code } : { problems: [] }) });
  }
  return found;
}

/** Warns of missing secrets at the start, not at the first alarm or run that needs them. */
async function warnOfMissingSecrets(ctx: Context): Promise<void> {
  const { config, secrets } = ctx;
  for (const { path, secret } of findSecrets(config)) {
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

/** When the node's newest verified backup was sealed. Undefined if there is none after `since`. */
async function readLastVerifiedTime(ctx: ServeContext, node: string, since: Date): Promise<Date | undefined> {
  const { vault } = ctx;
  const trust = await loadTrustedKeys(vault, await readConfigPublicKeys(ctx));
  const configured = getNode(ctx.config, node);
  const payloads = getPayloadNode(configured);
  const readSetTime = async (name: string) => (await findNewestVerifiedSet(vault, name, trust, since))?.value.sealedAt;
  const readChainTime = async () => {
    const manifest = await findNewestSignedManifest(vault, node, trust, since);
    return manifest && (await readRecoveryPoint(vault, manifest.value));
  };
  const times = [
    isChainNode(configured) ? await readChainTime() : await readSetTime(node),
    ...(payloads === undefined ? [] : [await readSetTime(payloads.name)]),
  ];
  // A chain with payloads is only as current as the older of the two.
  const oldest = Math.min(...times.map((time) => (time === undefined ? Number.NaN : Date.parse(time))));
  return Number.isNaN(oldest) ? undefined : new Date(oldest);
}
