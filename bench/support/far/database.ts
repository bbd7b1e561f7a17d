import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isSkipped } from '../dumps/costs.ts';
import {
  type LargeParticipant,
  prepareRestore,
  requireStockDump,
  runScript,
  runStockRestore,
  startLargeParticipant,
} from '../dumps/participant.ts';
import { measureCommand } from '../measure-command.ts';
import { measureSeconds } from '../rounds.ts';
import { runCli } from '../sites.ts';
import { chooseSize } from '../size.ts';
import { BYTES_PER_SECOND, type Comparison } from './site.ts';

// The database is behind capped connections, and the vault is a folder. The stock tool runs at the same time as
// Ledgerhold, because each waits only for its own connections.

const GIGABYTES = Number(process.env['GIGABYTES'] ?? chooseSize(0.4, 0.002));
const CONNECTIONS = 8;

export async function measureCappedDump(): Promise<Comparison> {
  await using participant = await startLargeParticipant(GIGABYTES);
  using link = await startCappedLink(participant);
  const url = link.url('participant');
  const pgDump = await requireStockDump(participant.server);
  const flags = `-Fd -j ${CONNECTIONS} -Z zstd:1`;

  const cwd = await participant.createSite({ url });
  const [peer, ours] = await Promise.all([
    measureSeconds(() => runScript(participant.folder, `"$1" ${flags} -f stock "$2"`, pgDump, url)),
    timeCommand('the first backup', cwd, ['backup']),
  ]);
  return { unit: 's', ours, peer: { name: `pg_dump ${flags}`, value: peer } };
}

/** More connections cannot help here, so the difference is the cost of trying them. */
export async function measureSharedDump(): Promise<Comparison> {
  await using participant = await startLargeParticipant(GIGABYTES);
  const backUp = async (name: string, node: object): Promise<number> => {
    using link = await startCappedLink(participant, 'shared');
    return await timeCommand(name, await participant.createSite({ url: link.url('participant'), node }), ['backup']);
  };

  const [ours, peer] = await Promise.all([backUp('the default', {}), backUp('one connection', { dumpJobs: 1 })]);
  return { unit: 's', ours, peer: { name: 'dumpJobs: 1', value: peer } };
}

export async function measureCappedRestore(): Promise<Comparison> {
  await using participant = await startLargeParticipant(GIGABYTES);
  using link = await startCappedLink(participant);
  const cwd = await participant.createSite();
  await runCli(cwd, ['backup']);
  writeFileSync(join(cwd, 'url.txt'), link.url('participant'));
  participant.runSql('CREATE DATABASE stock');

  const restore = async (format: string): Promise<number> => {
    const argv = [...(await prepareRestore(participant, cwd)), '--jobs', String(CONNECTIONS)];
    return timeCommand(`the restore in the format ${format}`, cwd, argv, { LEDGERHOLD_COPY_FORMAT: format });
  };
  const restoreBothWays = async (): Promise<number> => {
    if (!isSkipped('text')) await restore('text');
    return restore('auto');
  };

  const [peer, ours] = await Promise.all([
    measureSeconds(() => runStockRestore(participant.server, cwd, link.url('stock'), CONNECTIONS)),
    restoreBothWays(),
  ]);
  return { unit: 's', ours, peer: { name: `age, zstd and pg_restore -j ${CONNECTIONS}`, value: peer } };
}

async function timeCommand(name: string, cwd: string, argv: string[], env: NodeJS.ProcessEnv = {}): Promise<number> {
  const { seconds, peakMegabytes } = await measureCommand(cwd, argv, { env });
  console.error(`(${name} takes ${seconds.toFixed(1)} s and ${peakMegabytes.toFixed(0)} MB)`);
  return seconds;
}

export interface CappedLink extends Disposable {
  url(database: string): string;
}

export async function startCappedLink(
  { server }: LargeParticipant,
  sharing: 'each' | 'shared' = 'each',
): Promise<CappedLink> {
  const args = [server.url('postgres'), String(BYTES_PER_SECOND), sharing];
  const proxy = fork(join(import.meta.dirname, 'proxy-child.ts'), args);
  const [endpoint] = await once(proxy, 'message');
  const { port } = new URL(endpoint);

  return {
    url: (database) => Object.assign(new URL(server.url(database)), { port }).href,
    [Symbol.dispose]: () => proxy.disconnect(),
  };
}
