import { isSnapshotReferenceKey } from '../snapshots/janitor.ts';
import { SNAPSHOT_CONTENT } from '../snapshots/snapshots.ts';
import { createViolation } from '../verify/proof.ts';
import type { BackupKind, BackupParts } from './kind.ts';

/** Each component's reference to its snapshot. */
export const listSnapshotReferences = ({ components }: Pick<BackupParts, 'components'>) =>
  components.flatMap(({ component, artifacts }) =>
    artifacts.filter(isSnapshotReferenceKey).map((artifact) => ({ component, artifact })),
  );

/** Its id is the key of the reference, from which the snapshot's name follows. */
export const RDS = {
  title: 'RDS snapshot',
  place: 'RDS',
  contents: [SNAPSHOT_CONTENT],
  findId: (_, { artifacts }) => artifacts.find(isSnapshotReferenceKey)?.key,
  ownsId: (key) => isSnapshotReferenceKey({ key }),
  keptBy: 'aws',
  readBy: 'nobody',
  test: 'aws',
  copy: 'aws',
  outside: {
    key: 'the database’s KMS key',
    claim: { code: 'SNAPSHOTS', text: 'that the snapshots exist, and their positions: only RDS has them' },
    unseenCode: 'SNAPSHOT_UNSEEN',
    describeLoss: (id, names) =>
      createViolation('SNAPSHOT_MISSING', id, `the snapshot ${id} of ${names} is missing or not available`),
  },
} satisfies BackupKind;
