import { expect, test } from '@jest/globals';
import { judgeKey } from '../../../src/core/evidence/confirmations.ts';
import { buildRecipientsChangeFact } from '../../../src/core/evidence/recipients.ts';
import type { Evidence } from '../../../src/core/evidence/record.ts';
import type { Manifest } from '../../../src/core/sets/manifest.ts';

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
