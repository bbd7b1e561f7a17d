import { type Command, Option } from 'commander';
import { NotifyTestJson, sendTestNotifications, toNotifyTestJson } from '#features/serve/notifications/send-test.ts';
import { sendTestThroughStack } from '#features/serve/notifications/test-stack.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { getExitCode, pickWorstExitCode } from '../exit-codes.ts';
import { formatNotifyTest } from '../render/notify.ts';

const RECEIVERS = ['slack', 'teams', 'pagerDuty', 'webhook', 'command', 'emails'];

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('test')
    .description('raise and clear a test alarm at each receiver under `notify`; with --stack, send a test message')
    .addOption(new Option('--only <receiver>', 'only this receiver').choices(RECEIVERS))
    .action(act(runNotifyTest));
}

async function runNotifyTest(cli: CliContext, { only }: { readonly only?: string }): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const { stack } = ctx;
  const tests = await (stack === undefined ? sendTestNotifications(ctx, only) : sendTestThroughStack(ctx, stack, only));
  const exit = pickWorstExitCode(tests.map(({ error }) => (error === undefined ? 0 : getExitCode(error))));
  return {
    exit,
    code: exit === 0 ? 'SENT' : 'NOT_SENT',
    data: toNotifyTestJson(tests),
    schema: NotifyTestJson,
    text: formatNotifyTest(tests, cli.renderAdvice, stack !== undefined),
  };
}
