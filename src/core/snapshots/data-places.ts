import type { Manifest } from '../sets/manifest.ts';
import { getPhysicalBackupId, isPgBackRestId } from '../sets/pgbackrest.ts';
import { isSnapshotReferenceKey } from './janitor.ts';

/** Where data is that the vault only refers to. Nothing but a restore reads a snapshot of RDS or of a volume. */
export type OutsidePlace = 'pgbackrest' | 'snapshot';

/** Empty if the vault has all data of these components. */
export const listOutsidePlaces = (backup: Pick<Manifest, 'facts' | 'components'>): OutsidePlace[] =>
  backup.components.flatMap(({ component, artifacts }): OutsidePlace[] => {
    const id = getPhysicalBackupId(backup, component);
    if (id !== undefined) return [isPgBackRestId(id) ? 'pgbackrest' : 'snapshot'];
    return artifacts.some(isSnapshotReferenceKey) ? ['snapshot'] : [];
  });
