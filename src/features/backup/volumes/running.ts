import { setTimeout as sleep } from 'node:timers/promises';
import type { VolumeSnapshotContext } from '#core/sets/volumes.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { openSession, queryRequiredValue } from '#io/postgres/sessions/session.ts';
import { formatVolumeLocation } from '#protocols/schema/volumes.ts';
import { getDatabaseVolumes } from '../../shared/inventory/node-snapshots.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { LocalCapture } from '../capture/captures.ts';
import type { CapturePorts } from '../capture/database-capture.ts';
import { createPhysicalCapture } from '../capture/physical.ts';
import { finishVolumeCapture } from '../capture/volumes.ts';
import { snapshotVolumes } from './snapshots.ts';

/** Creates the capture of the databases whose volumes are snapshotted while the node runs. */
export function createRunningVolumeCapture(
  prepared: PreparedNode,
  ports: CapturePorts & Pick<VolumeSnapshotContext, 'onBegun'>,
): LocalCapture['take'] {
  const { env: environment, onBegun } = ports;
  const volumes = getDatabaseVolumes(prepared.node);
  const getServer = (component: string) => {
    const volume = volumes.get(component);
    return volume && [...('context' in volume ? [volume.context] : []), formatVolumeLocation(volume)].join(' ');
  };
  return createPhysicalCapture(prepared, ports, getServer, async (_server, order, { signal }) => {
    const { component } = order;
    const volume = volumes.get(component);
    const source = prepared.databases.get(component);
    if (volume === undefined || source === undefined) throw new TypeError(`${component} has no volume`);
    await sleep(await queryCommitDelay(source, environment), undefined, { signal });
    const context = { attempt: order, environment, signal, onBegun };
    const snapshot = (await snapshotVolumes(new Map([[component, volume]]), context)).get(component);
    if (snapshot === undefined) throw new TypeError('one volume has one snapshot');
    return {
      id: snapshot.id,
      store: (own, position, control) => finishVolumeCapture(snapshot, position, own, ports, control),
    };
  });
}

/**
 * The milliseconds after which a visible commit is on the disk, and so in a snapshot. An asynchronous one may take three
 * times `wal_writer_delay` (PostgreSQL's manual, "Asynchronous Commit").
 */
async function queryCommitDelay(source: PostgresSource, environment: CapturePorts['env']): Promise<number> {
  await using session = await openSession(parseConnection(source), { environment });
  const query = "SELECT setting FROM pg_settings WHERE name = 'wal_writer_delay'";
  return 3 * Number(await queryRequiredValue(session, query));
}
