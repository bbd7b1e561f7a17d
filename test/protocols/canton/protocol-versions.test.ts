import { expect, test } from '@jest/globals';
import type { Manifest } from '#core/sets/manifest.ts';
import { explainPrematureUpgrade } from '#protocols/canton/protocol-versions.ts';
import { createNotedNode } from '#test/support/sets/noted-node.ts';

const toNotes = (schema: string, ...synchronizers: string[]) => ({
  'schema.version': schema,
  synchronizers: synchronizers.join(' '),
});

const OLD = 'one::1220ab::35-0';
const UPGRADED = 'one::1220ab::36-1';

/** Each component's role is its name without a number. */
function explain(notes: Readonly<Record<string, Record<string, string>>>): string | undefined {
  const components = Object.keys(notes).map((component) => ({ component, role: component.replace(/\d$/, '') }));
  const facts = Object.entries(notes).flatMap(([component, own]) =>
    Object.entries(own).map(([name, value]) => [`${component}.${name}`, value]),
  );
  return explainPrematureUpgrade({ components, facts: Object.fromEntries(facts) } as unknown as Manifest);
}

const toSequencer = (historyScope: string) => ({ 'schema.version': '8.0', historyScope });

test.each([
  ['a sequencer', { sequencer: toSequencer(OLD) }],
  ['a participant', { participant: toNotes('7.0', OLD) }],
  ['a participant that has not followed', { participant: toNotes('8.0', OLD), sequencer: toSequencer(UPGRADED) }],
])('no Canton runs %s that was migrated while on protocol version 35', (_, notes) => {
  expect(explain(notes)).toContain('cannot run its protocol version 35');
});

test.each([
  ['a participant of Canton 3.6', { participant: toNotes('6.9', OLD) }],
  ['a participant that has followed the upgrade', { participant: toNotes('8.0', OLD, UPGRADED) }],
  ['a participant that has moved', { participant: toNotes('8.0', OLD, 'two::1220cd::38-0') }],
  ['a participant without a synchronizer', { participant: { 'schema.version': '8.0' } }],
  ['a development version', { participant: toNotes('8.0', 'one::1220ab::dev-0') }],
  ['a replaced sequencer beside its successor', { sequencer1: toSequencer(OLD), sequencer2: toSequencer(UPGRADED) }],
])('%s can start', (_, notes) => {
  expect(explain(notes)).toBeUndefined();
});

test('`status` and a recovery take the last backup from before a premature upgrade, and retention keeps it', async () => {
  const node = createNotedNode();
  await node.backUp(toNotes('6.9', OLD));
  await node.backUp(toNotes('8.0', OLD));
  await node.backUp(toNotes('8.0', OLD));

  expect(await node.readRecovery()).toMatchObject({
    backup: 'toy-1/1',
    reason: expect.stringMatching(/^toy-1\/3: .* protocol version 35$/),
  });
  expect(await node.choose()).toBe(1);
  expect(await node.listKept()).toContain(1);
});
