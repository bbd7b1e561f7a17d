import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import { KEY_DATABASES_NOTE } from '#core/sets/key-databases.ts';
import type { Manifest } from '#core/sets/manifest.ts';

export const toKeyDatabaseFinding = (node: string, component: string, database: string): CheckFinding => ({
  ...toWarnFinding(
    'KEY_DATABASE_LEFT_OUT',
    `the database ${database} on the server of ${node}/${component} is in no backup, and can hold private keys that exist nowhere else`,
    'Add it to the node’s `components` with `role: app`, and for a Wallet Gateway also its other database. Give another node’s database its own node. If it needs no backup, add it to `ignoreDatabases`.',
  ),
  alarm: 'IDENTITIES_MISSING',
  occurrence: database,
  subject: node,
});

/** What a backup's dumps have seen beside their databases. An archive's servers are also in whole snapshots. */
export function listLeftOutKeyDatabases(backup: Manifest, ignored: readonly string[]): CheckFinding[] {
  const { node, components, facts } = backup;
  const hasParticipant = components.some(({ role }) => role === 'participant');
  if (!hasParticipant || findArchivedNode(backup) !== undefined) return [];

  const taken = components.flatMap(({ component }) => {
    const quoted = /^CREATE DATABASE "((?:[^"]|"")*)"/.exec(facts[`${component}.database`] ?? '')?.[1];
    return quoted?.replaceAll('""', '"') ?? [];
  });
  const seenBy = new Map(
    components.flatMap(({ component }) =>
      (facts[`${component}.${KEY_DATABASES_NOTE}`]?.split('\n') ?? []).map((name) => [name, component] as const),
    ),
  );
  return [...seenBy]
    .filter(([name]) => !taken.includes(name) && !ignored.includes(name))
    .map(([name, component]) => toKeyDatabaseFinding(node, component, name));
}
