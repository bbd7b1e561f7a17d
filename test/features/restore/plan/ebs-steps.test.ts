import { expect, test } from '@jest/globals';
import { buildEbsVolumeReplacementCommands } from '#features/restore/kinds/volume/ebs-steps.ts';

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/11111111-1111-1111-1111-111111111111';
const volume = {
  id: 'vol-0000000a',
  region: 'eu-central-1',
  zone: 'eu-central-1a',
  type: 'gp2',
  gibibytes: 500,
  key: KEY,
  instance: 'i-00000001',
  device: '/dev/sdf',
};

test('the EBS restore commands check the snapshot, key and new volume before detaching the old volume', () => {
  const of = { volume, old: volume.id, snapshot: 'snap-00000001', components: ['participant'], isServer: true };
  const steps = buildEbsVolumeReplacementCommands({
    ...of,
    file: 'new volume.txt',
    token: 'plan-0',
    name: 'participant of node-1/1',
  });
  const commands = steps.map(({ run }) => run).filter((run) => !run.startsWith('#'));
  expect(commands).toEqual([
    expect.stringMatching(`^aws kms describe-key --key-id ${KEY} .*grep -x Enabled$`),
    'aws ec2 wait snapshot-completed --snapshot-ids snap-00000001 --region eu-central-1',
    expect.stringMatching(/^aws ec2 create-volume .*--volume-type gp2 --client-token plan-0 .*> 'new volume.txt'$/),
    expect.stringContaining(`wait volume-available --volume-ids "$(cat 'new volume.txt')"`),
    expect.stringContaining('detach-volume --volume-id vol-0000000a --instance-id i-00000001'),
    expect.stringContaining('wait volume-available --volume-ids vol-0000000a'),
    expect.stringContaining('--instance-id i-00000001 --device /dev/sdf'),
    expect.stringContaining('wait volume-in-use'),
  ]);
});
