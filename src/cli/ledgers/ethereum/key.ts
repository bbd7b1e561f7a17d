import type { Command } from 'commander';
import type { VaultAccess } from '#features/shared/context.ts';
import { RestoredKeyJson, type RestoreKeyRequest, restoreKey } from '#ledgers/ethereum/restore/restore-key.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadRestoreVaultContext } from '../../commands/restore/context.ts';
import { formatRestoredKey } from './render/key.ts';

export function defineKey(restore: Command, act: HandlerFactory): void {
  restore
    .command('key')
    .description('write the key of a chain’s validator to a new file, or to a new secret in AWS Secrets Manager')
    .argument('[key]', 'the name or ARN of its secret, or the validator; default: the only key')
    .option('--to-secret <name>', 'the new secret; one that exists is never changed')
    .option('--hex', 'convert the key to the digits that a client reads from its key file')
    .option('--key-version <number>', 'the version of the key’s record; default: the newest that was a validator’s')
    .action(act(runRestoreKey));
}

async function runRestoreKey(
  cli: CliContext,
  flags: RestoreKeyRequest & VaultAccess,
  [key]: readonly string[],
): Promise<CommandResult> {
  const result = await restoreKey(await loadRestoreVaultContext(cli, flags), { ...flags, key });
  const text = formatRestoredKey(result, flags.toSecret !== undefined);

  return { exit: 0, code: 'KEY_RESTORED', data: result, schema: RestoredKeyJson, text };
}
