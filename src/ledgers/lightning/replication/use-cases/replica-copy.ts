import { hostname } from 'node:os';
import { join } from 'node:path';
import { defineError, readOrElse } from '#core/errors.ts';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { isThisMachine } from '#io/system/local-host.ts';
import { toChannelsCopy, UNREAD_REPLICA } from '#protocols/lightning/options.ts';
import { identifyReplica, parseReplicaFacts, toReplicaNotes } from '#protocols/lightning/replica-facts.ts';
import { connectReplica, type Replica, type ReplicaOptions } from '../connect.ts';
import { type DatabaseVars, tryReadDatabaseVars } from '../database-vars.ts';
import { getVersionDelta } from '../log/decide.ts';
import { type PluginSettings, readSettingsIfPresent } from '../plugin/settings.ts';
import { getSpoolFolder, readSpoolSize } from '../plugin/spool.ts';
import type { ReplicaStatus } from '../ports.ts';
import { OlderState } from '../restore/restore.ts';
import { decideReplicaFacts } from './backup-facts.ts';
import { findMissingSpoolFault } from './faults.ts';
import { readLocalVersion, reportVersionAndReadStatus } from './local-version.ts';

/** Closes the connection afterwards. */
export async function readStatusOnce(connection: Replica): Promise<ReplicaStatus> {
  await using replica = connection;
  return await replica.status();
}

const TIMEOUT_SECONDS = 8;

interface ReplicaReading {
  readonly local: DatabaseVars | undefined;
  /** Undefined without a replica. */
  readonly settings?: PluginSettings;
  readonly status?: ReplicaStatus | undefined;
}

async function readDatabaseAndReplica(folder: string, seconds: number): Promise<ReplicaReading> {
  const local = await readLocalVersion(folder);
  const settings = await readOrElse(
    () => readSettingsIfPresent(folder),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the node’s own answer stands in, which never confirms a replica
    () => undefined,
  );
  if (settings?.replica === undefined) return { local };

  const { replica, node, key } = settings;
  const read = async () =>
    reportVersionAndReadStatus(await connectReplica({ ...replica, node, key }), { folder, settings }, local);
  const status = await readOrElse(
    () => withTimeLimit(seconds, undefined, read),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the copy then says that its replica was not read
    () => undefined,
  );
  return { local, settings, status };
}

/** What the replica of the node in this folder could bring back. Undefined without one. */
export const readReplicaCopy = async (
  folder: string,
  now: Date,
  seconds = TIMEOUT_SECONDS,
): Promise<LedgerCopy | undefined> => describeCopy(folder, await readDatabaseAndReplica(folder, seconds), now);

/** Like `readReplicaCopy`, with the notes that a restore compares the replica with. */
export async function readReplicaForBackup(
  folder: string,
  now: Date,
  previousFacts: Manifest['facts'] = {},
): Promise<{ copy: LedgerCopy | undefined; notes: Record<string, string> }> {
  const reading = await readDatabaseAndReplica(folder, TIMEOUT_SECONDS);
  const { local, settings = {}, status } = reading;
  const named = identifyReplica(JSON.stringify(settings));
  const facts = decideReplicaFacts({ named, localVersion: local?.version, status }, parseReplicaFacts(previousFacts));

  const copy =
    facts.wentBackTo === undefined
      ? describeCopy(folder, reading, now)
      : toChannelsCopy('failing', `its database has gone back from version ${facts.databaseVersion}`);
  return { copy, notes: toReplicaNotes(facts) };
}

function describeCopy(folder: string, { settings, status }: ReplicaReading, now: Date): LedgerCopy | undefined {
  if (settings?.replica === undefined) return undefined;
  const { replica, node } = settings;
  if (status === undefined) {
    const copy = isThisMachine(replica.host)
      ? toChannelsCopy('missing', 'its replica was not read, and has an address of the same machine')
      : UNREAD_REPLICA;
    return { ...copy, silent: replica.pin };
  }
  const failure = status.failure ?? findMissingSpoolFault(folder, status)?.what;
  if (failure !== undefined) return toChannelsCopy('failing', failure);
  const { verifiedAt } = status;
  const age = verifiedAt && formatSeconds(Math.max(0, Math.round(getAgeSeconds(verifiedAt, now))));
  return {
    ...locateReplica(replica.host, status),
    isInStep: status.connected && readSpoolSize(getSpoolFolder(folder, node)) === 0,
    read: age ? `replica rebuilt ${age} ago` : 'replica not rebuilt yet',
  };
}

function locateReplica(host: string, { version, machine, waitsFor }: ReplicaStatus): LedgerCopy {
  if (version === undefined) return toChannelsCopy('missing', 'its replica has no database yet');
  // A tunnel has a local address too.
  if (!isThisMachine(host) || (machine ?? hostname()) !== hostname() || waitsFor?.startsWith('file:') === false)
    return toChannelsCopy('elsewhere', 'its replica has each change of its database');
  if (waitsFor !== undefined)
    return toChannelsCopy('unconfirmed', 'its replica is on the same machine, and its vault may be too');
  return toChannelsCopy('missing', 'its replica is on the same machine, so both can be lost together');
}

export const ReplicaUnusable = defineError('ReplicaUnusable', 'violation', (why: string) => [
  `the replica cannot restore the database: ${why}`,
  'Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
]);

/**
 * Has the replica rebuild the database, and downloads it into `dir`, as a restore does. Takes no lease, so the node goes
 * on. Rejects with a violation only if the replica has answered. `seenVersion`: the highest that a backup has recorded.
 */
export async function testReplica(
  options: ReplicaOptions,
  nodeId: string | undefined,
  dir: string,
  signal: AbortSignal,
  seenVersion?: number,
): Promise<string> {
  await using replica = await connectReplica({ ...options, lease: 0 });
  const close = () => void replica.close();
  signal.addEventListener('abort', close);
  try {
    const file = join(dir, 'rebuilt.sqlite3');
    const before = await replica.status();
    if (before.version === undefined || before.newerVersion !== undefined)
      throw new ReplicaUnusable(before.failure ?? 'it has no change of this node');
    // A spool may have the rest.
    if (seenVersion !== undefined && before.maySpool !== true && getVersionDelta(before.version, seenVersion) > 0)
      throw new ReplicaUnusable(`a backup has seen version ${seenVersion}, and it has only ${before.version}`);
    const { version, size } = await replica.download(file).catch(async (error: unknown) => {
      const { failure } = await replica.status();
      throw failure === undefined ? error : new ReplicaUnusable(failure);
    });
    if (getVersionDelta(before.version, version) < 0) throw new OlderState(version, before.version);
    const owner = tryReadDatabaseVars(file)?.nodeId ?? nodeId;
    if (owner !== nodeId) throw new ReplicaUnusable(`it has the database of ${owner}, not of ${nodeId}`);
    return `version ${version}, ${formatBytes(size)}`;
  } finally {
    signal.removeEventListener('abort', close);
  }
}
