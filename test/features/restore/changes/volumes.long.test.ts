import { describeWithPrograms } from '#test/support/deploy/describe.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';
import { shareCluster, VOLUME_CHANGES } from '#test/support/restore/changes/volumes.ts';

describeWithPrograms(['kubectl', 'kube-apiserver', 'etcd'], 'for a volume', () =>
  describeWithPostgres('at a real API server', () => testChanges(shareCluster(), VOLUME_CHANGES)),
);
