import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { OutcomeJson, ViewData, ViewName } from '#features/console/contract.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { syncSecondVault } from '#features/serve/jobs/sync-second-vault.ts';
import { prepareServe } from '#features/serve/ports.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startChainCli } from '../chain/cli.ts';
import { readTestTime } from '../clock.ts';
import { loadTestContext } from '../context.ts';
import { listTimesUpTo, NETWORK, writeToyBackups } from '../growth/long-histories.ts';
import { generateKeys } from '../sets/toy-sets.ts';

export const CHAIN = 'consortium';
export const NODE = 'validator-1';

/** A chain with two backups and a node with three, all copied to a second vault and verified. */
export async function startDamageSite() {
  let time = readTestTime().getTime() + 60_000;
  const now = () => new Date(time);
  const fixture = await startChainCli(24, now);
  const { cwd } = fixture;
  const keys = generateKeys();
  const [port] = await reserveFreePorts(1);
  const address = `127.0.0.1:${port}`;

  await fixture.configure(`  - name: ${NODE}
    protocol: canton
    every: 1 day
    components: { participant: { postgres: { url: "postgres://u@${address}/participant" } } }
secondVault: { folder: ./second }
`);
  const config = join(cwd, 'ledgerhold.yaml');
  await writeFile(config, (await readFile(config, 'utf8')).replace('acme', NETWORK));
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey);
  await writeFile(join(cwd, 'public-key.pem'), keys.publicKey);

  const cli = async (...args: string[]) => (await fixture.cli(...args)).json();
  const vault = createFolderVault(join(cwd, 'vault'));
  const getSource = (component: string) => `${address}/${component}`;
  await writeToyBackups({ vault, keys, node: NODE }, listTimesUpTo(readTestTime(), 3, 1), { getSource });
  for (const head of [7, 15]) {
    fixture.node.setHead(head);
    const { exit, stdout } = await fixture.cli('backup', '--node', CHAIN);
    if (exit !== 0) throw new Error(stdout);
    time += 60_000;
  }
  const configured = await loadTestContext({ cwd, clock: { now } });
  await syncSecondVault({ ...configured, vault }, configured.signal, {});
  await cli('verify', '--all');

  /** With `isNamed`, like `--vault` and `--public-key`. */
  const openConsole = async ({ isNamed = false, offline = true } = {}) => {
    const access = isNamed ? { vault: 'vault', publicKey: ['public-key.pem'] } : {};
    const ctx = await loadTestContext({ cwd, clock: { now } }, access);
    const formatCommand: typeof ctx.formatCommand = (argv, options) =>
      ['ledgerhold', ...argv, ...(options?.vault ? ['--vault vault --public-key public-key.pem'] : [])].join(' ');
    const service = await openVaultConsole({ ...ctx, formatCommand }, { allowActions: true, offline });

    const read = async <Name extends ViewName>(name: Name, query: object = {}) =>
      (await service.readView(name, query)).data as ViewData<Name>;
    const act = async (action: object): Promise<OutcomeJson | null | undefined> => {
      const { id } = service.startAction(action);
      await service.waitUntilIdle();
      return (await service.readState()).jobs.find((job) => job.id === id)?.outcome;
    };
    return { service, read, act };
  };

  /** Resolves to the periodic check of `serve`, which resolves to the alarms that are then raised. */
  const startMonitor = async () => {
    const ctx = await loadTestContext({ cwd, clock: { now } });
    const { ports } = await prepareServe(ctx);
    return async () => {
      await refreshAlarms({ ...ports, pause: async () => {} }, ctx.signal);
      return ports.alarms.listRaised().map(({ alarm, node }) => `${alarm} ${node}`);
    };
  };

  return {
    ...fixture,
    cli,
    keys,
    vault,
    now,
    openConsole,
    startMonitor,
    wait: (seconds: number) => void (time += seconds * 1000),
    listKeys: async () => (await readdir(join(cwd, 'vault'), { recursive: true })).toSorted(),
    /** Replaces a file of the site, or deletes it. */
    async replace(path: string, bytes: Uint8Array | undefined) {
      await rm(join(cwd, path), { force: true });
      if (bytes !== undefined) await writeFile(join(cwd, path), bytes);
    },
  };
}
export type DamageSite = Awaited<ReturnType<typeof startDamageSite>>;
export type SiteConsole = Awaited<ReturnType<DamageSite['openConsole']>>;
