import { expect, test } from '@jest/globals';
import { CANTON } from './founding.ts';
import { expectNoGap } from './rounds.ts';
import { createStage } from './stage.ts';
import { createDumps } from './storage/dumps.ts';

/** The `bin/canton` of an earlier release, whose newest protocol version `LEDGERHOLD_CANTON` still supports. */
const EARLIER = process.env['LEDGERHOLD_EARLIER_CANTON'];

const TIME_LIMIT_MS = 40 * 60_000;

async function restoreUnderLaterRelease(): Promise<void> {
  await using stage = await createStage({ name: 'earlier', ordererDatabase: 'own', founder: EARLIER ?? '' });
  const { network } = stage;
  const site = await stage.openSite(createDumps);
  const readSchemaVersion = async () => {
    const client = await network.getServer('sequencer').connect(network.getName('sequencer'));
    const sql = 'SELECT max(version::numeric) AS version FROM flyway_schema_history';
    const { rows } = await client.query<{ version: string }>(sql).finally(() => client.end());
    return Number(rows[0]?.version);
  };
  const before = await readSchemaVersion();

  network.install(CANTON ?? '');
  expectNoGap(await stage.playRound(site));

  expect(await readSchemaVersion()).toBeGreaterThan(before);
}

(CANTON === undefined || EARLIER === undefined ? test.skip : test)(
  'dumps of an earlier Canton come back under a later one (needs LEDGERHOLD_CANTON and LEDGERHOLD_EARLIER_CANTON)',
  restoreUnderLaterRelease,
  TIME_LIMIT_MS,
);
