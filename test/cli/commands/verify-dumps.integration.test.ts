import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Facts } from '#core/sets/facts.ts';
import { runCli } from '../../support/cli/cli.ts';
import { renderPlainDump } from '../../support/sets/canton-dumps.ts';
import {
  buildAppFacts,
  buildLedgerFacts,
  buildRows,
  CANTON_ROLES,
  formatStoreOffset,
  loadRecordedFacts,
} from '../../support/sets/canton-facts.ts';

const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-dumps-'));
afterAll(() => rmSync(cwd, { recursive: true }));

const verify = (...files: string[]) => runCli(['verify', '--json', '--dumps', ...files], { cwd });
const write = (name: string, content: string | Uint8Array) => writeFileSync(join(cwd, name), content);

/** The recorded sequencer, as if it belonged to another network. */
const elsewhere = (facts: Facts): Facts => ({
  ...facts,
  sequencer_synchronizer_configuration: buildRows({ physical_synchronizer_id: `other::1220${'cd'.repeat(32)}::35-0` }),
});

beforeAll(() => {
  for (const set of ['a', 'b'] as const) {
    for (const role of CANTON_ROLES) write(`${set}-${role}`, renderPlainDump(loadRecordedFacts(set)[role]));
  }
  const { participant, sequencer } = loadRecordedFacts('a');
  write('other-sequencer', renderPlainDump(elsewhere(sequencer)));
  write('no-position', renderPlainDump({ ...participant, lapi_parameters: buildRows() }));
  write('cut', renderPlainDump(participant).slice(0, -200));
  write('app-223', renderPlainDump(buildAppFacts(['0', formatStoreOffset(223n)])));
  write('app-225', renderPlainDump(buildAppFacts(['0', formatStoreOffset(225n)])));
  write('validator', renderPlainDump(buildLedgerFacts('224')));
  write('shop', '--\n-- PostgreSQL database dump\n--\n\n--\n-- PostgreSQL database dump complete\n--\n\n');
  write('empty.gz', gzipSync(''));
  write('notes.txt', 'The backup runs at night.');
});

