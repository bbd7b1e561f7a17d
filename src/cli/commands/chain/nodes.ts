import { type Command, InvalidArgumentError, Option } from 'commander';
import { ChainSettings } from '#core/chain/settings.ts';
import { listChainSchedules, setChainSchedule } from '#features/backup/chain/schedules.ts';
import { ChainScheduleJson, ChainSchedulesJson } from '#features/backup/chain/schedules-json.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatChainSchedule, formatChainSchedules } from '../../render/chain/schedules.ts';
import { defineMaintenance } from '../maintenance.ts';

interface SetOptions {
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly timesADay?: ChainSettings['timesADay'];
}

export function define(command: Command, act: HandlerFactory): void {
  defineMaintenance(command, act);
  command.command('list').description('show each chain’s backup schedule, and who set it').action(act(runNodesList));
  command
    .command('set')
    .description(
      'change a chain’s backup schedule in the vault, from the next scheduled time on; omitted settings are kept',
    )
    .argument('<node>', 'a chain in the config')
    .addOption(new Option('--enable', 'turn scheduled backups on').conflicts('disable'))
    .option('--disable', 'turn scheduled backups off')
    .option('--times-a-day <n>', 'the number of backups a day, 1 to 4', parseTimesADay)
    .action(act<SetOptions>(runNodesSet));
}

function parseTimesADay(text: string): ChainSettings['timesADay'] {
  const parsed = ChainSettings.shape.timesADay.safeParse(Number(text));
  if (parsed.success) return parsed.data;
  throw new InvalidArgumentError('it must be 1, 2, 3 or 4.');
}

async function runNodesList(cli: CliContext): Promise<CommandResult> {
  const schedules = await listChainSchedules(await loadContext(cli));
  return {
    exit: 0,
    code: schedules.nodes.length === 0 ? 'NO_CHAINS' : 'NODES',
    data: { ...schedules },
    schema: ChainSchedulesJson,
    text: formatChainSchedules(schedules),
  };
}

async function runNodesSet(
  cli: CliContext,
  { enable, disable, timesADay }: SetOptions,
  [node = '']: readonly string[],
): Promise<CommandResult> {
  const enabled = disable === true ? false : enable;
  const schedule = await setChainSchedule(await loadContext(cli), { node, enabled, timesADay });
  return {
    exit: 0,
    code: schedule.enabled ? 'ENABLED' : 'DISABLED',
    data: { ...schedule },
    schema: ChainScheduleJson,
    text: [formatChainSchedule(schedule)],
  };
}
