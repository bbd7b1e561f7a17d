import { expect, test } from '@jest/globals';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { requireSourceUsableInTurn } from '#aws/snapshots/source.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';

test('throttling that outlasts the SDK’s three attempts is retried, and a refusal is not', async () => {
  const rds = createFakeRds({ now: () => new Date(0) });
  await using server = await rds.serve();
  process.env['AWS_ENDPOINT_URL_RDS'] = server.origin;
  const client = createRdsClient('eu-central-1', { accessKeyId: 'key', secretAccessKey: 'secret' });

  rds.onCall(() => (rds.log.length <= 3 ? { code: 'Throttling' } : undefined));
  expect(await fetchSnapshotQuotas(client)).toMatchObject({ instance: { max: 100 } });

  rds.onCall(() => ({ code: 'AccessDenied' }));
  await expect(fetchSnapshotQuotas(client)).rejects.toThrow('AccessDenied');
  expect(rds.log).toHaveLength(5);
});

test('`doctor` and the scheduler accept a server that is taking another snapshot, but not one that is rebooting', async () => {
  const rds = createFakeRds({ now: () => new Date(0) });
  const inspect = (status: string) => {
    rds.addInstance('shared', {}, holdStatus(status));
    return requireSourceUsableInTurn('instance', 'shared', { rds: rds.client() });
  };

  await expect(inspect('backing-up')).resolves.toMatchObject({ status: 'backing-up' });
  await expect(inspect('rebooting')).rejects.toMatchObject({ name: 'DatabaseBusy' });
});
