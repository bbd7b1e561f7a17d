import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { OutcomeJson, ViewData, ViewName } from '#features/console/contract.ts';
import { openVaultConsole, type VaultConsoleOptions } from '#features/console/vault-console.ts';
import { startChainCli } from '../chain/cli.ts';
import { loadTestContext } from '../context.ts';

export const CHAIN = 'consortium';
export const MEMBERS = ['bank-a', 'bank-b'];

/** A chain with one backup, and two members with folders that have received it. */
export async function startChainSite(now?: () => Date) {
  const fixture = await startChainCli(200, now);
  const { cwd, node } = fixture;
  let head = 7;
  node.setHead(head);

  /** Runs a command with `--json`, whatever its exit code. */
  const cli = async (...args: string[]) => (await fixture.cli(...args)).json();
  const grow = () => node.setHead((head += 4));

  await fixture.configure(`members:\n${MEMBERS.map((id) => `  - { id: ${id}, folder: ./${id} }\n`).join('')}`);
  await cli('backup');
  for (const member of MEMBERS) {
    await mkdir(join(cwd, member));
    await cli('members', 'add', member, '--deliver');
  }
  await cli('deliver');

  return {
    ...fixture,
    cli,
    grow,
    /** The names of the chain's files below a folder of the site. */
    listChainFiles: async (folder: string) =>
      (await readdir(join(cwd, folder), { recursive: true })).filter((file) => file.endsWith('.rlp.zst')).toSorted(),
    /** Reverses a file's bytes. A second call repairs it. */
    async flipFile(path: string) {
      const file = join(cwd, path);
      await writeFile(file, (await readFile(file)).toReversed(), { mode: 0o644 });
    },
  };
}
export type ChainSite = Awaited<ReturnType<typeof startChainSite>>;

/** The operator's console of a site, without a browser. */
export async function openSiteConsole({ cwd }: ChainSite, now: () => Date, options: Partial<VaultConsoleOptions> = {}) {
  const ctx = await loadTestContext({ cwd, clock: { now } });
  const formatCommand = (argv: readonly string[]) => `ledgerhold ${argv.join(' ')} --config site.yaml`;
  const service = await openVaultConsole({ ...ctx, formatCommand }, { allowActions: true, ...options });
  const read = async <Name extends ViewName>(name: Name, query: object = {}) =>
    (await service.readView(name, query)).data as ViewData<Name>;

  return {
    service,
    read,
    readStanding: async (id: string) => (await read('members')).members.find(({ member }) => member === id)?.standing,
    async act(action: object): Promise<OutcomeJson | null | undefined> {
      const { id } = service.startAction(action);
      await service.waitUntilIdle();
      return (await service.readState()).jobs.find((job) => job.id === id)?.outcome;
    },
  };
}
