import { type Command, InvalidArgumentError } from 'commander';
import { ShipJson, toShipJson } from '../../../features/lightning/use-cases/json.ts';
import { type ShipRequest, shipToVault } from '../../../features/lightning/use-cases/ship.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { parseAmountOfTime } from '../../durations.ts';
import { formatShipResult } from '../../render/lightning/results.ts';
import { parseHours } from './options.ts';

export function defineShip(command: Command, act: HandlerFactory): void {
  command
    .description('copy the changes of a replica on this machine to a vault, until stopped')
    .requiredOption('--node <name>', 'the node’s name on the replica')
    .requiredOption('--vault <url>', 'a path, s3://bucket/prefix, gs://… or azure://…')
    .requiredOption('--recipient <age1...>', 'age public keys to encrypt the changes for')
    .option('--folder <path>', 'the replica’s folder', 'lightning-replica')
    .option('--every <seconds>', 'how often to copy new changes', parseIntervalSeconds, 60)
    .option('--check-every <hours>', 'how often to verify the vault: new files, and some older ones', parseHours, 24)
    .option('--once', 'exit as soon as the vault has everything')
    .action(act(runShipToVault));
}

async function runShipToVault(cli: CliContext, request: ShipRequest): Promise<CommandResult> {
  const result = await shipToVault(createBaseContext(cli), request);
  const exit = result.status === 'SHIPPED' ? 0 : 1;
  return { exit, code: result.status, data: toShipJson(result), schema: ShipJson, text: formatShipResult(result) };
}

function parseIntervalSeconds(text: string): number {
  const number = parseAmountOfTime(text, 1);
  if (!(number >= 1 && number <= 86_400)) throw new InvalidArgumentError('it must be from 1 to 86400 seconds.');
  return number;
}
