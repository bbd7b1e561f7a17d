import { expect, test } from '@jest/globals';
import { createDrillJanitor } from '#aws/drills/janitor.ts';
import { toRdsTags } from '#aws/snapshots/describe.ts';
import { buildDrillTags, DRILL_PREFIX } from '#core/drills/copies.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { createDeletionHandlers } from '../../support/drills/deletions.ts';

const BEGAN = '2026-11-01T00:00:00.000Z';
const TagList = toRdsTags(buildDrillTags({ network: 'acme', node: 'one', began: BEGAN }));

test.each([
  ['an Aurora cluster is deleted after its instance', 'aurora-postgresql', ['DeleteDBInstance', 'DeleteDBCluster']],
  ['a Multi-AZ cluster is deleted as a whole', 'postgres', ['DeleteDBCluster']],
])('cleanup after a restore test on RDS leaves no database behind: %s', async (_, Engine, calls) => {
  let time = Date.parse(BEGAN);
  const now = () => new Date(time);
  const rds = createFakeRds({ now, calls: createDeletionHandlers(new Map()) });
  const cluster = `${DRILL_PREFIX}app`;
  const member = `${DRILL_PREFIX}app-instance-1`;
  rds.addCluster(cluster, { Engine, TagList, DBClusterMembers: [{ DBInstanceIdentifier: member }] });
  rds.addInstance(member, { Engine, TagList, DBClusterIdentifier: cluster });
  const { sweep } = createDrillJanitor(rds.client(), 'acme', { now });

  expect(await sweep('one')).toContain(cluster);
  expect(rds.log.map(({ action }) => action).filter((action) => action.startsWith('Delete'))).toEqual(calls);
  time += 600_000;
  await sweep('one');
  expect(await sweep('one')).toEqual([]);
  expect(rds.state.instances.size + rds.state.clusters.size).toBe(0);
});
