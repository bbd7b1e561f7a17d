import { expect, test } from '@jest/globals';
import type { Inspector } from '#vault/checks/inspect.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { schemaCheck } from '#vault/checks/schema.ts';

async function listWarnings(version: string): Promise<string[]> {
  const roles = ['participant', 'mediator', 'sequencer'];
  const manifest = {
    components: roles.map((role) => ({ component: role, role })),
    facts: Object.fromEntries(roles.map((role) => [`${role}.schema.version`, version])),
  };
  const inspector = { readBackups: async () => ({ newest: { set: { manifest } } }) };

  const findings = await schemaCheck.run({ name: 'sync' } as CheckedNode, inspector as unknown as Inspector);
  return findings.filter(({ level }) => level !== 'ok').map(({ text }) => text);
}

test('the schema of Canton 3.8 is known', async () => {
  expect(await listWarnings('8.0')).toEqual([]);
});

test('an unknown schema gives one warning for the node', async () => {
  expect(await listWarnings('12.0')).toEqual([expect.stringMatching(/^sync: its schema 12\.0 is newer/)]);
});
