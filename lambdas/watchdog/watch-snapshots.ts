import { ALARMS } from '#core/alarms/alarms.ts';
import type { MessageFinding } from '#core/checks/messages.ts';
import type { SnapshotInventory } from '#core/copies/copies.ts';
import { readOrElse } from '#core/errors.ts';
import { listData } from '#core/kinds/kinds.ts';
import type { Gauges } from '#core/ports.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import {
  type DeclaredQuotas,
  describeOverstatedQuotas,
  formatQuotaRequest,
  getHighestQuotaPercent,
} from '#core/snapshots/quota.ts';
import { type RdsRef, SnapshotKind } from '#core/snapshots/snapshots.ts';
import type { InputOf } from '#core/step.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { hasAllCopies } from '#vault/copies/usable-copy.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { toUnseenInRds } from '#vault/sets/outside.ts';
import { hasAllSnapshots, readBackupServers } from '#vault/sets/snapshot-scope.ts';
import { findMissingRdsSnapshots } from '#vault/sets/status.ts';
import type { watchdog } from './contract.ts';
import { toMeasuredFinding } from './measurer.ts';
import type { WatchdogPorts } from './ports.ts';

/** What one call of the watchdog learns from RDS's listings. If they fail, everything else is still measured. */
export interface SnapshotWatch {
  /** A finding for each snapshot of a backup that is gone, or cannot be looked up. */
  verify(manifest: Manifest): Promise<Finding[]>;
  /** The KMS keys of the network's snapshots. Empty if RDS does not answer. */
  listKeys(): Promise<string[]>;
  /** Leaves out each 0 that would end an alarm about snapshots that were not seen. */
  readonly gauges: Gauges;
}

const NO_SNAPSHOTS: SnapshotInventory = { available: new Set(), keys: new Set() };

export function createSnapshotWatch(input: InputOf<typeof watchdog>, ports: WatchdogPorts): SnapshotWatch {
  const { vault, journal } = ports;
  let failure: string | undefined;

  const list = async (findServers?: typeof readWatchedServers): Promise<SnapshotInventory | undefined> => {
    if (!input.snapshots) return NO_SNAPSHOTS;
    try {
      return await ports.fetchSnapshotInventory(
        input.network,
        await readOrElse(
          async () => findServers?.(input, ports),
          (error): undefined => {
            journal.failure('not measured', { measure: 'servers of snapshots' }, error);
          },
        ),
      );
    } catch (error) {
      if (!(error instanceof SnapshotsUnavailable)) throw error;
      journal.failure('not measured', { measure: 'snapshots' }, error);
      failure = error.message;
      return undefined;
    }
  };
  const listServers = memoizeFirstCall(() => list(readWatchedServers));
  const listAccount = memoizeFirstCall(() => list());

  return {
    verify: async (manifest) => {
      const [reference] = listData(manifest, 'aws');
      if (reference === undefined) return [];

      // A renamed server takes its snapshots along, so only the whole listing can show that one is gone.
      let listed = await listServers();
      if (listed !== undefined && !hasAllSnapshots(manifest, listed.available)) listed = await listAccount();

      if (listed === undefined) return [toUnseenInRds(reference.key, failure ?? '')];
      if (await hasAllCopies(vault, manifest, listed.copies)) return [];
      return findMissingRdsSnapshots(manifest, listed.available);
    },
    listKeys: async () => [...((await listServers())?.keys ?? [])],
    gauges: {
      set: (name, value, dimensions) => {
        const dependsOnListing = name === 'Damages' || name === 'KeysEndangered';
        const isUnproven = dependsOnListing && value === 0 && failure !== undefined;
        if (!isUnproven) ports.gauges.set(name, value, dimensions);
      },
    },
  };
}

/** The call that checks the network's keys needs the servers of all nodes. */
async function readWatchedServers(
  { ofNetwork, nodes, sources = [] }: InputOf<typeof watchdog>,
  { vault }: WatchdogPorts,
): Promise<RdsRef[]> {
  const ofCall = new Set([...nodes, ...sources].map(({ node }) => node));
  const names = ofNetwork ? await listVaultSubfolderNames(vault) : [...ofCall];
  const servers = await mapConcurrent(names, async (node) => {
    const newest = await findNewestManifest(vault, node);
    return newest === undefined ? [] : readBackupServers(vault, newest);
  });
  return servers.flat();
}

/** Emits the used share of the quota. A quota that the config overstates raises the same alarm, before it fills up. */
export async function emitSnapshotQuota(
  network: string,
  declared: DeclaredQuotas,
  { fetchSnapshotQuotas, gauges, journal }: WatchdogPorts,
): Promise<MessageFinding[]> {
  const quotas = await fetchSnapshotQuotas();
  const overstated = describeOverstatedQuotas(declared, quotas);
  const { level, aws } = ALARMS.SNAPSHOT_QUOTA;

  const about = {
    node: network,
    check: 'snapshot-quota',
    severity: 'warn',
    alarm: 'SNAPSHOT_QUOTA',
    alarmLevel: level,
  };
  for (const problem of overstated) journal.note('found', { ...about, ...problem });

  const least = overstated.length === 0 ? 0 : aws.threshold + 1;
  gauges.set('SnapshotQuotaUsed', Math.max(least, getHighestQuotaPercent(quotas)), { network });

  const findings = overstated.map((problem) => toMeasuredFinding('SNAPSHOT_QUOTA', network, problem));
  for (const kind of SnapshotKind.options) {
    const { used, max } = quotas[kind];
    if (100 * used <= aws.threshold * max) continue;

    const text = `the account has ${used} of its ${max} manual snapshots of ${kind}s, and every backup fails once the quota is full`;
    const remedy = `Delete snapshots that you do not need, or run \`${formatQuotaRequest(kind, 2 * max)}\`.`;
    findings.push({ ...toMeasuredFinding('SNAPSHOT_QUOTA', network, { text, remedy }), code: kind });
  }
  return findings;
}
