import type { ViewData, ViewName } from '../../../src/features/console/contract.ts';
import type { ConsoleService } from '../../../src/features/console/service.ts';
import { openVaultConsole } from '../../../src/features/console/vault-console.ts';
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
