import {
  findPgBackRestReference,
  formatPgBackRestId,
  PGBACKREST_BACKUP,
  parsePgBackRestReading,
} from '../sets/pgbackrest.ts';
import { createViolation } from '../verify/proof.ts';
import type { BackupKind } from './kind.ts';

export const PGBACKREST: BackupKind = {
  title: 'pgBackRest backup',
  place: 'pgBackRest',
  contents: [PGBACKREST_BACKUP],
  findId: (backup, { component }) => {
    const reference = findPgBackRestReference(backup, component);
    return reference && formatPgBackRestId(reference);
  },
  ownsId: (id) => id.startsWith('pgbackrest:'),
  keptBy: 'janitor',
  readBy: 'repository',
  test: 'recover',
  copy: 'none',
  // The label of an incremental backup begins with that of its full backup.
  getBase: (id) => id.replace(/_[^/]*$/, ''),
  outside: {
    key: 'the repository’s passphrase',
    claim: { code: 'PGBACKREST', text: 'that PostgreSQL starts on pgBackRest’s backups: a restore test shows it' },
    unseenCode: 'SNAPSHOT_UNSEEN',
    describeLoss: (id, names) =>
      createViolation(
        'SNAPSHOT_MISSING',
        id,
        `${id}, the backup of ${names}, or one that it depends on, has expired or vanished`,
      ),
    parseReading: parsePgBackRestReading,
  },
};
