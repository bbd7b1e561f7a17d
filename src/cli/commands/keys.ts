import { type Command, Option } from 'commander';
import { createNextSigningKey, SigningKeyJson, type SigningKeyRequest } from '#features/keys/rotate-signing-key.ts';
import { describeConfig } from '#features/shared/config.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { formatKeyRotationNextSteps } from '../render/keys.ts';

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('rotate')
    .description('create the next signing key, and sign it with the current one; the config does not change')
    .option('--key-file <file>', 'the next private key, created if it is missing; default: next to the current one')
    .addOption(new Option('--kms <key>', 'use this key in KMS as the next one, by ARN or alias').conflicts('keyFile'))
    .action(act<SigningKeyRequest>(runKeysRotate));
}

async function runKeysRotate(cli: CliContext, flags: SigningKeyRequest): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const result = await createNextSigningKey(ctx, flags);
  return {
    exit: 0,
    code: 'ENDORSED',
    data: result,
    schema: SigningKeyJson,
    text: formatKeyRotationNextSteps(result, describeConfig(ctx)),
    details: [`current key  ${result.from}`, `next key     ${result.to}`],
  };
}
