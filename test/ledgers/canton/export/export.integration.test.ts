import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { CantonExportJson } from '#ledgers/canton/export/json.ts';
import { parseUsersDocument } from '#protocols/canton/canton-users/document.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readTestTime } from '#test/support/clock.ts';
import { readFileMode } from '#test/support/command-fixture.ts';
import { ONE, ParticipantLedger, parseImportFile, TWO, toId, UID } from '#test/support/sets/participant-ledger.ts';

const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const describeRecorded = fixtures === undefined ? describe.skip : describe;

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-export-'));
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

const runExport = (...args: string[]) => runCli(['canton', 'export', ...args], { cwd });

async function exportFiles(dump: string, offset: number, ...more: string[]) {
  const run = await runExport('--from', dump, '--to', 'out', '--never-ran-after', String(offset), '--json', ...more);
  expect(run.json()).toMatchObject({ code: 'EXPORTED' });

  const result = CantonExportJson.parse(run.json());
  const files = await Promise.all(
    (result.files?.contracts ?? []).map(async ({ synchronizer, file }) => {
      const contracts = parseImportFile(await readFile(join(cwd, 'out', file)));
      // An import silently drops the contracts of other synchronizers.
      expect(new Set(contracts.map((each) => each.synchronizer))).toEqual(new Set([synchronizer]));
      return contracts;
    }),
  );
  return { result, contracts: files.flat().toSorted((a, b) => a.id.localeCompare(b.id)) };
}

describeRecorded('the recordings of real Canton (needs LEDGERHOLD_FIXTURES)', () => {
  const getPath = (name: string): string => join(fixtures ?? '', name);

  test.each([
    { node: 'participant-pruned', party: 'alice', offset: 407, count: 16, observed: 3, unassigned: 1 },
    { node: 'participant-rotated', party: 'bob', offset: 372, count: 7, observed: 4, unassigned: 0 },
  ])('our export of $party equals that of Canton 3.8', async ({ node, party, offset, count, observed, unassigned }) => {
    const { result, contracts } = await exportFiles(getPath(`canton-3.8/${node}.dump`), offset, '--party', party);

    expect(contracts).toHaveLength(count);
    expect(contracts).toEqual(parseImportFile(await readFile(getPath(`canton-3.8/${node}-${party}.acs.gz`))));
    expect(result.reassignments.flatMap((each) => each.contracts)).toHaveLength(unassigned);
    expect((await readFile(join(cwd, 'out/possibly-outdated.jsonl'), 'utf8')).trimEnd().split('\n')).toHaveLength(
      observed,
    );
  });

  test('a Splice validator’s coins are left to Splice, and a dump without DARs says so', async () => {
    const dump = getPath('splice/participant-without-dars.dump');
    const summary = CantonExportJson.parse((await runExport('--from', dump, '--json')).json());
    expect(summary.leftOut.importedBySplice).toBeGreaterThan(0);

    const { result, contracts } = await exportFiles(dump, 42, '--include-coins');
    expect(contracts).toHaveLength(9);
    expect(result.missingPackages).not.toEqual([]);
  });
});

