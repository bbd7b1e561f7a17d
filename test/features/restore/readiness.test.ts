import { describe, expect, test } from '@jest/globals';
import {
  checkDiskSpace,
  listWarningsIfServerOlder,
  type PendingRestore,
} from '#features/restore/kinds/dump/load/readiness.ts';

/** A database of a set, as far as its disk space is concerned. */
const wanted = (
  component: string,
  room: number,
  sizes: { dump: number; noted?: number; now?: number; log?: number },
): PendingRestore =>
  ({
    destination: {
      component: { component, artifact: { plain: { size: sizes.dump } } },
      target: { kind: 'database', server: 'db:5432', database: component },
      server: {
        queryFreeSpace: async () => room,
        querySize: async () => sizes.now,
        queryLogGrowth: async () => sizes.log ?? 0,
      },
    },
    beside: `${component}_n1-1`,
    receipt: { versions: {}, notes: sizes.noted === undefined ? {} : { bytes: String(sizes.noted) } },
  }) as unknown as PendingRestore;

describe('free space on a server', () => {
  const both = (room: number) => [
    wanted('app', room, { dump: 60e6, noted: 70e6 }),
    wanted('participant', room, { dump: 40e6, noted: 50e6 }),
  ];
  const found = async (all: readonly PendingRestore[], acceptsLowDisk = false) => {
    const each = await Promise.all(all.map((one) => checkDiskSpace(one, all, acceptsLowDisk)));
    return each.map(({ missing, doubts }) => [missing, doubts].map((lack) => lack.map(({ why }) => why)));
  };

  test('the disk space check before a restore passes if the databases’ total size fits', async () => {
    expect(await found(both(120e6))).toEqual([
      [[], []],
      [[], []],
    ]);
  });

  test('a restore is refused once per server if the databases and their log do not fit', async () => {
    const why = "the server's disk has 119 MB free, and app and participant need about 120 MB";
    expect(await found(both(119e6))).toEqual([
      [[why], []],
      [[], []],
    ]);
    const [logged] = await found([wanted('app', 75e6, { dump: 60e6, noted: 70e6, log: 10e6 })]);
    expect(logged).toEqual([["the server's disk has 75.0 MB free, and app needs about 80.0 MB"], []]);
  });

  test('a database that was mostly dead rows is restored with a warning', async () => {
    const [dead] = await found([wanted('app', 40e6, { dump: 20e3, noted: 60e6 })]);
    expect(dead).toEqual([[], ["the server's disk has 40.0 MB free, and app needs up to 60.0 MB"]]);
  });

  test('whoever knows that it fits is only warned', async () => {
    const why = "the server's disk has 119 MB free, and app and participant need up to 120 MB";
    expect(await found(both(119e6), true)).toEqual([
      [[], [why]],
      [[], []],
    ]);
  });

  test('a restore reports too little free space if not even the table data fits', async () => {
    const why = "the server's disk has 49.0 MB free, and app and participant need about 50.0 MB";
    expect(await found(both(49e6), true)).toEqual([
      [[why], []],
      [[], []],
    ]);
  });

  test('the half-loaded copy of an earlier attempt counts as free space', async () => {
    const app = wanted('app', 20e6, { dump: 60e6, noted: 70e6, now: 50e6 });
    expect(await found([{ ...app, replacesCopy: true }])).toEqual([[[], []]]);
  });

  test('if a backup recorded no database size, the restore’s disk space check uses the live database’s size', async () => {
    const [short] = await found([wanted('app', 60e6, { dump: 60e6, now: 80e6 })]);
    expect(short).toEqual([["the server's disk has 60.0 MB free, and app needs about 80.0 MB"], []]);
  });
});

test('restoring to an older PostgreSQL version than the backup’s gives a warning', () => {
  expect(listWarningsIfServerOlder('18.6', { version: 15 })).toMatchObject([{ what: 'PostgreSQL 18' }]);
  for (const captured of ['15.18', '14.2', undefined])
    expect(listWarningsIfServerOlder(captured, { version: 15 })).toEqual([]);
});
