import { type DatabaseReader } from '#core/aws/probe.ts';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import type { DatabaseClient } from '#io/postgres/servers/clients.ts';
import type { RunCondition, RunState } from '../contracts/recovery.ts';
import { isOverruled } from '../shared/confirmations.ts';

/** The programs with which a person looks into a restored database. */
const SQL_CONSOLE = /^(psql|pgcli|pgAdmin|DBeaver|DataGrip|TablePlus)/;

export const mayBeNode = ({ mayWrite, program = '' }: DatabaseClient): boolean =>
  mayWrite && !SQL_CONSOLE.test(program);

export const isInUse = async (database: DatabaseReader): Promise<boolean> =>
  (await database.listClients()).some(mayBeNode);

/**
 * Refuses before the stop if a client that is not the node would block the restore. `listBlocking` resolves to the
 * reason if the clients cannot be seen: a dry run reports that, and a run leaves it to its stop step.
 */
export const requireNoOtherClients = (
  id: string,
  node: string,
  listBlocking: (run: RunState) => Promise<readonly DatabaseClient[] | string>,
): RunCondition => ({
  id,
  title: `no monitoring agent or SQL console blocks the restore of ${node}`,
  read: async (run) => {
    const clients = await listBlocking(run);
    if (typeof clients === 'string') return run.isDryRun === true ? cannotTell(clients) : DONE;
    const others = clients.filter((client) => !client.ours && (client.isOutsider === true || !mayBeNode(client)));
    return others.length === 0 || isOverruled(run, id)
      ? DONE
      : notDone(`its databases are in use by ${others.map(({ text }) => text).join(', ')}`);
  },
  remedy: `Disconnect these clients until the restore has finished, and run this again. If they stop together with ${node}, add --done ${id} instead.`,
});