describe('a dump without a config', () => {
  const ALICE = toId('alice');
  const createLedger = (now = readTestTime()): ParticipantLedger => new ParticipantLedger(now).host(ALICE);
  const writeDump = (ledger: ParticipantLedger) => writeFile(join(cwd, 'p.sql'), ledger.toSql());

  async function writeSample(change: (ledger: ParticipantLedger) => unknown = () => {}): Promise<void> {
    const ledger = createLedger();
    ledger.create({ signatories: [ALICE] });
    ledger.create({ signatories: [ALICE], synchronizer: TWO });
    ledger.commit();
    change(ledger);
    await writeDump(ledger);
  }

  test('gives private files, whose index records the statement', async () => {
    await writeSample();
    const { result } = await exportFiles('p.sql', 2);
    const { folder, ...indexed } = result;

    expect(result.files?.contracts.map(({ synchronizer }) => synchronizer)).toEqual([ONE, TWO]);
    expect(result.statement).toEqual({ neverRanAfter: 2, by: expect.stringContaining('@') });
    const index: unknown = JSON.parse(await readFile(join(cwd, 'out/export.json'), 'utf8'));
    expect(index).toEqual({ format: 'ledgerhold/canton-export/1', ...indexed });
    expect(await readFile(join(cwd, 'out', result.files?.dars[0]?.file ?? ''), 'utf8')).toBe('the DAR');
    expect(parseUsersDocument(await readFile(join(cwd, 'out/users.json'))).participant).toBe(`PAR::${UID}`);

    const entries = await readdir(cwd, { recursive: true, withFileTypes: true });
    for (const entry of entries.filter(({ name }) => name !== 'p.sql'))
      expect(await readFileMode(join(entry.parentPath, entry.name))).toBe(entry.isFile() ? '600' : '700');
    expect(folder).toBe(join(cwd, 'out'));
  });

  test('a file of many blocks has every contract', async () => {
    const ledger = createLedger();
    const argument = Buffer.alloc(100_000, 'argument');
    const ids = Array.from({ length: 5 }, () => ledger.create({ signatories: [ALICE], argument }).id);
    const offset = ledger.commit();
    await writeDump(ledger);

    expect((await exportFiles('p.sql', offset)).contracts.map(({ id }) => id)).toEqual(ids.sort());
  });

  test.each<[string, (ledger: ParticipantLedger) => unknown, string[], number, RegExp]>([
    ['no statement', () => {}, [], 5, /cannot show that the participant did not run later\n.*--never-ran-after 2\./],
    ['the statement of another offset', () => {}, ['1'], 5, /you stated the offset 1, but this state ends at 2/],
    [
      'a later transaction',
      (ledger) => ledger.create({ signatories: [ALICE] }),
      ['2'],
      5,
      /processing later transactions/,
    ],
    ['a missing blob', ({ rows }) => rows.par_contracts.pop(), ['2'], 1, /has the data of 1 of 2 active contracts/],
    ['differing counts', ({ rows }) => rows.par_active_contracts.pop(), ['2'], 1, /par_active_contracts shows 1/],
  ])('with %s, it leaves no file, and shows the summary', async (_, change, stated, exit, expected) => {
    await writeSample(change);
    const run = await runExport(
      '--from',
      'p.sql',
      '--to',
      'out',
      ...stated.flatMap((each) => ['--never-ran-after', each]),
    );

    expect(run).toMatchObject({ exit, stdout: expect.stringMatching(expected) });
    expect(run.stdout).toMatch(/^alice::1220\w{8}… +\d +\d +0 +tokens:Token\.Holding:Holding$/m);
    expect(await readdir(cwd)).toEqual(['p.sql']);
  });

  test.each<[string, (ledger: ParticipantLedger) => unknown, string[], string]>([
    ['an unknown schema', ({ rows }) => rows.flyway_schema_history.push(['9.0']), [], 'ParticipantUnreadable'],
    ['an unknown party', () => {}, ['--party', "alice'; --"], 'UsageError'],
    ['two sources', () => {}, ['--set', '1'], 'UsageError'],
    ['a missing config that was named', () => {}, ['--config', 'other.yaml'], 'ConfigMissing'],
  ])('%s is an error, and leaves no file', async (_, change, args, name) => {
    await writeSample(change);
    const run = await runExport('--from', 'p.sql', '--to', 'out', '--never-ran-after', '2', '--json', ...args);

    expect(run.json()).toMatchObject({ error: { name } });
    expect(await readdir(cwd)).toEqual(['p.sql']);
  });

  test('a folder with files is left as it is', async () => {
    await writeSample();
    await mkdir(join(cwd, 'out/earlier'), { recursive: true });

    const run = await runExport('--from', 'p.sql', '--to', 'out', '--never-ran-after', '2', '--json');
    expect(run.json()).toMatchObject({ error: { name: 'FileExists' } });
    expect(await readdir(join(cwd, 'out'))).toEqual(['earlier']);
  });

  test('names in the database cannot leave the folder, and do not collide', async () => {
    await writeSample(({ rows }) =>
      rows.par_dars.push(['a', '../../X', '1', Buffer.of(1)], ['a', '../../x', '1', Buffer.of(2)]),
    );
    const { result } = await exportFiles('p.sql', 2);

    expect(result.files?.dars.slice(1).map(({ file }) => file)).toEqual([
      'dars/_._.._x-1-a.dar',
      'dars/_._.._x-1-a-2.dar',
    ]);
  });

  test.each([
    [29, true],
    [31, false],
  ])('a participant that stopped %d days ago is told to restore: %s', async (days, isTold) => {
    const ledger = createLedger(new Date(readTestTime().getTime() - days * 86_400_000));
    ledger.commit();
    await writeDump(ledger);

    const run = await runExport('--from', 'p.sql');
    expect({ exit: run.exit, isTold: run.stdout.includes('restore run') }).toEqual({ exit: 0, isTold });
  });
});
