import type { Command } from 'commander';
import { AcceptNoPruningJson, acceptNoPruning } from '#ledgers/canton/restore/accept-no-pruning.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';

export function define(command: Command, act: HandlerFactory): void {
  command.option('--node <name>', 'the node; default: the only one').action(act(runAcceptNoPruning));
}

async function runAcceptNoPruning(cli: CliContext, request: { readonly node?: string }): Promise<CommandResult> {
  const data = await acceptNoPruning(await loadContext(cli), request);
  const result = { exit: 0, data, schema: AcceptNoPruningJson } as const;
  if (data.accepted.length === 0)
    return { ...result, code: 'NOT_SUSPENDED', text: [`No recovery has left the pruning of ${data.node} suspended.`] };

  const text = data.accepted.map(
    ({ component }) => `The warning about ${data.node}/${component} has ended. No recovery will put its schedule back.`,
  );
  return { ...result, code: 'ACCEPTED', text };
}
