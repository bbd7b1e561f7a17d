import { setImmediate } from 'node:timers/promises';
import type { ViewData, ViewName } from '#features/console/contract.ts';
import type { ConsoleService } from '#features/console/service.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { createTestVaultContext } from '../context.ts';
import type { ToyVault } from './toy-vault.ts';

/** The console of a vault in memory, as with `--vault` and `--public-key`, on a clock that the test moves. */
export async function openToyConsole({ vault, keys }: ToyVault, start: Date, allowActions = false) {
  let now = start.getTime();
  const clock = { now: () => new Date(now) };
  const ctx = createTestVaultContext({ cwd: '/', clock }, { vault: 'vault', publicKey: [keys.publicKey] });
  const formatCommand: typeof ctx.formatCommand = (argv, options) =>
    ['ledgerhold', ...argv, ...(options?.vault === undefined ? [] : ['--vault', options.vault])].join(' ');
  const service: ConsoleService = await openVaultConsole(
    { ...ctx, formatCommand, openVault: async () => vault },
    { allowActions },
  );
  return {
    service,
    clock,
    wait(seconds: number) {
      now += seconds * 1000;
    },
    read: async <Name extends ViewName>(name: Name, query: object = {}) =>
      (await service.readView(name, query)).data as ViewData<Name>,
  };
}

/** The vault's requests for two minutes in which people watch the Overview. Their polls are spread evenly. */
export async function countViewersRequests(toy: ToyVault, now: Date, viewers: number): Promise<number> {
  const { service, read, wait } = await openToyConsole(toy, now);
  const poll = async (times: number, pauseSeconds: number) => {
    for (let n = 0; n < times; n += 1) {
      wait(pauseSeconds);
      await service.readState({ name: `viewer-${n % viewers}`, role: 'viewer' });
      await Promise.all([read('overview'), read('days')]);
      // Waits for what is read in the background.
      for (let seen = -1; seen !== toy.vault.requests; await setImmediate()) seen = toy.vault.requests;
    }
  };
  await poll(1, 0);
  const seconds = (await service.readState()).pollMs / 1000;
  return toy.vault.count(() => poll((120 / seconds) * viewers, seconds / viewers));
}
