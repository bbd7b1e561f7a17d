import { expect, test } from '@jest/globals';
import { chooseGroups } from '../../../src/core/restore/rds-groups.ts';

const createSettings = (age: string) => ({
  subnetGroup: `subnets-${age}`,
  securityGroups: [`sg-${age}`],
  parameterGroup: `pg-${age}`,
  optionGroup: 'default:postgres-17',
  multiAz: false,
  iamAuthentication: false,
  deletionProtection: false,
});
const saved = createSettings('old');
const present = createSettings('new');
const exists = async (_: string, name: string) => !name.endsWith('-old');

test('a restore keeps the groups of its backup while they exist, or while AWS does not say', async () => {
  expect(await chooseGroups(saved, { present, exists: async () => true })).toEqual({ settings: saved, notes: [] });
  const { settings, notes } = await chooseGroups(saved, { present, exists: async () => undefined });
  expect([settings, notes[0]]).toEqual([saved, expect.stringMatching(/^not checked/)]);
});

test('a deleted group is replaced by the one that the config names, or else by that of the present database', async () => {
  const names = { securityGroups: { 'sg-old': 'sg-mine' }, subnetGroups: { 'subnets-old': 'also-old' } };
  expect((await chooseGroups(saved, { present, exists }, names)).settings).toEqual({
    ...present,
    securityGroups: ['sg-mine'],
  });
});

test('planning is refused if a deleted group has no successor', async () => {
  await expect(chooseGroups(saved, { present: undefined, exists })).rejects.toMatchObject({
    name: 'GroupsGone',
    remedy: expect.stringContaining('--use subnet-group=NAME security-groups=ID,ID parameter-group=NAME.'),
  });
});
