import { NodeName } from '#core/names.ts';
import type { RecordedSchedule } from '#core/time/recorded-schedule.ts';
import { toSlot } from '#core/time/schedule.ts';
import { serveOnce } from '#features/serve/serve.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { runToyBackup } from './sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from './status-folder.ts';

export const OTHER_NODE = SET_NODE.replace('toy-1', 'toy-2');
export const SECOND_FOLDER = 'secondVault: { folder: ./second }';

/** A folder in which `serve --once` runs as from cron, for the nodes toy-1 and toy-2. Times are hours after `BACKED_UP_AT`. */
export function useTwoNodes() {
  const folder = useStatusFolder();
  const getTime = (hours: number) => new Date(BACKED_UP_AT.getTime() + hours * 3_600_000);
  const backUp = (node: string, hours: number, schedule?: RecordedSchedule) => {
    const fixture = { vault: folder.openVault(), keys: folder.keys, now: () => getTime(hours) };
    return runToyBackup(fixture, toSlot(getTime(hours)), { node: NodeName.parse(node), ...(schedule && { schedule }) });
  };

  return {
    ...folder,
    backUp,
    getTime,
    getDump: (vault: string, node: string, hours: number) =>
      folder.resolve(`${vault}/sets/${node}/runs/${toSlot(getTime(hours))}/1/app.bin`),
    /** Backs up the enabled nodes first, because nothing listens at their addresses. */
    async serve(nodes: readonly string[], hours: number, more = SECOND_FOLDER) {
      const events: ProgressEvent[] = [];
      const ctx = await folder.load(nodes, { hours, more, events });
      for (const { name } of ctx.config.nodes.filter(({ enabled }) => enabled)) await backUp(name, hours);

      const result = await serveOnce(ctx);
      const changes = events.flatMap(({ message }) => /^\S+: [A-Z_]+ (?:raised|cleared)/.exec(message) ?? []);
      // Toy backups do not fit the config's databases.
      return { ...result, ctx, notified: changes.filter((line) => !/RPO_EXCEEDED|SET_UNPROVEN/.test(line)) };
    },
  };
}
