import type { Command } from 'commander';
import { type LedgerCommandRequest, runLedgerCommand } from '#features/restore/ledgers/command.ts';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';

const EXITS = { done: 0, violation: 1, unknown: 3 } as const;

/** Adds a ledger's own subcommands to `parent`, the command that is named after that ledger. */
export function define(parent: Command, act: HandlerFactory): void {
  const ledger = parent.name();
  for (const command of getSetLedger(ledger).commands ?? []) {
    const subcommand = parent.command(command.name).description(command.summary);
    subcommand.option('--node <name>', 'the node, if there are several');
    for (const { flags, about, isRequired } of command.options ?? []) {
      if (isRequired === true) subcommand.requiredOption(flags, about);
      else subcommand.option(flags, about);
    }
    subcommand.action(
      act<LedgerCommandRequest['options']>((cli, options) => runLedgerSubcommand(cli, { ledger, command, options })),
    );
  }
}

async function runLedgerSubcommand(cli: CliContext, request: LedgerCommandRequest): Promise<CommandResult> {
  const { node, set, publicKey } = request.options;
  assertSetBelongsToNode(node, typeof set === 'string' ? set : undefined);
  const ctx = await loadContext(cli, typeof publicKey === 'object' ? { publicKey } : {});
  const { code, data, text, status = 'done' } = await runLedgerCommand(ctx, request);
  return { exit: EXITS[status], code, data, text, schema: request.command.schema };
}
