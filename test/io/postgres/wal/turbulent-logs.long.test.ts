import { expect, jest, test } from '@jest/globals';
import { LOG_EVENTS, writeLog } from '#test/support/postgres/turbulent-log.ts';
import { canPgBackRestArchive, FAKETIME, startTurbulentServer } from '#test/support/postgres/turbulent-server.ts';
import { describeWithEveryPostgres, MAJORS } from '#test/support/postgres-versions.ts';
import {
  expectExactRecovery,
  expectSameCommitsAsWaldump,
  getSecondBefore,
  openTurbulentSite,
} from '#test/support/restore/turbulent-site.ts';
import { createSeededRandom } from '#test/support/seeded-random.ts';
import { TIMES } from '#test/support/seeds.ts';

const RECOVERIES = 50 * TIMES;

const ALL = Object.keys(LOG_EVENTS) as (keyof typeof LOG_EVENTS)[];
const EVENTS = [...ALL, 'crash', 'crash', 'promotion', 'clock step', 'switch'] as const;

/** The recoveries are shared among the versions that the installed pgBackRest knows. */
const ARCHIVED = MAJORS.filter(canPgBackRestArchive);

describeWithEveryPostgres('a log with crashes, a full disk, promotions and clock steps', () => {
  (FAKETIME === undefined ? test.skip : test).each(MAJORS)(
    'of PostgreSQL %d is read and restored as pg_waldump lists it',
    async (major) => {
      const random = createSeededRandom(jest.getSeed() * 100 + major);
      const shuffled = EVENTS.map((event) => ({ event, place: random.next() })).toSorted((a, b) => a.place - b.place);
      const events = shuffled.map(({ event }) => event);

      await using server = await startTurbulentServer(major);
      const log = await writeLog(server, events, random);
      expect(log.cuts).toBeGreaterThan(1);
      await expectSameCommitsAsWaldump(server, log);
      if (!ARCHIVED.includes(major)) return;

      // A step back can lead to a time before the base backup.
      const first = log.commits.find(({ xid }) => log.rows.includes(xid))?.microseconds ?? 0;
      const times = log.commits.filter(({ microseconds }) => microseconds >= first).map(getSecondBefore);
      const beforeDrop = log.commits.filter((each) => each.dropsDatabase && each.microseconds >= first);
      const chosen: (number | 'latest')[] = ['latest', ...beforeDrop.map(getSecondBefore)];
      while (chosen.length < RECOVERIES / ARCHIVED.length) chosen.push(random.one(times) + 1000);

      const site = await openTurbulentSite(server);
      for (const at of chosen) await expectExactRecovery(site, log, at);
    },
    TIMES * 1_800_000,
  );
});
