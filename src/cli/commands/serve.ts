import { type Command, InvalidArgumentError, Option } from 'commander';
import { toSlot } from '#core/time/schedule.ts';
import { ServeJson, toServeJson } from '#features/serve/json.ts';
import type { ListenAddress } from '#features/serve/listener.ts';
import { hostsOnlyConsole, serveOnce, serveUntilAborted } from '#features/serve/serve.ts';
import type { Context } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { getExitCode, pickWorstExitCode } from '../exit-codes.ts';
import { toFailureJson } from '../render/failure.ts';
import { createJsonLogFormat } from '../render/json-log.ts';
import { formatServeResult } from '../render/serve.ts';
import { BACKUP_EXITS } from './sets/backup.ts';
import { getCheckExitCode } from './status-codes.ts';

interface Options {
  readonly once?: boolean;
  readonly listen?: ListenAddress;
  readonly consoleListen?: ListenAddress;
  readonly logFormat?: 'text' | 'json';
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--once', 'do only what is due now, for cron')
    .addOption(
      new Option('--listen <address>', 'serve /metrics and /healthz at HOST:PORT; at :PORT on all interfaces')
        .argParser(parseListenAddress)
        .conflicts('once'),
    )
    .addOption(
      new Option('--console-listen <address>', 'where the config’s `console` listens; default: 127.0.0.1:7780')
        .argParser(parseListenAddress)
        .conflicts('once'),
    )
    .addOption(
      new Option(
        '--log-format <format>',
        'the format of the log on stderr; default: text, or json with --json',
      ).choices(['text', 'json']),
    )
    .action(act<Options>(runServe));
}

function parseListenAddress(text: string): ListenAddress {
  const [, ipv6, host = ipv6, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))?:(\d{1,5})$/i.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535)
    throw new InvalidArgumentError('it must be HOST:PORT or :PORT, such as 127.0.0.1:9464.');
  return { ...(host !== undefined && { host }), port: Number(port) };
}

async function runServe(cli: CliContext, options: Options): Promise<CommandResult> {
  const { once, logFormat } = options;
  const isJsonLog = logFormat === undefined ? cli.flags.json : logFormat === 'json';
  const ctx = await (isJsonLog ? loadContextWithJsonLog(cli) : loadContext(withTimestampedLogLines(cli)));
  if (once !== true) return serveWithConsole(ctx, options);
  const report: Context['report'] = ({ type, message, brief = message }) => ctx.report({ type, message: brief });
  const result = await serveOnce(isJsonLog || cli.flags.json ? ctx : { ...ctx, report });
  const { errors, shortcomings, assessment } = result;
  const alarming = assessment.findings.filter(({ alarm }) => alarm !== undefined);
  const exit = pickWorstExitCode([...errors.map(getExitCode), ...shortcomings.map((each) => BACKUP_EXITS[each])]);
  const mainError = errors.find((error) => getExitCode(error) === exit);
  const code = mainError === undefined ? (shortcomings[0] ?? 'SERVED') : toFailureJson(mainError).code;
  return {
    // A failure of the work keeps its own code, because the findings usually follow from it.
    ...(exit === 0 && alarming.length > 0
      ? { exit: getCheckExitCode(assessment), code: 'NEEDS_ATTENTION' }
      : { exit, code }),
    data: { ...toServeJson(result, mainError), assessment },
    schema: ServeJson,
    text: formatServeResult(result, cli.renderAdvice),
  };
}

async function serveWithConsole(ctx: Context, { listen, consoleListen }: Options): Promise<never> {
  const { console: config } = ctx.config;
  if (config === undefined) {
    if (consoleListen === undefined) return serveUntilAborted(ctx, listen);
    const remedy = 'Add `console` to the config (docs/console.md), or run `ledgerhold console` for yourself.';
    throw new UsageError('--console-listen needs sign-in, which the config does not set up', remedy);
  }
  const { startSharedConsole } = await import('#web/shared-server.ts');
  const starting = startSharedConsole(ctx, config, consoleListen ?? { host: '127.0.0.1', port: 7780 });
  // Without backups to take, a console that cannot start leaves nothing to do.
  if (hostsOnlyConsole(ctx) && (await starting) === undefined)
    throw new UsageError('the console did not start', 'Correct what the log names, and run this again.');
  try {
    return await serveUntilAborted(ctx, listen);
  } finally {
    await (await starting)?.close();
  }
}

async function loadContextWithJsonLog(cli: CliContext): Promise<Context> {
  // An invalid config is logged as JSON too.
  cli.setLogFormat(createJsonLogFormat(cli.clock));
  const ctx = await loadContext(cli);
  const nodes = ctx.config.nodes.map(({ name }) => name);
  cli.setLogFormat(createJsonLogFormat(cli.clock, nodes));
  return ctx;
}

/** Adds the time to each line on stderr, for the log of a service. */
function withTimestampedLogLines(cli: CliContext): CliContext {
  const prefixCurrentTime = (line: string) => `${toSlot(cli.clock.now())} ${line}`;
  return {
    ...cli,
    note: (line) => cli.note(prefixCurrentTime(line)),
    warn: (line) => cli.warn(prefixCurrentTime(line)),
  };
}
