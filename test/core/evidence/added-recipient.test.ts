import { expect, test } from '@jest/globals';
import { judgeKey } from '#core/checks/confirmations.ts';
import { addResults } from '#core/evidence/add-results.ts';
import { canKeyOpen } from '#core/evidence/queries.ts';
import { type Evidence, NO_EVIDENCE } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { buildRecipientsChangeFact } from '#core/sets/recipients.ts';

const now = new Date(0);
const toManifest = (seq: number, recipients: string) =>
  ({
    node: 'bank',
    seq,
    components: [{ component: 'db' }],
    facts: { 'db.recipients': recipients },
  }) as unknown as Manifest;

test.each([
  ['ann bob carl', true, 'good'],
  ['ann bob carl', false, 'never'],
  ['ann carl', true, 'bad'],
  ['carl', false, 'bad'],
])(
  'the recipients ann and bob become %s; if a key had been confirmed (%s), it is now %s',
  (recipients, wasConfirmed, state) => {
    const next = toManifest(2, recipients);
    const facts = { ...next.facts, ...buildRecipientsChangeFact(next, toManifest(1, 'ann bob')) };
    const keys = wasConfirmed ? [{ seq: 1, opened: true, at: now.toISOString(), recipients: 'ann bob' }] : [];
    expect(judgeKey({ keys } as unknown as Evidence, { ...next, facts }, now).state).toBe(state);
  },
);

test('a failed key counts against a backup only if no known key opens it', () => {
  const tryKey = (recipients: string, opened: boolean) => ({ kind: 'key', seq: 1, recipients, opened }) as const;
  const tries = [tryKey('ann', true), tryKey('ann', false), tryKey('ann bob', false), tryKey('carl', false)];
  const evidence = addResults(NO_EVIDENCE, tries, toInstant(now));
  const answers = ['ann', 'ann bob', 'carl', 'dora'].map((recipients) => canKeyOpen(evidence, { seq: 2, recipients }));
  expect(answers).toEqual([true, true, false, undefined]);
  // The person whose key has failed is still told.
  expect(judgeKey(evidence, toManifest(1, 'ann'), now).state).toBe('bad');
});
