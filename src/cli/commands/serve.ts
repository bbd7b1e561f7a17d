import { type Command, InvalidArgumentError, Option } from 'commander';
import { toSlot } from '#core/time/schedule.ts';
import { hostsOnlyConsole } from '#features/serve/console-only.ts';
import { ServeJson, toServeJson } from '#features/serve/json.ts';
import type { ListenAddress, Listener } from '#features/serve/listener.ts';
import { serveOnce, serveUntilAborted } from '#features/serve/serve.ts';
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
  const onConfig = (each: Context): void => {
    if (isJsonLog) nameNodesInJsonLog(cli, each);
  };
  if (once !== true) return serveWithConsole(ctx, options, onConfig);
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

/** Each config gets a console of its own, so that nobody keeps a session or a role that the config has ended. */
async function serveWithConsole(first: Context, options: Options, onConfig: (ctx: Context) => void): Promise<never> {
  const { listen, consoleListen } = options;
  if (first.config.console === undefined && consoleListen !== undefined) {
    const remedy = 'Add `console` to the config (docs/console.md), or run `ledgerhold console` for yourself.';
    throw new UsageError('--console-listen needs sign-in, which the config does not set up', remedy);
  }

  let starting: Promise<Listener | undefined> | undefined;
  let closing: Promise<unknown> = Promise.resolve();
  const replaceConsole = async (ctx: Context): Promise<void> => {
    const isFirst = starting === undefined;
    onConfig(ctx);

    // The port is free at once. Only the end of `serve` waits for the actions that are still running.
    const before = await starting;
    closing = Promise.allSettled([closing, before?.close()]);
    starting = startConsole(ctx, consoleListen);

    // Without backups to take, a console that cannot start leaves nothing to do.
    if (isFirst && hostsOnlyConsole(ctx) && (await starting) === undefined)
      throw new UsageError('the console did not start', 'Correct what the log names, and run this again.');
  };

  try {
    return await serveUntilAborted(first, listen, replaceConsole);
  } finally {
    await (await starting)?.close();
    await closing;
  }
}

async function startConsole(ctx: Context, address: ListenAddress | undefined): Promise<Listener | undefined> {
  const { console: config } = ctx.config;
  if (config === undefined) return undefined;

  const { startSharedConsole } = await import('#web/shared-server.ts');
  return startSharedConsole(ctx, config, address ?? { host: '127.0.0.1', port: 7780 });
}

async function loadContextWithJsonLog(cli: CliContext): Promise<Context> {
  // An invalid config is logged as JSON too.
  cli.setLogFormat(createJsonLogFormat(cli.clock));
  const ctx = await loadContext(cli);
  nameNodesInJsonLog(cli, ctx);
  return ctx;
}

function nameNodesInJsonLog(cli: CliContext, { config }: Context): void {
  const nodes = config.nodes.map(({ name }) => name);
  cli.setLogFormat(createJsonLogFormat(cli.clock, nodes));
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
