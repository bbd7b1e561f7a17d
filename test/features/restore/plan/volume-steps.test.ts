import { expect, test } from '@jest/globals';
import type { SetNode } from '#config/nodes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listDirections } from '#core/restore/steps.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { CLAIM_FACT, VOLUME_FACT } from '#core/sets/volumes.ts';
import { EBS_FACT, type EbsVolume } from '#core/sets/volumes-ebs.ts';
import { buildVolumeSteps } from '#features/restore/kinds/volume/steps.ts';

const region = 'eu-central-1';
const captured: EbsVolume = {
  id: 'vol-0000000a',
  region,
  zone: 'eu-central-1a',
  type: 'gp2',
  gibibytes: 500,
  instance: 'i-00000001',
  device: '/dev/sdf',
};
const facts = {
  [`participant.${VOLUME_FACT}`]: `${region}/snap-00000001`,
  [`participant.${EBS_FACT}`]: JSON.stringify(captured),
  [`sequencer.${VOLUME_FACT}`]: 'canton/ledgerhold-node-1-x7k2p',
  [`sequencer.${CLAIM_FACT}`]: 'canton/data',
};

/** The commands for these components. `volume`: what the config says of the participant's now. */
function commands(components: readonly string[], volume?: object, present?: EbsVolume): string[] {
  const parts = components.map((component) => ({ component }));
  const plan = { id: 'plan', set: 'node-1/1', components: parts };
  const node = { name: 'node-1', protocol: 'canton', components: { participant: { postgres: { volume } } } };
  const steps = buildVolumeSteps(
    {
      plan: plan as unknown as RestorePlan,
      file: 'plan.json',
      recoveryPoint: '2026-11-01T00:00:00Z',
      manifest: { seq: 1, facts } as unknown as Manifest,
    },
    volume && (node as unknown as SetNode),
    (component) => `get ${component}`,
    present && new Map([[present.id, present]]),
  );
  return listDirections(steps, 'stop').map(({ run }) => run);
}

const detached = (volume?: object) =>
  commands(['participant'], volume).flatMap((run) => /detach-volume --volume-id (\S+)/.exec(run)?.[1] ?? [])[0];

test.each([[['participant', 'sequencer']], [['sequencer', 'participant']]])(
  'a restore of the disk volumes %j checks all their snapshots before it replaces any volume',
  (components) => {
    const runs = commands(components).filter((run) => !run.startsWith('#'));
    const isLook = (run: string) => /^get |get volumesnapshot |wait snapshot-completed/.test(run);
    expect(runs.filter(isLook)).toHaveLength(3);
    expect(runs.findLastIndex(isLook)).toBe(2);
  },
);

test('a restore detaches the node’s current EBS volume, even if another one was backed up', () => {
  expect(detached({ ebs: 'vol-0000000b', region })).toBe('vol-0000000b');
});

test.each([
  [900, 900],
  [100, 500],
])('a new EBS volume gets the place and type of the present one of %i GiB, and %i GiB', (gibibytes, size) => {
  const present = { ...captured, id: 'vol-0000000b', zone: 'eu-central-1b', type: 'gp3', instance: 'i-2', gibibytes };

  const runs = commands(['participant'], { ebs: present.id, region }, present).join('\n');

  expect(runs).toContain(`zone eu-central-1b --snapshot-id snap-00000001 --size ${size} --volume-type gp3`);
  expect(runs).toMatch(/attach-volume .* --instance-id i-2 /);
});

test.each([
  ['no config is there', undefined],
  ['the node has moved to another Region', { ebs: 'vol-0000000b', region: 'eu-west-1' }],
  ['the node has moved to Kubernetes', { claim: 'data', namespace: 'canton' }],
])('a restore plan detaches the EBS volume that is recorded in the backup if %s', (_, volume) => {
  expect(detached(volume)).toBe(captured.id);
});
