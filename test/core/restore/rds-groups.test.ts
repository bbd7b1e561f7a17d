import { expect, test } from '@jest/globals';
import { chooseGroups } from '#core/restore/rds-groups.ts';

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
const backup = { engine: 'postgres', engineVersion: '17.2', settings: saved };
const facts = { ...backup, settings: present };
const describeGroup = async (_: string, name: string) => ({ exists: !name.endsWith('-old') });

test('a restore keeps the groups of its backup while they exist, or while AWS does not say', async () => {
  expect(await chooseGroups(backup, { facts, describeGroup: async () => ({ exists: true }) })).toEqual({
    settings: saved,
    notes: [],
    warnings: [],
  });
  const { settings, notes } = await chooseGroups(backup, { facts, describeGroup: async () => ({}) });
  expect([settings, notes[0]]).toEqual([saved, expect.stringMatching(/^not checked/)]);
});

test('a deleted group is replaced by the one that the config names, or else by that of the present database', async () => {
  const names = { securityGroups: { 'sg-old': 'sg-mine' }, subnetGroups: { 'subnets-old': 'also-old' } };
  expect((await chooseGroups(backup, { facts, describeGroup }, { names })).settings).toEqual({
    ...present,
    securityGroups: ['sg-mine'],
  });
});

test('planning is refused if a deleted group has no successor', async () => {
  await expect(chooseGroups(backup, { facts: undefined, describeGroup })).rejects.toMatchObject({
    name: 'GroupsGone',
    remedy: expect.stringContaining('--use subnet-group=NAME security-groups=ID,ID parameter-group=NAME.'),
  });
});

test('a group that was created again under its name, for another version, gives way to the default', async () => {
  const upgraded = { ...backup, engineVersion: '18.1', settings: { ...saved, optionGroup: 'default:postgres-18' } };
  const { settings, warnings } = await chooseGroups(backup, { facts: upgraded, describeGroup });
  expect(settings).toEqual({ ...saved, parameterGroup: undefined });
  expect(warnings).toEqual([expect.stringMatching(/pg-old is for another version.*for postgres17/)]);
});

test('`default` is the name of a subnet group, but asks for no parameter group', async () => {
  const wanted = { subnetGroup: 'default', parameterGroup: 'default' };
  const { settings } = await chooseGroups(backup, { facts: backup, describeGroup }, { wanted });
  expect(settings).toEqual({ ...saved, subnetGroup: 'default', parameterGroup: undefined });
});
