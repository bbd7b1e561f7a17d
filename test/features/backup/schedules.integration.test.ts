import { hostname } from 'node:os';
import { expect, test } from '@jest/globals';
import { listChainSchedules, setChainSchedule } from '#features/backup/chain/schedules.ts';
import { ChainScheduleJson, ChainSchedulesJson } from '#features/backup/chain/schedules-json.ts';
import { startChainCli } from '../../support/chain/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

const node = 'consortium';
const at = '2026-11-01T07:00:00.000Z';

test('changing a chain’s backup schedule records who changed it, and when', async () => {
  await using chain = await startChainCli(1);
  const ctx = await loadTestContext({ cwd: chain.cwd, clock: { now: () => new Date(at) } });
  const initial = await listChainSchedules(ctx);
  expect(initial.nodes).toMatchObject([{ node, enabled: true, version: 0, at: null, by: null }]);
  assertMatchesSchema(ChainSchedulesJson, initial);

  await setChainSchedule(ctx, { node, timesADay: 3 });
  const changed = await setChainSchedule(ctx, { node, enabled: false });
  expect(changed).toEqual({ node, enabled: false, timesADay: 3, version: 2, at, by: `tester@${hostname()}` });
  assertMatchesSchema(ChainScheduleJson, changed);

  await expect(setChainSchedule(ctx, { node })).rejects.toThrow('no setting is given');
  await expect(setChainSchedule(ctx, { node: 'other', enabled: true })).rejects.toThrow('has no chain other');
  expect((await listChainSchedules(ctx)).nodes).toEqual([changed]);
});
