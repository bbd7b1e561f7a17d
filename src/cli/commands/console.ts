import { once } from 'node:events';
import { type Command, InvalidArgumentError, Option } from 'commander';
import * as z from 'zod';
import type { MemberConsoleOptions } from '#features/console/member-console.ts';
import type { ConsoleService } from '#features/console/service.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { startConsoleServer } from '#web/server.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadVaultContext } from '../context.ts';
import { PUBLIC_KEY_OPTION, VAULT_OPTION } from '../options/options.ts';

interface Options extends VaultAccess, Partial<MemberConsoleOptions> {
  readonly port?: number;
  readonly offline?: boolean;
}

export const ConsoleStoppedJson = z.object({});

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--port <number>', 'the port on 127.0.0.1; default: a free one', parsePort)
    .option('--allow-actions', 'also back up, verify, test and deliver from the page; it never restores or deletes')
    .option('--offline', 'check only the vaults and the config, not the running nodes')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .addOption(new Option('--api <url>', 'for a member: the URL of the members’ API').conflicts('vault'))
    .addOption(new Option('--member <id>', 'for a member: your id in the network').conflicts('vault'))
    .option('--remember <file>', 'for a member: save the copy’s state here, so that verifying detects removed parts')
    .option(
      '--checkpoint <file>',
      'for a member: save what was verified here, so that verifying reads mainly new files',
    )
    .action(act<Options>(runConsole));
}

function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('it must be a number up to 65535.');
}

async function runConsole(cli: CliContext, options: Options): Promise<CommandResult> {
  const service = await openConsole(cli, options);
  const mode = options.allowActions === true ? 'with actions' : 'read-only (--allow-actions changes that)';
  const printLink = (link: string) =>
    void cli.redraw(
      cli.flags.json
        ? [JSON.stringify({ ok: true, code: 'LISTENING', link })]
        : [`The console is running, ${mode}. Ctrl-C stops it.`, 'This link signs you in once:', '', `  ${link}`, ''],
    );
  const server = await startConsoleServer(service, { port: options.port ?? 0, clock: cli.clock, onLink: printLink });
  service.preload();
  if (!cli.signal.aborted) await once(cli.signal, 'abort');
  await server.close();
  await service.waitUntilIdle();
  return { exit: 0, code: 'STOPPED', data: {}, schema: ConsoleStoppedJson, text: ['The console has stopped.'] };
}

async function openConsole(cli: CliContext, options: Options): Promise<ConsoleService> {
  const allowActions = options.allowActions === true;
  const memberOptions = [options.api, options.member, options.remember, options.checkpoint];
  if (memberOptions.every((option) => option === undefined)) {
    const { openVaultConsole } = await import('#features/console/vault-console.ts');
    return openVaultConsole(await loadVaultContext(cli, options), { allowActions, offline: options.offline });
  }
  const { api = cli.env['LEDGERHOLD_API'], member = cli.env['LEDGERHOLD_MEMBER'] } = options;
  if (api === undefined || member === undefined)
    throw new UsageError(`${api === undefined ? '--api' : '--member'} is missing`, 'Give --api URL and --member ID.');
  const { openMemberConsole } = await import('#features/console/member-console.ts');
  return openMemberConsole(createBaseContext(cli), { ...options, api, member, allowActions });
}
