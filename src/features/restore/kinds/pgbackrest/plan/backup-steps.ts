import type { SetNode } from '#config/nodes.ts';
import { getPhysicalBackupId } from '#core/kinds/kinds.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { LoggedServer } from '#core/restore/server-steps.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { findPgBackRestReference } from '#core/sets/pgbackrest.ts';
import { findPgBackRestConfig } from './servers.ts';

/** The servers that are restored to the end of their pgBackRest backups, and replay no later log. */
export function listBackupServers(plan: RestorePlan, manifest: Manifest, node: SetNode | undefined): LoggedServer[] {
  const names = plan.components.map(({ component }) => component);
  const byBackup = Map.groupBy(names, (component) => getPhysicalBackupId(manifest, component));
  return [...byBackup.values()].flatMap((parts) => {
    const [first = ''] = parts;
    const reference = findPgBackRestReference(manifest, first);
    if (reference === undefined) return [];
    const { stanza, repo, label } = reference;
    // An earlier restore may have given the server another folder.
    const { data } = findPgBackRestConfig(node?.components ?? {}, first) ?? reference;
    const recovery = { repo, backup: label, stop: 'immediate' } as const;
    return [{ stanza, data, parts, recovery, at: Date.parse(manifest.sealedAt) }];
  });
}
