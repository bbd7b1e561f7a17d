import { describe, expect, test } from '@jest/globals';
import { evaluateArchive, explainIfPgBackRestTooOld, findArchiverStall } from '#features/checks/databases/archives.ts';

const NOW = 1_798_070_963_000;
const FILE = '0000000200000000000000';
const to = NOW - 90_000;
const archive = { major: 15, spans: [{ from: 0, to }], to, timeline: 2, newest: `${FILE}09`, unusable: [] };
const cut = { ...archive, spans: [{ from: 0, to, missing: `${FILE}05` }] };
const archiver = {
  major: 15,
  isOn: true,
  isFailing: false,
  timeoutSeconds: 60,
  lastArchived: undefined,
  recoveryTarget: undefined,
};
const find = (known: object) =>
  evaluateArchive('sync/sequencer', 'main', { archive, archiver, now: NOW, ...known }).map(
    ({ level, text }) => `${level} ${text}`,
  );

describe('doctor’s check of a WAL archive', () => {
  test.each([
    [{}, 'ok sync/sequencer: its archived log is 1 min 30 s behind'],
    [{ archive: { ...archive, to: NOW - 7_200_000 } }, /^warn .* is 2 h behind, and a restore loses that much/],
    [{ archiver: { ...archiver, timeoutSeconds: 0 } }, /^warn .*archive_timeout = 0 .* until a log file is full/],
    [{ archiver: { ...archiver, timeoutSeconds: 3600 } }, /^warn .*archive_timeout = 3600 .* up to 1 h/],
    [{ archiver: { ...archiver, isOn: false } }, /^fail .*archive_mode is off/],
    [{ archiver: { ...archiver, major: 16 } }, /^fail .*archive is of PostgreSQL 15, but the server is 16/],
    [{ archive: cut }, /^fail .*gap at 0+20+5, so nothing after 2026-12-24T00:07:53Z can be restored/],
    [{ archive: cut, archiver: { ...archiver, lastArchived: `${FILE}05` } }, /^fail .*gap at/],
    [{ archive: cut, archiver: { ...archiver, lastArchived: `${FILE}04` } }, /^ok /],
    [{ archiver: { ...archiver, lastArchived: `${FILE}0A` } }, /^fail .*has archived 0+20+A, but the archive ends at/],
    [{ archiver: { ...archiver, lastArchived: '00000001000000000000000F' } }, /^fail .*is on timeline 1, but another/],
  ])('`doctor` reports whether PostgreSQL’s WAL archiving works and is up to date, given %j', (known, text) => {
    expect(find(known)).toEqual([typeof text === 'string' ? text : expect.stringMatching(text)]);
  });

  test.each([
    [{ waitSeconds: 0 }, undefined],
    [{ waitSeconds: 899 }, undefined],
    [{ waitSeconds: 900 }, 'warn ARCHIVE_STALLED'],
    [{ waitSeconds: 900, isOn: false }, undefined],
    [{ waitSeconds: 120, isFailing: true }, 'fail 2026-12-24T00:22:23.000Z'],
    [{ waitSeconds: 900, isFailing: true }, 'fail'],
    [{ waitSeconds: undefined, isFailing: true }, 'fail'],
  ])('an archiver that hangs or fails gets 15 minutes, given %j', (state, expected) => {
    const found = findArchiverStall('sync/sequencer', 'main', { ...archiver, ...state }, new Date(NOW));
    expect(found && [found.level, found.alarm, found.waits?.until].filter(Boolean).join(' ')).toBe(expected);
  });

  test('doctor fails for an unusable pgBackRest repository, even if another one works', () => {
    expect(find({ archive: { ...archive, unusable: ['repo1 (no valid backups)'] } })).toContain(
      'fail sync/sequencer: pgBackRest cannot restore from repo1 (no valid backups)',
    );
  });

  test('`doctor` warns of a gap in the archived WAL, unless another pgBackRest repository fills it', () => {
    const early = { from: 0, to: 60_000, missing: `${FILE}05` };
    expect(find({ archive: { ...archive, spans: [early, { from: 120_000, to }] } })).toEqual([
      expect.stringMatching(/^ok /),
      expect.stringMatching(/^warn .*no time between 1970-01-01T00:01:00Z and 1970-01-01T00:02:00Z can be restored/),
    ]);
    expect(find({ archive: { ...archive, spans: [early, { from: 0, to }] } })).toHaveLength(1);
  });

  test.each([
    [16, '2.45', '2.46'],
    [17, '2.53', '2.53.1'],
    [18, '2.54.2', '2.55.0'],
  ])('doctor says that PostgreSQL %d needs a newer pgBackRest than %s', (major, old, needed) => {
    expect(explainIfPgBackRestTooOld(old, major)).toBe(
      `pgBackRest ${old} is too old for PostgreSQL ${major}, which needs ${needed}`,
    );
    for (const enough of [needed, '2.59.1', '2.100.0'])
      expect(explainIfPgBackRestTooOld(enough, major)).toBeUndefined();
  });
});
