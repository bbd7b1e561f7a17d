import { GENERATION_ROLES, type Generation, parseGeneration, selectLatestGenerations } from '#core/sets/generations.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isCanton37OrLater, SCHEMA_NOTE } from './schema.ts';
import { getBackupSynchronizers } from './synchronizers.ts';

/** For Canton 3.7. Source: `ProtocolVersion.scala`. */
export const OLDEST_PROTOCOL = 36;

type NotedBackup = Pick<Manifest, 'components' | 'facts'>;

export const getSchemaVersion = ({ facts }: NotedBackup, component: string): string | undefined =>
  facts[`${component}.${SCHEMA_NOTE.version}`];

function listOwnGenerations(backup: NotedBackup, component: string): Generation[] {
  const ids = [...getBackupSynchronizers(backup, component), backup.facts[`${component}.historyScope`]];
  return selectLatestGenerations(ids.flatMap((id) => parseGeneration(id) ?? []));
}

/** The version `dev` is later than any number. */
const getProtocolVersion = ({ id }: Generation): number => Number(/::(\d+)-\d+$/.exec(id)?.[1] ?? Infinity);

/** Of the synchronizers that a component was on, without those that an upgrade had replaced. */
export const listProtocolVersions = (backup: NotedBackup, component: string): number[] =>
  listOwnGenerations(backup, component).map(getProtocolVersion);

/**
 * Canton 3.7 migrates a database before it refuses that database's protocol version, and earlier releases cannot use
 * the new schema. So no release runs a backup from after such a start.
 */
export function explainPrematureUpgrade(backup: NotedBackup): string | undefined {
  const all = backup.components.flatMap(({ component }) => listOwnGenerations(backup, component));
  const latest = selectLatestGenerations(all).map(({ id }) => id);

  for (const { component, role } of backup.components) {
    if (!isCanton37OrLater(getSchemaVersion(backup, component))) continue;

    // A replaced sequencer or mediator need not start. A participant needs only one of its synchronizers.
    const needed = listOwnGenerations(backup, component).filter(
      ({ id }) => !GENERATION_ROLES.includes(role) || latest.includes(id),
    );
    const version = Math.max(...needed.map(getProtocolVersion));
    if (needed.length > 0 && version < OLDEST_PROTOCOL)
      return `its ${component} was upgraded to Canton 3.7 or later, which cannot run its protocol version ${version}`;
  }
  return undefined;
}
