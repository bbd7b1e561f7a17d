import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { type Archive, readArchiveRecoverableSpans } from '#io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import { type FakeArchive, formatSegmentName, writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';

const at = (seconds: number): number => Date.UTC(2026, 0, 1) + seconds * 1000;
const backup = (segment: string, seconds: number) => ({ segment, stop: at(seconds) });

describe('an archive of pgBackRest', () => {
  let folder = '';
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-archive-'));
  });
  afterAll(() => rm(folder, { recursive: true }));

  async function read(archive: FakeArchive): Promise<Archive> {
    await writeFakeBackrest(folder, archive);
    return readArchiveRecoverableSpans(
      createPgBackRestClient({ stanza: 'main', via: [] }, { PATH: `${folder}:/usr/bin:/bin` }),
    );
  }

  test('a database can be recovered to any time between its first good backup and its last commit', async () => {
    const archive = await read({
      backups: [{ ...backup('1:4093', 5), error: true }, backup('1:4094', 10)],
      segments: { '1:4093': [], '1:4094': [], '1:4095': [at(20)], '1:4096': [at(30), at(40.5)], '1:4097': [] },
    });
    expect(archive).toMatchObject({ major: 15, to: at(41), spans: [{ from: at(11), to: at(41), missing: undefined }] });
    expect(await archive.planRecovery(at(40))).toEqual({ repo: 1, backup: 'backup-1:4094', stop: 'time' });
    expect(await archive.planRecovery(at(15))).toMatchObject({ stop: 'time' });
    expect(await archive.planRecovery(at(41))).toMatchObject({ stop: { lsn: '1/50' } });
  });

  const backups = [backup('1:1', 10)];

  test('a recovery stops at a position if a database is dropped before the next commit', async () => {
    const segments = {
      '1:1': [],
      '1:2': ['drop database', at(15), at(20)],
      '1:3': ['drop database'],
      '1:4': [at(30), at(40)],
    } as const;
    const archive = await read({ backups, segments });

    expect(await archive.planRecovery(at(12))).toMatchObject({ stop: 'immediate', timeline: 1 });
    expect(await archive.planRecovery(at(17))).toMatchObject({ stop: 'time' });
    expect(await archive.planRecovery(at(25))).toMatchObject({ stop: { lsn: '0/200078' } });
    expect(await archive.planRecovery(at(35))).toMatchObject({ stop: 'time' });
  });

  test('`latest` takes the last commit, also if the clock has stepped back before it', async () => {
    const archive = await read({ backups, segments: { '1:1': [], '1:2': [at(90)], '1:3': [at(30)] } });
    expect(await archive.planRecovery(archive.to, true)).toMatchObject({ stop: { lsn: '0/300028' } });
  });

  test('a time that the log had passed before the clock stepped back can be restored', async () => {
    const segments = { '1:1': [], '1:2': [at(80), at(90)], '1:3': [at(30)] };
    const archive = await read({ backups, segments, storedAt: at(100) });

    expect(archive.to).toBe(at(30));
    expect(await archive.hasSteppedBackOver(at(85))).toBe(true);
    expect(await archive.hasSteppedBackOver(at(95))).toBe(false);
  });

  test('a plan names the earlier commits that follow a later one', async () => {
    const segments = { '1:1': [], '1:2': [at(20), at(900), at(30), at(50)] };
    const archive = await read({ backups, segments });

    expect(await archive.planRecovery(at(40))).toMatchObject({ stop: 'time', clockStepAt: at(20) });
    expect(await archive.planRecovery(at(25))).not.toHaveProperty('clockStepAt');
  });

  test('a plan names them also if files were archived while the clock was ahead', async () => {
    const segments = { '1:1': [], '1:2': [at(20)], '1:3': [at(900)], '1:4': [at(30)], '1:5': [at(50), at(1000)] };
    const segmentsStoredAt = { '1:1': at(10), '1:2': at(21), '1:3': at(901), '1:4': at(31), '1:5': at(1001) };
    const archive = await read({ backups, segments, segmentsStoredAt });

    expect(await archive.planRecovery(at(40))).toMatchObject({ stop: 'time', clockStepAt: at(20) });
    expect(await archive.planRecovery(at(25))).not.toHaveProperty('clockStepAt');
  });

  test('the last stop keeps every commit with an earlier time', async () => {
    const segments = { '1:1': [], '1:2': [at(20), at(900)], '1:3': [at(30), at(39.5), at(50)] };
    const archive = await read({ backups, segments, storedAt: at(60) });

    expect(await archive.planLastStop(at(40))).toEqual({
      repo: 1,
      backup: 'backup-1:1',
      stop: { lsn: '0/300050' },
      keepsLaterCommits: true,
    });
  });

  test('a base backup that has a later commit is passed over', async () => {
    const segments = { '1:1': [], '1:2': [at(20)], '1:3': [at(45)], '1:4': [at(50)] };
    const archive = await read({ backups: [...backups, backup('1:3', 30)], segments });
    expect(await archive.planRecovery(at(40))).toMatchObject({ backup: 'backup-1:1', stop: 'time' });
  });

  const third = formatSegmentName('1:3');
  test.each<[string, Partial<FakeArchive>, string]>([
    ['a wrong link', { segments: { '1:1': [], '1:2': [], '1:3': [at(20), 'damage'] } }, `${third} from 0/300050`],
    ['damaged compression', { files: { [`${third.slice(0, 16)}/${third}-ab.lz4`]: 'cut' } }, third],
  ])('a segment with %s is neither restored time nor the end of the log', async (_, change, name) => {
    const archive = await read({ backups, segments: { '1:1': [], '1:2': [at(20)] }, storedAt: at(60), ...change });
    const unread = [name];

    expect(archive).toMatchObject({ to: at(20), completeUntil: at(20), spans: [{ unread, unreadUntil: at(61) }] });
    expect(await archive.planRecovery(at(15))).toEqual({ repo: 1, backup: 'backup-1:1', stop: 'time' });
    expect(await archive.planRecovery(at(40))).toMatchObject({ stop: 'time', unread });
    expect(await archive.planRecovery(at(20), true)).toMatchObject({ stop: { lsn: expect.any(String) }, unread });
  });

  test('the second after the last readable commit stops at that commit, although the log continues', async () => {
    const segments = { '1:1': [], '1:2': [at(20.5), 'damage'], '1:3': [at(50)] } as const;
    const archive = await read({ backups, segments });

    expect(await archive.planRecovery(at(21))).toMatchObject({ stop: { lsn: '0/200028' } });
    expect(await archive.planRecovery(at(22))).toMatchObject({ stop: 'time' });
  });

  test('a prepared transaction that no commit follows is restored, unless it is later than the time', async () => {
    const segments = { '1:1': [], '1:2': [at(20)], '1:3': [{ preparedAt: at(30) }], '1:4': [{ preparedAt: at(40) }] };
    const archive = await read({ backups, segments });

    expect(archive.to).toBe(at(40));
    expect(await archive.planRecovery(at(40), true)).toMatchObject({ stop: { lsn: '0/400028' } });
    expect(await archive.planRecovery(at(35))).toMatchObject({ stop: { lsn: '0/300028' } });
    expect(await archive.planRecovery(at(25))).toMatchObject({ stop: { lsn: '0/200028' } });
  });

  test('a WAL archive is still readable if one of its two pgBackRest repositories is lost', async () => {
    const archive = await read({ backups: [backup('1:1', 10)], segments: { '1:1': [at(20)] }, hasLostRepo: true });
    expect(archive).toMatchObject({ to: at(20), unusable: ['repo2 (missing stanza path)'] });
  });

  test('a database cannot be recovered to a time between a gap in its WAL and the next full backup', async () => {
    const segments = { '1:1': [], '1:2': [at(20)], '1:4': [at(40)], '1:5': [at(45)] };
    const first = { from: at(11), to: at(20), missing: formatSegmentName('1:3') };
    expect(await read({ backups: [backup('1:1', 10)], segments })).toMatchObject({ to: at(20), spans: [first] });
    const archive = await read({ backups: [backup('1:1', 10), backup('1:3', 30), backup('1:5', 50)], segments });
    expect(archive.spans).toEqual([first, { from: at(51), to: at(51) }]);
    expect(await archive.planRecovery(at(20))).toMatchObject({ backup: 'backup-1:1', stop: { lsn: '0/200028' } });
    expect(await archive.planRecovery(at(51))).toMatchObject({ backup: 'backup-1:5', stop: 'immediate' });
  });

  describe('after a restore to a point in time', () => {
    const twoBackups = [...backups, backup('1:4', 40)];
    const abandoned = { '1:1': [], '1:2': [at(20)], '1:3': [at(30)], '1:4': [], '1:5': [at(50)] };
    const files = { '00000002.history': '1\t0/300100\tbefore 2026-01-01\n' };

    test('point-in-time recovery ignores backups from a history branch that the database has abandoned', async () => {
      const archive = await read({
        backups: twoBackups,
        files,
        segments: { ...abandoned, '2:3': [at(60)], '2:4': [at(70)] },
      });
      expect(archive.spans).toEqual([{ from: at(11), to: at(70) }]);
      expect(await archive.planRecovery(at(65))).toEqual({
        repo: 1,
        backup: 'backup-1:1',
        timeline: 2,
        stop: 'time',
      });
    });

    test.each<[string, Partial<FakeArchive>, number[]]>([
      ['is a rival if it has commits after the branch', {}, [1]],
      ['is no rival after a newer base backup', { backups: [...twoBackups, backup('2:3', 61)] }, []],
      [
        'is no rival if it ends at the branch',
        { segments: { '1:1': [], '1:2': [], '1:3': [at(30)], '2:3': [at(60)] } },
        [],
      ],
    ])('the older timeline %s', async (_, change, rivals) => {
      const archive = await read({
        backups: twoBackups,
        files,
        segments: { ...abandoned, '2:3': [at(60)] },
        ...change,
      });
      expect((await archive.listRivals()).map(({ timeline }) => timeline)).toEqual(rivals);
    });

    test('after a database failover, recovery never fills a WAL gap with a file from the old primary', async () => {
      const archive = await read({
        backups: twoBackups,
        files,
        segments: { ...abandoned, '2:3': [at(60)], '2:5': [at(80)] },
      });
      expect(archive.spans).toEqual([{ from: at(11), to: at(60), missing: formatSegmentName('2:4') }]);
    });

    test('point-in-time recovery uses an older PostgreSQL timeline if the newest backup is on it', async () => {
      const segments = { ...abandoned, '1:6': [], '2:3': [at(60)] };
      const archive = await read({ backups: [...twoBackups, backup('1:6', 90)], files, segments, storedAt: at(61) });
      expect(archive).toMatchObject({ timeline: 1, newest: formatSegmentName('1:6'), to: at(91) });
    });

    test('point-in-time recovery needs a backup on the current PostgreSQL timeline if its history file is missing', async () => {
      const segments = { ...abandoned, '2:3': [at(60)], '2:4': [] };
      await expect(read({ backups: twoBackups, segments })).rejects.toThrow('no base backup that leads to timeline 2');
      const archive = await read({ backups: [...twoBackups, backup('2:4', 70)], segments });
      expect(archive.spans).toEqual([{ from: at(71), to: at(71) }]);
    });
  });

  const good = { backups: [backup('1:1', 10)], segments: { '1:1': [] } };
  const name = formatSegmentName('1:2');
  test('a WAL file that is still being uploaded does not count as archived', async () => {
    const files = { [`${name.slice(0, 16)}/${name}-ab.gz.pgbackrest.tmp`]: 'half' };
    expect(await read({ ...good, files })).toMatchObject({ newest: formatSegmentName('1:1') });
  });

  test.each<[string, Partial<FakeArchive>]>([
    ['does not know this name', { info: [] }],
    ['missing stanza', { info: [{ status: { code: 1, message: 'missing stanza' }, db: [], archive: [], backup: [] }] }],
    ['has no logs', { segments: {} }],
    ['has no base backup', { segments: { '1:2': [] } }],
    ['cannot be read', { info: { not: 'a list' } }],
  ])('an unusable WAL archive is reported with the reason "%s"', async (why, change) => {
    const error = { name: 'ArchiveUnusable', message: expect.stringContaining(why) };
    await expect(read({ ...good, ...change })).rejects.toMatchObject(error);
  });

  test('reading a WAL archive fails with ArchiveUnusable if pgBackRest is not installed', async () => {
    const reading = readArchiveRecoverableSpans(
      createPgBackRestClient({ stanza: 'main', via: [] }, { PATH: join(folder, 'none') }),
    );
    await expect(reading).rejects.toMatchObject({
      name: 'ArchiveUnusable',
      message: expect.stringContaining('ENOENT'),
    });
  });
});