describe('verify --dumps', () => {
  test('`verify --dumps` passes dumps taken in the right order, and names the node each belongs to', async () => {
    const { exit, json } = await verify('a-sequencer', 'a-participant', 'a-mediator');
    expect(exit).toBe(0);
    expect(json()).toMatchObject({
      code: 'ORDERED',
      dumps: [
        { dump: 'a-sequencer', role: 'sequencer', identity: expect.stringMatching(/^SEQ::sequencer1::1220/) },
        { dump: 'a-participant', role: 'participant', identity: expect.stringMatching(/^PAR::participant1::1220/) },
        { dump: 'a-mediator', role: 'mediator', identity: expect.stringMatching(/^MED::mediator1::1220/) },
      ],
      comparisons: [{ difference: '-1191820' }, { difference: '-591416' }],
      findings: [],
    });
  });

  test('`verify --dumps` says which dump is ahead of another, and by how many seconds', async () => {
    const { exit, stdout } = await runCli(['verify', '--dumps', 'b-participant', 'b-sequencer'], { cwd });
    expect(exit).toBe(1);
    expect(stdout).toMatch(/problem: b-participant .* is 5\.569876 s ahead of b-sequencer.* \[POSITIONS_VIOLATED]/);
    expect(stdout).toMatch(/^VIOLATED: do not restore/);
  });

  test.each([
    ['app-223', 0, 'ORDERED'],
    ['app-225', 1, 'VIOLATED'],
  ])(
    '`verify --dumps` passes an app’s dump (%s) only if its Canton node’s dump has all its events',
    async (app, exit, code) => {
      const result = await verify(app, 'validator');
      expect([result.exit, result.json()['code']]).toEqual([exit, code]);
    },
  );

  test('verify --dumps finds each database in a dump of a whole server', async () => {
    const dumps = (['b-sequencer', 'b-participant'] as const).map((name) => {
      const [set, role] = name.split('-') as ['b', 'sequencer' | 'participant'];
      return `--\n-- Database "${role}" dump\n--\n\n\\connect ${role}\n\n${renderPlainDump(loadRecordedFacts(set)[role])}`;
    });
    const begin = '--\n-- PostgreSQL database cluster dump\n--\n\nCREATE ROLE node;\n\n';
    const end = '--\n-- PostgreSQL database cluster dump complete\n--\n\n';
    write('all.gz', gzipSync(begin + dumps.join('') + end));
    write('all-cut.zst', zstdCompressSync(begin + dumps.join('')));
    const whole = await verify('all.gz');
    expect(whole.exit).toBe(1);
    expect(whole.json()).toMatchObject({ dumps: [{ dump: 'all.gz:sequencer' }, { dump: 'all.gz:participant' }] });
    expect((await verify('all-cut.zst')).json()).toMatchObject({ findings: [{ code: 'DUMP_DAMAGED' }] });
  });

  test.each([
    ['cut off', ['cut', 'a-sequencer'], 1, 'DUMP_DAMAGED'],
    ['empty, since `pg_dump` failed', ['empty.gz'], 1, 'DUMP_DAMAGED'],
    ['not dumps at all', ['notes.txt'], 3, 'NOT_A_DUMP'],
    ['of an unrelated database', ['shop', 'a-sequencer'], 3, 'OTHER_DATABASE'],
    ['both of the same node', ['a-participant', 'b-participant', 'b-sequencer'], 3, 'SAME_NODE_TWICE'],
    ['of two synchronizers', ['a-participant', 'other-sequencer'], 3, 'OTHER_SYNCHRONIZER'],
    ['of an app and two participants', ['app-223', 'validator', 'a-participant'], 3, 'APP_OF_SEVERAL'],
    ['without ledger positions', ['no-position', 'a-sequencer'], 3, 'POSITIONS_MISSING'],
    ['alone', ['a-participant'], 3, 'NOTHING_TO_COMPARE'],
  ])('verify --dumps reports dumps that are %s, with a remedy', async (_, files, exit, code) => {
    const result = await verify(...files);
    expect(result.exit).toBe(exit);
    expect(result.json()['findings']).toContainEqual(
      expect.objectContaining({
        code,
        text: expect.stringContaining(files[0] ?? ''),
        remedy: expect.stringMatching(/\.$/),
      }),
    );
  });

  test('verify --dumps still finds a fork when another dump is unreadable', async () => {
    const { exit, json } = await verify('notes.txt', 'b-participant', 'b-sequencer');
    expect(exit).toBe(1);
    expect(json()).toMatchObject({ findings: [{ code: 'NOT_A_DUMP' }, { code: 'POSITIONS_VIOLATED' }] });
  });

  test('verify --dumps rejects missing files and incompatible options', async () => {
    expect((await verify('nowhere')).json()).toMatchObject({ code: 'FILE_UNREADABLE' });
    for (const option of [['--deep'], ['--no-chain-files'], ['--vault', 'x']]) {
      expect(await verify('a-participant', ...option)).toMatchObject({ exit: 2 });
    }
  });
});

const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const whenRecorded = fixtures === undefined ? describe.skip : describe;

whenRecorded(
  `verify --dumps of a real network${fixtures === undefined ? ' (LEDGERHOLD_FIXTURES is not set)' : ''}`,
  () => {
    /** Set a was restored and went on. Set b was restored and forked. */
    test.each([
      [['a-participant', 'a-mediator', 'a-sequencer'], 0],
      [['b-participant', 'b-mediator', 'b-sequencer'], 1],
      [['a-participant', 'b-sequencer'], 0],
      [['b-mediator', 'a-sequencer'], 1],
      [['validator-splice-0.4.15-EMPTY', 'a-participant'], 3],
    ])('`verify --dumps` checks whether the Canton dumps %j are consistent, and exits with %i', async (names, exit) => {
      const result = await verify(...names.map((name) => join(fixtures ?? '', 'canton', `${name}.dump`)));
      expect(result.exit).toBe(exit);
    });
  },
);
