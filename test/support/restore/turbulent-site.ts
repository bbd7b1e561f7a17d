import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { openStoredLog } from '#io/postgres/wal/stored-log.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../cli/cli.ts';
import type { WrittenLog } from '../postgres/turbulent-log.ts';
import type { TurbulentServer } from '../postgres/turbulent-server.ts';

export async function expectSameCommitsAsWaldump(server: TurbulentServer, { names, commits }: WrittenLog) {
  const log = openStoredLog(
    names.map((name) => ({ name, storedAt: 0, read: () => readFile(join(server.folder, 'log', name)) })),
  );

  const found = [];
  for (const index of names.keys()) {
    const scanned = await log.scan(index);
    expect(scanned.unread).toBeUndefined();
    found.push(...scanned.commits.map(({ lsn, time }) => ({ lsn, microseconds: Math.round(time * 1000) })));
  }
  expect(found).toEqual(commits.map(({ lsn, microseconds }) => ({ lsn, microseconds })));
}

/** The state that the commits before the first later one give. `at`: milliseconds since 1970. */
export function predictState({ commits, rows }: WrittenLog, at: number | 'latest') {
  const firstLater = at === 'latest' ? -1 : commits.findIndex(({ microseconds }) => microseconds > at * 1000);
  const wanted = (firstLater === -1 ? commits : commits.slice(0, firstLater)).filter(({ isAbort }) => !isAbort);
  return {
    rows: rows.filter((xid) => wanted.some((commit) => commit.xid === xid)).toSorted((a, b) => a - b),
    hasSpareDatabase: !wanted.some(({ dropsDatabase }) => dropsDatabase),
  };
}

/** The last whole second before a commit. */
export const getSecondBefore = ({ microseconds }: WrittenLog['commits'][number]): number =>
  Math.floor(microseconds / 1e6) * 1000;

const COMPARING = 'Compare all positions';

/** Recovers a server whose log has been written. */
export async function openTurbulentSite(server: TurbulentServer) {
  const { folder: cwd, url, via, data } = server;
  const postgres = { url, via, pgbackrest: { stanza: 'main', data } };
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant: { postgres } } }];
  const config = { network: 'acme', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes }));
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  await server.shell(`cp -a repo written; cp ${data}/postmaster.opts .`);

  const env = { ...server.env, XDG_STATE_HOME: join(cwd, 'state') };
  const restore = (...args: string[]) => runCli(['restore', ...args, '--json'], { cwd, env });
  const formatTime = (at: number | 'latest') => (at === 'latest' ? at : formatIsoSeconds(at));

  /** Interrupts the run once the server is restored and checked, because the later steps take as long again. */
  const run = (...args: string[]) => {
    let interrupt = (_signal: 'SIGINT'): void => {};
    return runCli(['restore', 'run', 'plan/network.json', '--fenced', '--done', 'stop-bank', ...args], {
      cwd,
      env,
      onStart: (end) => void (interrupt = end),
      onStderr: (text) => {
        if (text.includes('→') && text.includes(COMPARING)) interrupt('SIGINT');
      },
    });
  };

  return {
    restore,
    plan: (at: number | 'latest', ...args: string[]) =>
      restore('plan', '--node', 'bank', '--at', formatTime(at), '--out', 'plan', ...args),
    run,
    /** Loses the server, and forgets every recovery. */
    async reset(): Promise<void> {
      await server.crash();
      for (const name of ['vault', 'state', 'plan']) await rm(join(cwd, name), { recursive: true, force: true });
      await server.shell(`rm -rf repo disk/*; cp -a written repo; mkdir -m 700 ${data}; cp postmaster.opts ${data}`);
    },
    async readState(): Promise<ReturnType<typeof predictState>> {
      const rows = await server.sql('SELECT xid FROM contracts ORDER BY xid');
      const spare = await server.shell(`psql -XAtc 'SELECT 1' ${url.replace(/postgres$/, 'template1')} || true`);
      return { rows: rows.split('\n').filter(Boolean).map(Number), hasSpareDatabase: spare === '1' };
    },
  };
}

export type TurbulentSite = Awaited<ReturnType<typeof openTurbulentSite>>;

/** The stop that `predictState` expects after a step of the clock. */
export const AT_FIRST_STOP = ['--accept', 'lost-commits'];

/** Resolves to the output of the run. */
export async function expectExactRecovery(site: TurbulentSite, log: WrittenLog, at: number | 'latest') {
  await site.reset();
  expect((await site.plan(at, ...AT_FIRST_STOP)).json()).toMatchObject({ code: 'PLANNED' });

  const run = await site.run(...AT_FIRST_STOP);
  expect(run.stderr).toMatch(new RegExp(`→ .*${COMPARING}`));
  expect(run.stderr).not.toMatch(/is not checked whether main has/);
  expect({ at, ...(await site.readState()) }).toEqual({ at, ...predictState(log, at) });
  return run;
}
