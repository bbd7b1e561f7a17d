import { type Command, Option } from 'commander';
import { MAX_MAINTENANCE_SECONDS } from '#core/alarms/maintenance.ts';
import {
  announceMaintenance,
  endMaintenance,
  MaintenanceJson,
  type MaintenanceRequest,
} from '#features/backup/maintenance.ts';
import { PageDeadline, readPageDeadlines } from '#features/checks/page-deadlines.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { parseDuration } from '../options/durations.ts';
import { formatAnnouncedMaintenance, formatEndedMaintenance } from '../render/maintenance.ts';

interface NodeFlags {
  readonly node?: readonly string[];
}
type Flags = NodeFlags & Omit<MaintenanceRequest, 'nodes'>;

export const AnnouncedMaintenanceJson = MaintenanceJson.extend({ pageDeadlines: PageDeadline.array() });

const NODE_OPTION = ['--node <name...>', 'the same as the argument'] as const;

export function defineMaintenance(command: Command, act: HandlerFactory): void {
  command
    .command('maintenance')
    .description('announce planned work: scheduled backups and alarms about missing ones wait until it ends')
    .argument('[node...]', 'default: all nodes')
    .option(...NODE_OPTION)
    .requiredOption('--reason <text>', 'what is done; `status` and the report show it')
    .addOption(
      new Option('--for <time>', `how long it lasts, such as 2h; at most ${MAX_MAINTENANCE_SECONDS / 3600} hours`)
        .argParser((text) => parseDuration(text))
        .conflicts('until'),
    )
    .option('--until <time>', 'when it ends, such as 18:00 or 2026-11-21T08:00, by default in the config’s time zone')
    .action(act<Flags>(runAnnounce));
  command
    .command('end-maintenance')
    .description('end maintenance early; the scheduler then takes a backup')
    .argument('[node...]', 'default: all nodes')
    .option(...NODE_OPTION)
    .action(act<NodeFlags>(runEnd));
}

async function runAnnounce(cli: CliContext, flags: Flags, args: readonly string[]): Promise<CommandResult> {
  const nodes = [...args, ...(flags.node ?? [])];
  const ctx = await loadContext(cli);
  const maintenance = await announceMaintenance(ctx, { ...flags, nodes });
  const announced = maintenance.map(({ node }) => node);
  const pageDeadlines = await readPageDeadlines(ctx, announced);
  const text = formatAnnouncedMaintenance(
    maintenance,
    pageDeadlines[0],
    ctx.config.timeZone,
    ctx.formatCommand(['nodes', 'end-maintenance', ...nodes]),
  );
  return { exit: 0, code: 'ANNOUNCED', data: { maintenance, pageDeadlines }, schema: AnnouncedMaintenanceJson, text };
}

async function runEnd(cli: CliContext, { node = [] }: NodeFlags, args: readonly string[]): Promise<CommandResult> {
  const maintenance = await endMaintenance(await loadContext(cli), [...args, ...node]);
  const code = maintenance.length === 0 ? 'NO_MAINTENANCE' : 'ENDED';
  return { exit: 0, code, data: { maintenance }, schema: MaintenanceJson, text: formatEndedMaintenance(maintenance) };
}
