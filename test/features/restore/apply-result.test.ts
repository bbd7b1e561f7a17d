import { expect, test } from '@jest/globals';
import type { ApplyResult } from '#features/restore/contracts/results.ts';
import { apply, BACKED_UP, LATER, lab, planRoute, toContent } from '../../support/restore/apply-lab.ts';

const listDatabases = (result: ApplyResult) => ('databases' in result ? result.databases : []);

test('a restore reports the old databases and what it has compared, and a second call only what it found', async () => {
  const plan = planRoute('dump');
  const loaded: string[] = [];
  lab.onLoaded = (name) => loaded.push(name);
  const expected = ['app', 'participant'].map((component) => ({
    component,
    database: component,
    keptAs: `${component}_before_bank-1`,
    lost: [],
    leftOut: [],
  }));

  const first = listDatabases(await apply(plan));
  const second = listDatabases(await apply(plan));

  expect(first).toEqual(expected.map((each) => ({ ...each, compared: { positions: true } })));
  expect(second).toEqual(expected.map((each) => ({ ...each, inPlaceSince: expect.any(String) })));
  expect(loaded).toHaveLength(2);
  expect(lab.server.find('participant_before_bank-1')?.content?.height).toBe(LATER);
});

test('a physical restore reports only the positions as compared', async () => {
  expect(listDatabases(await apply(planRoute('volume')))).toMatchObject([
    { compared: { positions: true } },
    { compared: { positions: true } },
  ]);
});

test.each([
  ['another backup', /"manifest":"\w{8}/],
  ['another file', /"artifact":"\w{8}/],
])('a copy of %s is not taken for the plan’s own', async (_case, digest) => {
  const plan = planRoute('dump');
  const staging = 'participant_bank-1';
  lab.onLoaded = (name) => name === staging && Object.assign(lab.server, { inUse: 'participant' });
  await expect(apply(plan)).rejects.toThrow();
  const mark = String(lab.server.find(staging)?.comment).replace(digest, (start) => `${start.slice(0, -8)}00000000`);
  await lab.server.comment(staging, mark.replace('"loaded"', '"checked"'));
  lab.server.change(staging, { content: toContent('participant', 1) });

  lab.onLoaded = () => {};
  lab.server.inUse = '';
  await apply(plan);

  expect(lab.server.find('participant')?.content?.height).toBe(BACKED_UP);
});
