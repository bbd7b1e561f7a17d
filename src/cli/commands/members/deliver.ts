import type { Command } from 'commander';
import { type DeliverRequest, runDelivery } from '#features/members/deliver.ts';
import { DeliverJson, toDeliverJson } from '#features/members/json.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatDelivery } from '../../render/members/delivery.ts';

const EXITS = {
  STARTED: 0,
  DELIVERED: 0,
  NOBODY_TO_DELIVER_TO: 0,
  DAMAGED: 1,
  VAULT_BEHIND: 1,
  TAMPERED: 1,
  MEMBER_FAILED: 4,
  MEMBER_SUSPENDED: 5,
} as const;

export function define(command: Command, act: HandlerFactory): void {
  command.option('--member <id>', 'only this member; default: all that receive deliveries').action(act(runDeliver));
}

export async function runDeliver(cli: CliContext, request: DeliverRequest): Promise<CommandResult> {
  const result = await runDelivery(await loadContext(cli), request);
  const text = formatDelivery(result, cli.flags.verbose === true, cli.renderAdvice);
  return { exit: EXITS[result.status], code: result.status, data: toDeliverJson(result), schema: DeliverJson, text };
}
