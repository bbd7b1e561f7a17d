import { expect, test } from '@jest/globals';
import { ALARMS } from '#core/alarms/alarms.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { describeIdentities } from '#protocols/canton/splice/identities.ts';
import { parseIdentitiesFacts } from '#protocols/canton/splice/identities-schema.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import {
  BEFORE_ROTATION,
  backUp,
  exportIdentities,
  omitSerials,
  ROTATED,
} from '#test/support/sets/rotated-participant.ts';
import { identitiesCheck } from '#vault/checks/identities.ts';
import type { Inspector } from '#vault/checks/inspect.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';

const UNREAD = {
  'participant.presentKeySerial': undefined,
  'participant.keySerial': undefined,
  'participant.keyHistory': undefined,
};

async function check(tables: typeof ROTATED, options: Parameters<typeof backUp>[1] = {}, version = '0.11.0') {
  const body = Buffer.from(JSON.stringify({ ...exportIdentities(tables), version }));
  const { notes, versions } = describeIdentities(
    parseIdentitiesFacts(body, sha256, (why) => {
      throw new Error(why);
    }),
  );
  const ofExport = Object.entries({ ...notes, ...versions }).map(([name, value]) => [`identities.${name}`, value]);
  const backup = await backUp(tables, { ...options, facts: { ...Object.fromEntries(ofExport), ...options.facts } });
  const components = [...backup.components, { component: 'identities', role: 'identities', artifacts: [] }];
  const set = { manifest: { ...backup, components } as Manifest };

  const inspector = { readBackups: async () => ({ newest: { set } }), lookupProtocol: () => splice };
  return identitiesCheck.run({ name: 'validator-1' } as CheckedNode, inspector as unknown as Inspector);
}

test('nobody is notified while a backup can give the present keys', async () => {
  expect(await check(ROTATED)).toEqual([]);
  expect(await check(ROTATED, { isDump: true, facts: UNREAD })).toEqual([]);
  expect(await check(BEFORE_ROTATION, { facts: UNREAD })).toEqual([]);
  expect(await check(ROTATED, { facts: UNREAD }, '0.7.3')).toEqual([]);
});

test.each([
  ['a snapshot that nothing could read', ROTATED, { facts: UNREAD }, /`positions` and a `probe`/],
  ['a snapshot with too many changes', ROTATED, { facts: { 'participant.keyHistory': 'too long' } }, /Keep a dump/],
  ['a dump without one of the changes', omitSerials(ROTATED, 3), { isDump: true }, /has caught up/],
])('%s notifies with a remedy, and does not page', async (_, tables, options, remedy) => {
  const [finding, another] = await check(tables, options);

  expect(finding).toMatchObject({
    level: 'warn',
    problem: 'PRESENT_KEYS_MISSING',
    remedy: expect.stringMatching(remedy),
  });
  expect([ALARMS[finding?.alarm ?? 'CHECK_FAILED'].level, another]).toEqual(['notify', undefined]);
});
