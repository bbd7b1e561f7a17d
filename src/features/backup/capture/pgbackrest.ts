import { Readable } from 'node:stream';
import { toCanonicalBytes } from '#core/canonical.ts';
import { toInstant } from '#core/names.ts';
import { listRecordedFaults } from '#core/restore/faults.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import { formatPgBackRestId, PGBACKREST_BACKUP, PGBACKREST_FACT } from '#core/sets/pgbackrest.ts';
import { omitKeptNeeds } from '#core/sets/pgbackrest-needs.ts';
import { formatSourceWithoutCredentials, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { extractVersion } from '#io/postgres/tool-folder.ts';
import { listTablespaceOids, readPgBackRestNeeds } from '#io/postgres/wal/needs.ts';
import {
  assertBackupWithinLog,
  assertStanzaFitsServer,
  type Backup,
  queryLogPosition,
  takeBackup,
} from '#io/postgres/wal/repository.ts';
import { openServerShell } from '#io/postgres/wal/server-shell.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { getDatabaseRepositories } from '../../shared/inventory/pgbackrest.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { LocalCapture } from './captures.ts';
import { type CapturePorts, storeCaptureArtifact } from './database-capture.ts';
import { createPhysicalCapture } from './physical.ts';

/** By component: the captures of the databases that pgBackRest backs up. Those of one server share a backup. */
export function createPgBackRestCaptures(prepared: PreparedNode, ports: CapturePorts): Map<string, LocalCapture> {
  const repositories = getDatabaseRepositories(prepared.node);
  const { clock, env: environment } = ports;
  const describe = (component: string) => {
    const repository = repositories.get(component);
    const source: PostgresSource | undefined = prepared.databases.get(component);
    if (repository === undefined || source === undefined) throw new TypeError(`${component} has no stanza`);
    return { repository, source };
  };
  const getServer = (component: string) => repositories.get(component)?.server;
  const take = createPhysicalCapture(prepared, ports, getServer, async (server, first, { signal, progress }) => {
    const { repository } = describe(first.component);
    const { stanza, repo, data, fullEvery } = repository;
    progress({ bytes: 0, message: `pgBackRest backs up ${stanza}` });
    const now = clock.now();
    const evidence = await readEvidenceWithKeys(ports.vault, [], first.node, now);
    const canBuildOn = (full: Backup) =>
      full.timestamp.stop + fullEvery > now.getTime() / 1000 &&
      // This label sorts after those of all backups on the full one, as the next one's will.
      listRecordedFaults(evidence, {
        data: [{ id: formatPgBackRestId({ stanza, repo, label: `${full.label}_next` }) }],
      }).length === 0;
    const options = { environment, signal };
    const shell = openServerShell(repository, options);
    const found = await readPgBackRestNeeds(shell, stanza, data);
    const logPositions = new Map<PostgresSource, string>();
    for (const [component, source] of prepared.databases)
      if (getServer(component) === server) logPositions.set(source, await queryLogPosition(source, options));
    const backup = await takeBackup(repository, first, canBuildOn, options);
    for (const [source, before] of logPositions)
      assertBackupWithinLog(stanza, backup, before, await queryLogPosition(source, options));
    const tablespaces = await listTablespaceOids(shell, data);
    const needs = omitKeptNeeds({ ...found, tablespaces }, ports.encryption.encoding !== undefined);
    const { label, info } = backup;
    return {
      id: formatPgBackRestId({ stanza, repo, label }),
      store: async (order, { at, reading, serverVersion, notes }) => {
        const { database, user } = parseConnection(describe(order.component).source);
        const reference = { stanza, repo, label, data, database, user, bytes: info.size };
        const file = toCanonicalBytes({ format: 'ledgerhold/pgbackrest-backup/1', ...reference, reading, needs });
        const form = { name: '.json', content: PGBACKREST_BACKUP, signal };
        return {
          startedAt: at,
          artifacts: [await storeCaptureArtifact(ports, order, Readable.from([file]), form)],
          reading,
          endedAt: toInstant(clock.now()),
          versions: { server: extractVersion(serverVersion) },
          notes: { ...notes, [PGBACKREST_FACT]: JSON.stringify(reference), ...buildEncryptionNote(ports.encryption) },
        };
      },
    };
  });
  return new Map(
    [...repositories.keys()].map((component): [string, LocalCapture] => {
      const { repository, source } = describe(component);
      const check = (signal: AbortSignal) => assertStanzaFitsServer(repository, source, { environment, signal });
      return [component, { source: { kind: 'pgbackrest', at: formatSourceWithoutCredentials(source) }, check, take }];
    }),
  );
}
