import { LedgerholdError } from '../../../core/errors.ts';
import { formatBytes } from '../../../core/format-bytes.ts';
import { connectReplica, type ReplicaOptions } from '../connect.ts';
import { TargetAway } from '../errors.ts';
import { isNodeRunning } from '../node-running.ts';
import { findSettings } from '../plugin/settings.ts';
import { getSpoolFolder, readSpoolSize } from '../plugin/spool.ts';
import type { ReplicaStatus } from '../ports.ts';

export interface ReplicaFault {
  readonly code: string;
  readonly what: string;
  readonly remedy: string;
}

/** What a replica reports that a person must mend. */
export function faultIn({ node, version, newerVersion, failure, vault }: ReplicaStatus): ReplicaFault | undefined {
  if (failure !== undefined) {
    return {
      code: 'NOT_RESTORABLE',
      what: `${node} could not be restored now: ${failure}`,
      remedy:
        newerVersion === undefined
          ? 'Keep the node running: its own database is whole. Stop it, run `ledgerhold lightning snapshot`, and start it again.'
          : 'Only the node’s own database is the newest. Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
    };
  }
  const damage = version === undefined ? undefined : vault?.damage;
  if (damage === undefined || damage.mendedAt !== undefined) return undefined;
  return {
    code: 'VAULT_DAMAGED',
    what: `the vault cannot be used after the loss of both machines: ${damage.entries.join('; ')}`,
    remedy: `On the replica’s machine, run \`ledgerhold lightning ship --node ${node}\` with this vault: it ships everything again.`,
  };
}

/**
 * What is wrong with the replica of the node whose plugin has its settings in this folder. Undefined if all is well, or the
 * node has no replica.
 */
export async function replicaFault(folder: string): Promise<ReplicaFault | undefined> {
  try {
    const settings = await findSettings(folder);
    if (settings?.replica === undefined) return undefined;
    const { replica, node, key, spool } = settings;
    const kept = getSpoolFolder(folder, node);
    const size = readSpoolSize(kept);
    if (size === 0) return await faultOf(folder, { ...replica, node, key }, spool?.afterSeconds);
    const most = spool === undefined ? '' : `, and waits at ${formatBytes(spool.megabytes * 1e6)}`;
    const what = `only ${kept} has the newest changes of ${node} (${formatBytes(size)}): it goes on without its replica${most}`;
    return { code: AWAY, what, remedy: 'Start the replica. The node sends it these changes by itself.' };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { code: error.name, what: error.message, remedy: error.remedy };
  }
}

const AWAY = 'TARGET_AWAY';

const unconnected = (node: string): ReplicaFault => ({
  code: 'NODE_AWAY',
  what: `lightningd runs, and ${node} is not connected to its replica: it may run without the plugin`,
  remedy: 'Stop the node. Run `ledgerhold lightning check` with the arguments of lightningd, and do what it says.',
});

/** `patience`: seconds after which the node goes on alone. Undefined: it waits. */
async function faultOf(
  folder: string,
  options: ReplicaOptions,
  patience: number | undefined,
): Promise<ReplicaFault | undefined> {
  try {
    const replica = await connectReplica(options);
    try {
      const status = await replica.status();
      // A node that is stopped changes nothing.
      return !status.connected && (await isNodeRunning(folder)) ? unconnected(status.node) : faultIn(status);
    } finally {
      await replica.close();
    }
  } catch (error) {
    if (!(error instanceof TargetAway)) throw error;
    const then = patience === undefined ? 'waits for it' : `goes on alone after ${patience} s`;
    return { code: AWAY, what: `${error.message}. ${options.node} ${then}`, remedy: error.remedy };
  }
}
