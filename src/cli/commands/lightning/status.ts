import type { Command } from 'commander';
import { ReplicaHealthJson, toReplicaHealthJson } from '../../../features/lightning/use-cases/json.ts';
import { queryReplicaHealth, type ReplicaHealth } from '../../../features/lightning/use-cases/status.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CommandResult, HandlerFactory } from '../../command.ts';
import { formatReplicaHealth } from '../../render/lightning/status.ts';
import { LIGHTNINGD_ARGUMENTS } from './options.ts';

const EXITS = { IN_STEP: 0, FAULT: 1, NOTHING_YET: 3, NODE_AWAY: 4 } as const;

export function defineStatus(command: Command, act: HandlerFactory): void {
  command
    .description('show the replica’s version, the latency of a change, and whether a restore would work')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(async (cli, _, args) => toStatusResult(await queryReplicaHealth(createBaseContext(cli), { args }))));
}

export const toStatusResult = (health: ReplicaHealth): CommandResult => ({
  exit: EXITS[health.status],
  code: health.status === 'FAULT' ? health.fault.code : health.status,
  data: toReplicaHealthJson(health),
  schema: ReplicaHealthJson,
  text: formatReplicaHealth(health),
});
