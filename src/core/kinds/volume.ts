import { getVolumeSnapshotId } from '../sets/volumes.ts';
import { EBS_VOLUME } from '../sets/volumes-ebs.ts';
import { createViolation } from '../verify/proof.ts';
import type { BackupKind } from './kind.ts';

/** In Kubernetes or on EBS. */
export const VOLUME: BackupKind = {
  title: 'volume snapshot',
  place: 'snapshots',
  contents: ['kubernetes-volume-claim', EBS_VOLUME],
  findId: (backup, { component }) => getVolumeSnapshotId(backup, component),
  // A namespace or Region, and a name. The keys of a backup's files have more parts.
  ownsId: (id) => /^[^/:]+\/[^/]+$/.test(id),
  keptBy: 'janitor',
  readBy: 'nobody',
  test: 'none',
  copy: 'none',
  outside: {
    key: 'the volume’s key',
    isManifest: true,
    claim: { code: 'VOLUMES', text: 'what snapshots of volumes hold: the vault has only their names' },
    unseenCode: 'VOLUME_UNSEEN',
    describeLoss: (id, names, isListed) => {
      const text = isListed
        ? `no volume can be made from the volume snapshot ${id}, which has ${names}`
        : `the volume snapshot ${id} is gone, and with it ${names}`;
      return createViolation('VOLUME_GONE', id, text);
    },
  },
};
