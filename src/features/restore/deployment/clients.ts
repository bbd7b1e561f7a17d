import type { DatabaseClient } from '../../../io/postgres/servers/clients.ts';
import type { RunState } from '../contracts/recovery.ts';
import { listClients, type ReachedDatabase } from './node.ts';

/** The programs with which a person looks into a restored database. */
const SQL_CONSOLE = /^(psql|pgcli|pgAdmin|DBeaver|DataGrip|TablePlus)/;

export const mayBeNode = ({ mayWrite, text }: DatabaseClient): boolean => mayWrite && !SQL_CONSOLE.test(text);

export const isInUse = async ({ ctx }: RunState, { source }: Pick<ReachedDatabase, 'source'>): Promise<boolean> =>
  (await listClients(ctx, source)).some(mayBeNode);
