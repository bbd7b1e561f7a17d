import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { describeRestartableNode, fillCantonDatabase, writeParticipantConfig } from '../canton-database.ts';
import { findDump } from '../dumps/participant.ts';
import { measureCommand } from '../measure-command.ts';
import { runCli } from '../sites.ts';
import { chooseSize } from '../size.ts';
import type { Exchange } from './proxy.ts';
import type { Comparison, FarSite } from './site.ts';

/** The stored size: twice the buffers of a transfer. */
const DUMP_MEGABYTES = Number(process.env['MEGABYTES'] ?? chooseSize(200, 1));
const RECOVERY_MEGABYTES = chooseSize(12, 1);
const RECOVERY_BACKUPS = chooseSize(6, 2);

const RESTORE_FLAGS = ['--fenced', '--identity', 'identity.txt'];

export async function measureDownload(site: FarSite): Promise<Comparison> {
  const { cwd } = site;
  await using participant = await startParticipant(cwd, DUMP_MEGABYTES);
  await runCli(cwd, ['backup']);
  const { address } = await site.createBucket('vault', 'vault');
  participant.dropDatabase();
  await runCli(cwd, ['restore', 'plan', '--out', 'plan.json']);

  const ours = await timeOurTransfer(site, ['restore', 'apply', 'plan.json', ...RESTORE_FLAGS, '--vault', address]);
  const streams = ['--multi-thread-streams=8', '--multi-thread-cutoff=1M'];
  const peer = await timeTransfer(site, () => site.runRclone('copyto', `far:${findDump(cwd)}`, 'copy', ...streams));

  return { unit: 's', ours, peer: { name: 'rclone with 8 streams', value: peer } };
}

export async function measureUpload(site: FarSite): Promise<Comparison> {
  const { location } = await site.createBucket('vault');
  await site.createBucket('peer');
  await using _ = await startParticipant(site.cwd, DUMP_MEGABYTES, { vault: location });

  const ours = await timeOurTransfer(site, ['backup']);

  await site.runRclone('copy', 'near:vault', 'vault');
  const streams = ['--s3-upload-concurrency=4', '--s3-upload-cutoff=5M'];
  const peer = await timeTransfer(site, () => site.runRclone('copy', findDump(site.cwd), 'far:peer', ...streams));

  return { unit: 's', ours, peer: { name: 'rclone with 4 streams', value: peer } };
}

/** A node and its vault are lost. Counts all bytes that are requested from the copy while the node is down. */
export async function measureRecovery(site: FarSite): Promise<Comparison> {
  const { cwd } = site;
  await using participant = await startParticipant(cwd, RECOVERY_MEGABYTES);
  for (let n = 0; n < RECOVERY_BACKUPS; n += 1) await runCli(cwd, ['backup', '--slot', `backup-${n}`]);
  const { size } = statSync(join(cwd, findDump(cwd)));
  const { address } = await site.createBucket('copy', 'vault');

  participant.dropDatabase();
  rmSync(join(cwd, 'vault'), { recursive: true });
  mkdirSync(join(cwd, 'vault'));

  const argv = ['restore', 'run', ...RESTORE_FLAGS, '--stay', '0s', '--done', 'additions-node', '--vault', address];
  const exchanges = await site.record(() => runCli(cwd, argv));
  const startedAt = statSync(join(cwd, 'started')).mtimeMs;
  const bytes = exchanges.filter(({ start }) => start < startedAt).reduce((sum, each) => sum + each.bytesDown, 0);

  return { unit: 'MB before the start', ours: bytes / 1e6, peer: { name: 'one dump', value: size / 1e6 } };
}

const carriesDump = ({ request }: Exchange): boolean => /^(GET|PUT|POST) [^?]*\.dump\./.test(request);

/** The seconds from the first request that transfers the dump to the end of the last one. */
async function timeTransfer(site: FarSite, work: () => Promise<unknown>): Promise<number> {
  const exchanges = (await site.record(work)).filter(carriesDump);
  if (exchanges.length === 0) throw new Error('no dump was transferred');

  return (Math.max(...exchanges.map(({ end }) => end)) - Math.min(...exchanges.map(({ start }) => start))) / 1000;
}

const timeOurTransfer = (site: FarSite, argv: readonly string[]): Promise<number> =>
  timeTransfer(site, async () => {
    const { seconds, peakMegabytes } = await measureCommand(site.cwd, argv);
    console.error(`(the whole ${argv[0]} takes ${seconds.toFixed(1)} s and ${peakMegabytes.toFixed(0)} MB)`);
  });

interface Participant extends AsyncDisposable {
  dropDatabase(): void;
}

/** Starts PostgreSQL with a participant whose stored dump has about this size, and writes its config. */
async function startParticipant(cwd: string, megabytes: number, config: object = {}): Promise<Participant> {
  const server = await startThrowawayPostgres({});
  const runSql = (database: string, input: string): void =>
    void execFileSync(join(server.tools, 'psql'), ['-Xq', '--set=ON_ERROR_STOP=1', server.url(database)], { input });

  try {
    runSql('postgres', 'CREATE DATABASE participant');
    runSql('participant', buildPayloadsSql(megabytes));
    fillCantonDatabase(server.tools, server.url('participant'), 0.0001);
    const nodes = [describeRestartableNode(server.tools)];
    await writeParticipantConfig(cwd, server.url('participant'), { nodes, ...config });
  } catch (error) {
    await server.stop();
    throw error;
  }

  return {
    dropDatabase: () => runSql('postgres', 'DROP DATABASE participant'),
    [Symbol.asyncDispose]: () => server.stop(),
  };
}

/** Rows of 100 kB, which load quickly. Their random bytes repeat after 10 MB, beyond the compressor's window. */
const buildPayloadsSql = (megabytes: number): string => `
  CREATE TEMPORARY TABLE noise AS SELECT decode('${randomBytes(1e7).toString('hex')}', 'hex') AS bytes;
  CREATE TABLE payloads AS SELECT n AS id, substring(bytes FROM n % 100 * 100000 + 1 FOR 100000) AS bytes
    FROM noise, generate_series(1, ${10 * megabytes}) n;`;
