import type { Command } from 'commander';
import { formatPositionDrop } from '#core/sets/rollback.ts';
import { AcceptRollbackJson, acceptRollback } from '#features/restore/records/accept-rollback.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';

export function define(command: Command, act: HandlerFactory): void {
  command.option('--node <name>', 'the node; default: the only one').action(act(runAcceptRollback));
}

async function runAcceptRollback(cli: CliContext, request: { readonly node?: string }): Promise<CommandResult> {
  const data = await acceptRollback(await loadContext(cli), request);
  const result = { exit: 0, data, schema: AcceptRollbackJson } as const;
  if (data.accepted.length === 0 && data.replaced === undefined)
    return { ...result, code: 'NO_ROLLBACK', text: [`${data.node} has no rollback to accept.`] };
  const text = data.accepted.map(
    ({ set, drops }) =>
      `Accepted the rollback of ${data.node}: ${drops.map(formatPositionDrop).join(', ')}. Retention may now remove ${set}, the last backup from before it.`,
  );
  if (data.replaced !== undefined)
    text.push(
      `Accepted that ${data.replaced.drops.map(formatPositionDrop).join(', ')}. A recovery of ${data.node} can now use its transaction log.`,
      `The backups up to ${data.replaced.set} are kept until a backup shows the same identity and no lower position. If the node has no probe, run this again after its next backup.`,
    );
  return { ...result, code: 'ACCEPTED', text };
}
