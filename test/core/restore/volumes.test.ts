import { expect, test } from '@jest/globals';
import { buildKubernetesVolumeRestoreCommands } from '#core/restore/volumes.ts';

test('a Kubernetes restore deletes the old volume claim only after checking the new claim and the snapshot', () => {
  const volume = { namespace: 'canton', claim: 'pg-data', snapshot: 'snapshot-1', components: ['participant'] };
  const steps = buildKubernetesVolumeRestoreCommands({
    ...volume,
    isServer: true,
    fetch: 'fetch the claim',
    file: 'claim.json',
  });
  const commands = steps.map(({ run }) => run).filter((run) => !run.startsWith('#'));
  expect(commands).toEqual([
    'fetch the claim',
    'kubectl -n canton get volumesnapshot snapshot-1',
    expect.stringContaining('patch pv'),
    'kubectl -n canton delete pvc pg-data',
    'kubectl -n canton apply -f claim.json',
  ]);
});
