import { closeSync, cpSync, openSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { decodeConsecutiveBatches } from '#ledgers/lightning/replication/log/batch.ts';
import { dropReplacedWrites } from '#ledgers/lightning/replication/log/current.ts';
import { getLogPath, listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { WriteJournal } from '#ledgers/lightning/replication/log/journal.ts';
import { WriteLog } from '#ledgers/lightning/replication/log/log.ts';
import { readRecordsUntilIncomplete } from '#ledgers/lightning/replication/log/read.ts';
import { getPackedStatements, type LogRecord, RECORD } from '#ledgers/lightning/replication/log/record.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { unpackStatements } from '#ledgers/lightning/replication/statements.ts';
import { add, LogFixture } from './fixture.ts';
import { addsChannel } from './toy-writes.ts';

const JOURNAL = 16 * 1024;
const PRAGMA = 'PRAGMA foreign_keys = OFF;';

const step = fc.oneof(
  { weight: 6, arbitrary: fc.constant('next' as const) },
  { weight: 8, arbitrary: fc.constantFrom('replace', 'repeat', 'pragma', 'finish', 'restart', 'power loss') },
);

/** What a restore would play: the writes, by version. */
function played(folder: string): [number, string[]][] {
  function* records(): Generator<LogRecord> {
    for (const number of listLogFiles(folder).logs) {
      const fd = openSync(getLogPath(folder, number), 'r');
      yield* readRecordsUntilIncomplete(fd);
      closeSync(fd);
    }
  }
  return [...dropReplacedWrites(records())]
    .filter(({ kind }) => kind === RECORD.write)
    .map((record) => [record.version, [...unpackStatements(getPackedStatements(record))]]);
}

/** Cuts each log somewhere after what was synced in it: the journal still has everything from there on. */
function lose({ root, folder }: LogFixture, part: number): void {
  rmSync(join(folder, 'acknowledged'), { force: true });
  const files = [0, 1].map((n) => decodeConsecutiveBatches(readFileSync(join(root, `journal-${n}`))).batches);
  const entries = files.flat().flatMap((batch) => batch.entries);
  for (const number of listLogFiles(folder).logs) {
    const starts = entries.filter(({ file }) => file === `node/${number}.log`).map(({ position }) => position);
    const { size } = statSync(getLogPath(folder, number));
    const synced = Math.min(size, ...starts);
    truncateSync(getLogPath(folder, number), synced + Math.floor((size - synced) * part));
  }
}

test('whatever crashes, a Lightning restore applies each acknowledged write exactly once', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 40 }), fc.double({ min: 0, max: 1, noNaN: true }), run),
    { numRuns: 15 },
  );
});

async function run(steps: readonly string[], part: number): Promise<void> {
  let here = new LogFixture();
  let journal = WriteJournal.open(here.root, JOURNAL);
  let log = WriteLog.open(here.folder, journal);
  const end = async () => {
    await log.close();
    journal.close();
  };
  const reopen = () => {
    journal = WriteJournal.open(here.root, JOURNAL);
    log = WriteLog.open(here.folder, journal);
  };
  const expected: Write[] = [];
  for (const [n, each] of steps.entries()) {
    const version = expected.length;
    if (each === 'next') {
      expected.push(addsChannel(version + 1, `${n}`.repeat(700)));
      await add(log, expected[version] ?? addsChannel(0));
    } else if (each === 'finish') {
      await log.rotate();
    } else if (each === 'pragma') {
      await add(log, { version, statements: [PRAGMA] });
    } else if (each === 'restart') {
      await end();
      reopen();
    } else if (each === 'power loss') {
      const after = new LogFixture(`${here.root}-${n}`);
      cpSync(here.root, after.root, { recursive: true });
      await end();
      here[Symbol.dispose]();
      here = after;
      lose(here, part);
      reopen();
    } else if (version > 0) {
      if (each === 'replace') await expect(add(log, addsChannel(version, `instead ${n}`))).rejects.toThrow('older');
      else await add(log, expected[version - 1] ?? addsChannel(0));
    }
    expect(log.newest ?? 0).toBe(expected.length);
  }
  await end();
  expect(played(here.folder)).toEqual(expected.map(({ version, statements }) => [version, statements]));
  here[Symbol.dispose]();
}
