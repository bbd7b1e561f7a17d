import { expect, test } from '@jest/globals';
import { NOT_STARTED_FACT } from '#core/sets/generations.ts';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { mockSource, replaceExports } from '#test/support/restore/replace-exports.ts';

let answer: unknown[] | Error;

await replaceExports('local/timers', { pause: async () => {} });
mockSource('vault/sets/newest', { findNewestManifest: async () => ({ facts: { [NOT_STARTED_FACT]: 'next' } }) });
mockSource('features/restore/survey/survivors', {
  queryLiveDatabase: async () => (answer instanceof Error ? Promise.reject(answer) : { reading: { counters: answer } }),
});
const { selectStartedParts } = await import('#features/restore/survey/started-parts.ts');

test.each([
  ['has a position', [{}], true],
  ['has no position', [], false],
  ['is gone', new DatabaseUnavailable('connect ECONNREFUSED', 'Start it.'), false],
  ['is on a full server', new DatabaseUnavailable('sorry, too many clients already', 'Wait.'), true],
])('a successor whose database %s (%s) is compared: %s', async (_, given, isCompared) => {
  answer = given;
  const parts = ['old', 'next'].map((id) => ({ id, node: 'sync', component: id, role: 'sequencer' }) as ConfiguredPart);

  const started = await selectStartedParts({ openVault: async () => ({}) } as unknown as Context, parts);

  expect(started.some(({ id }) => id === 'next')).toBe(isCompared);
});
