import * as z from 'zod';
import { type ListedDatabase, parseRestoreMark } from '#core/restore/state.ts';

export const IgnoredDatabases = z.object({
  ignoreDatabases: z
    .array(z.string().min(1))
    .optional()
    .describe('Databases on this node’s servers that need no backup. `doctor` warns of all others that no node has'),
});

export const TAKE_OR_IGNORE =
  'Add each to the node’s `components` with `role: app` (docs/protocols/canton-apps.md), or to its `ignoreDatabases` if it needs no backup.';

export const SUCCESSOR_ADVICE =
  'If they belong to a successor synchronizer, add them as in docs/protocols/synchronizer.md.';

/** The pods of Splice's Helm charts wait until they can connect to this database, which stays empty. */
export const HELM_DATABASE = 'cantonnet';

/** The templates, and the databases with which a cloud provider manages the server. */
export const isProviderDatabase = (name: string): boolean =>
  /^(template[01]|rdsadmin|cloudsqladmin|azure_(maintenance|sys))$/.test(name);

/** False for the server's and Splice's own databases, and for those that a restore has left, which `status` lists. */
export const mayNeedBackup = ({ name, comment }: Pick<ListedDatabase, 'name' | 'comment'>): boolean =>
  !isProviderDatabase(name) &&
  name !== 'postgres' &&
  name !== HELM_DATABASE &&
  (parseRestoreMark(comment)?.state ?? 'in-place') === 'in-place';
