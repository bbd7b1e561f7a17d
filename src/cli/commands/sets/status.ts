import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { createCachedExternalStateReader } from '../../../features/status/network/external-state.ts';
import { StatusJson, toStatusJson } from '../../../features/status/network/json.ts';
import { readNetworkStatus } from '../../../features/status/network/status.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatNetworkStatus } from '../../render/sets/status.ts';

interface Options {
  readonly watch?: boolean;
}

/** How often `--watch` refreshes. Not more often, because each refresh of an S3 vault costs several requests. */
const WATCH_INTERVAL_MS = 5000;

export function define(command: Command, act: HandlerFactory): void {
  command.option('--watch', 'refresh every 5 seconds until Ctrl-C').action(act<Options>(runStatus));
}

async function runStatus(cli: CliContext, { watch }: Options): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const readExternalState = createCachedExternalStateReader(ctx);
  for (;;) {
    const result = await readNetworkStatus(ctx, { readExternalState });
    const text = formatNetworkStatus(result);
    if (watch !== true || !(await cli.redraw(text))) {
      return { exit: 0, code: result.status, data: toStatusJson(result), schema: StatusJson, text };
    }
    await sleep(WATCH_INTERVAL_MS, undefined, { signal: cli.signal });
  }
}
