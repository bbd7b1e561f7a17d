import type { Command } from 'commander';
import { ReplicaHealthJson, toReplicaHealthJson } from '../../../features/lightning/use-cases/json.ts';
import { queryReplicaHealth, type ReplicaHealth } from '../../../features/lightning/use-cases/status.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CommandResult, HandlerFactory } from '../../command.ts';
import { formatReplicaDetails, formatReplicaHealth } from '../../render/lightning/status.ts';
import { LIGHTNINGD_ARGUMENTS } from './options.ts';

const EXITS = { IN_STEP: 0, FAULT: 1, NOTHING_YET: 3, NODE_AWAY: 4 } as const;

export function defineStatus(command: Command, act: HandlerFactory): void {
  command
    .description('show whether the replica has every change, and whether a restore would work')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(
      act(async (cli, _, args) => toStatusResult(await queryReplicaHealth(createBaseContext(cli), { args }), args)),
    );
}

export const toStatusResult = (health: ReplicaHealth, args: readonly string[]): CommandResult => ({
  exit: EXITS[health.status],
  code: health.status === 'FAULT' ? health.fault.code : health.status,
  data: toReplicaHealthJson(health),
  schema: ReplicaHealthJson,
  text: formatReplicaHealth(health, args),
  details: formatReplicaDetails(health.replica),
});
