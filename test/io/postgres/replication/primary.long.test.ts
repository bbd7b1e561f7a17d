import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { Primary } from '#core/replication/posture.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { queryPrimaryReplicationStatus } from '#io/postgres/replication/primary.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { REPLICATION_SETTINGS, startStandby } from '#test/support/postgres/standby.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

async function read(url: string): Promise<Primary> {
  const connection = parseConnection({ url });
  const session = await openSession(connection, { environment: process.env });
  try {
    return await queryPrimaryReplicationStatus(session, connection);
  } finally {
    await session.close();
  }
}

describeWithPostgres('the replication of a server', () => {
  test('the replication check counts standby servers, but not clients that only archive the WAL', async () => {
    const server = await startTestPostgres({ settings: REPLICATION_SETTINGS });
    const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-archive-'));
    const url = server.url('postgres');
    const archiver = spawn(join(server.tools, 'pg_receivewal'), ['-d', url, '-D', folder, '--no-loop']);
    const archiverEnds = once(archiver, 'exit');
    try {
      const client = await connectPostgres(url);
      const streams = async () => {
        const { rows } = await client.query(`SELECT FROM pg_stat_replication WHERE state = 'streaming'`);
        return rows.length > 0 || undefined;
      };
      await pollUntilDefined(streams, 'the log is archived');
      await client.end();
      expect(await read(url)).toMatchObject({ standbys: [], hidden: 0 });
      const standby = await startStandby(server, 'site_b');
      try {
        const seen = async () => {
          const { standbys } = await read(url);
          return standbys.length > 0 ? standbys : undefined;
        };
        expect(await pollUntilDefined(seen, 'the standby streams')).toEqual([{ name: 'site_b', isSynchronous: false }]);
        await expect(read(standby.url('postgres'))).rejects.toMatchObject({ name: 'ReplicaSource' });
      } finally {
        await standby.stop();
      }
    } finally {
      archiver.kill();
      await archiverEnds;
      await server.stop();
      await rm(folder, { recursive: true });
    }
  });
});
