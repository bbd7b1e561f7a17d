import { LedgerholdError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { connectReplica, type ReplicaOptions } from '../connect.ts';
import { TargetAway } from '../errors.ts';
import { isNodeRunning } from '../node-running.ts';
import { type PluginSettings, readSettingsIfPresent } from '../plugin/settings.ts';
import { createSpoolMissingError, getSpoolFolder, isRecordedSpoolMissing, readSpoolSize } from '../plugin/spool.ts';
import type { ReplicaStatus } from '../ports.ts';
import { findHeldNodeFault } from './held-node.ts';
import { readLocalVersion, reportVersionAndReadStatus } from './local-version.ts';

export interface ReplicaFault {
  readonly code: string;
  readonly what: string;
  readonly remedy: string;
}

/** Finds a fault in a replica's status that an operator must fix. */
export function findStatusFault({
  node,
  version,
  newerVersion,
  failure,
  vault,
}: ReplicaStatus): ReplicaFault | undefined {
  if (failure !== undefined) {
    return {
      code: 'NOT_RESTORABLE',
      what: `${node} could not be restored now: ${failure}`,
      remedy:
        newerVersion === undefined
          ? 'Keep the node running: its own database is intact. Stop it, run `ledgerhold lightning snapshot`, and start it again.'
          : 'Only the node’s own database is the newest. Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
    };
  }
  const damage = version === undefined ? undefined : vault?.damage;
  if (damage === undefined || damage.mendedAt !== undefined) return undefined;
  return {
    code: 'VAULT_DAMAGED',
    what: `the copy of ${node} in the vault is damaged, and of no use if both machines are lost: ${damage.entries.join('; ')}`,
    remedy: `On the replica’s machine, run \`ledgerhold lightning ship --node ${node}\` with this vault: it ships everything again.`,
  };
}

/** A restore needs the spool that the replica has recorded, even an empty one. */
export function findMissingSpoolFault(folder: string, status: ReplicaStatus): ReplicaFault | undefined {
  const spool = getSpoolFolder(folder, status.node);
  if (!isRecordedSpoolMissing(spool, status)) return undefined;
  const { message, remedy } = createSpoolMissingError(spool);
  return { code: 'NOT_RESTORABLE', what: `${status.node} could not be restored now: ${message}`, remedy };
}

/**
 * Checks the replica of the node whose plugin settings are in this folder. Undefined if there is no fault, or the node
 * has no replica.
 */
export async function findSpoolOrReplicaFault(folder: string): Promise<ReplicaFault | undefined> {
  try {
    const settings = await readSettingsIfPresent(folder);
    if (settings?.replica === undefined) return undefined;
    const { replica, node, key, spool } = settings;
    const spoolFolder = getSpoolFolder(folder, node);
    const size = readSpoolSize(spoolFolder);
    if (size === 0) return await queryReplicaFault(folder, { ...replica, node, key }, settings);
    const limit = spool === undefined ? '' : `, and waits for it once they reach ${formatBytes(spool.megabytes * 1e6)}`;
    const what = `only ${spoolFolder} has the newest changes of ${node} (${formatBytes(size)}): the node is running without its replica${limit}`;
    return { code: UNREACHABLE_CODE, what, remedy: 'Start the replica. The node sends it these changes by itself.' };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { code: error.name, what: error.message, remedy: error.remedy };
  }
}

const UNREACHABLE_CODE = 'TARGET_AWAY';

const createNodeDisconnectedFault = (node: string): ReplicaFault => ({
  code: 'NODE_AWAY',
  what: `lightningd runs, and ${node} is not connected to its replica: it may run without the plugin`,
  remedy: 'Stop the node. Run `ledgerhold lightning check` with the arguments of lightningd, and do what it says.',
});

async function queryReplicaFault(
  folder: string,
  options: ReplicaOptions,
  settings: PluginSettings,
): Promise<ReplicaFault | undefined> {
  const local = await readLocalVersion(folder);
  try {
    const status = await reportVersionAndReadStatus(await connectReplica(options), { folder, settings }, local);
    // A disconnected node is fine while it is stopped.
    if (!status.connected && (await isNodeRunning(folder))) return createNodeDisconnectedFault(status.node);

    const fault = findStatusFault(status) ?? findMissingSpoolFault(folder, status);
    return fault ?? (await findHeldNodeFault({ folder }, status));
  } catch (error) {
    if (!(error instanceof TargetAway)) throw error;
    const spoolAfterSeconds = settings.spool?.afterSeconds;
    const then = spoolAfterSeconds === undefined ? 'waits for it' : `continues alone after ${spoolAfterSeconds} s`;
    return { code: UNREACHABLE_CODE, what: `${error.message}. ${options.node} ${then}`, remedy: error.remedy };
  }
}
