import { type Command, InvalidArgumentError } from 'commander';
import { MAX_COPY_SECONDS } from '#core/restore/database-copy.ts';
import { type CopyRequest, copyBackup, RestoreCopyJson } from '#features/restore/kinds/rds/copy/copy.ts';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { Seconds } from '#protocols/schema/values.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { parseDuration } from '../../options/durations.ts';
import { formatCopy } from '../../render/restore/copy.ts';
import { loadRestoreVaultContext } from './context.ts';

interface CopyFlags extends VaultAccess, Omit<CopyRequest, 'securityGroups' | 'seconds'> {
  readonly securityGroup?: readonly string[];
  readonly for?: number;
  /** An option of `restore`, which `restore copy` inherits. */
  readonly only?: string;
}

export function defineCopy(restore: Command, act: HandlerFactory): void {
  restore
    .command('copy')
    .description('restore a node’s databases in RDS beside the running ones, to read them; for a dump, print how')
    .option('--at <time>', 'instead of a backup: this time, by the transaction logs, or `latest`')
    .option('--security-group <id...>', 'required for RDS: the groups that say who can reach the copy', addGroups)
    .option('--for <time>', 'when the stack deletes the copy, at most 30 days; default: 8 hours', (text) =>
      parseDuration(text, Seconds, MAX_COPY_SECONDS),
    )
    .option(
      '--use <choice...>',
      'what the copy gets, as [COMPONENT:]NEED=VALUE; NEED is instance-class or subnet-group',
    )
    .action(act<CopyFlags>(runCopy));
}

function addGroups(text: string, earlier: readonly string[] = []): string[] {
  const groups = text.split(',').flatMap((each) => each.trim().toLowerCase() || []);
  if (groups.length === 0 || groups.some((id) => !/^sg-[0-9a-f]+$/.test(id)))
    throw new InvalidArgumentError('write the id of a security group, such as sg-0123456789abcdef0, and not its name.');
  return [...earlier, ...groups];
}

async function runCopy(cli: CliContext, flags: CopyFlags): Promise<CommandResult> {
  if (flags.only !== undefined)
    throw new UsageError('a copy has all of a node’s databases in RDS', 'Leave out --only.');
  assertSetBelongsToNode(flags.node, flags.set);

  const request = { ...flags, securityGroups: flags.securityGroup ?? [], seconds: flags.for };
  const result = await copyBackup(await loadRestoreVaultContext(cli, flags), request);
  const code = result.copy === null ? 'NO_COPY_NEEDED' : 'COPIED';
  return {
    exit: 0,
    code,
    data: result,
    schema: RestoreCopyJson,
    text: formatCopy(result, cli.renderAdvice),
    isDocument: true,
  };
}
