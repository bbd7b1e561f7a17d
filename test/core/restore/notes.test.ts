import { globSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { readCheckpoint } from '#core/restore/checkpoint.ts';
import * as databases from '#core/restore/notes/databases.ts';
import type { Note } from '#core/restore/notes/define.ts';
import * as ledgers from '#core/restore/notes/ledgers.ts';
import * as loop from '#core/restore/notes/loop.ts';
import { openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import * as run from '#core/restore/notes/run.ts';
import * as sequencers from '#core/restore/notes/sequencers.ts';
import * as memory from '#core/restore/notes/step-memory.ts';

interface Row {
  readonly note: unknown;
  readonly key: string;
  readonly text: string;
  readonly value: unknown;
  readonly read: (notes: RunNotes) => unknown;
  readonly write: (notes: RunNotes) => void;
}

const pin = <Value, Subject extends readonly string[]>(
  key: string,
  text: string,
  note: Note<Value, Subject>,
  value: NoInfer<Value>,
  ...subject: NoInfer<Subject>
): Row => ({
  note,
  key,
  text,
  value,
  read: (notes) => notes.get<Value, Subject>(note, ...subject),
  write: (notes) => notes.set<Value, Subject>(note, ...subject, value),
});

const AT = '2026-12-30T12:00:00.000Z';
const at = new Date(AT);

/** As they are stored. Runs in flight depend on these keys and texts, so never change a row. */
const RELEASED: readonly Row[] = [
  pin('choice', '{"use":[]}', run.REQUESTED_CHOICE, '{"use":[]}'),
  pin('undoes', 'ab12', run.UNDONE_PLAN, 'ab12'),
  pin('renamed bank', 'bank-1', run.CURRENT_NAME, 'bank-1', 'bank'),
  pin('tolerance', '60', run.TOLERANCE_SECONDS, 60),
  pin('set aside: db has PAR::new', 'yes', run.SET_ASIDE_ALLOWED, true, 'db has PAR::new'),
  pin('readable by 0a1b', 'one,two', run.READABLE_DATABASES, ['one', 'two'], '0a1b'),
  pin('steps', '[["stop","Stop it"]]', run.ALL_STEPS, [{ id: 'stop', title: 'Stop it' }]),
  pin('open step', 'stop (2 of 7: Stop it (all))', run.OPEN_STEP, {
    id: 'stop',
    title: 'Stop it (all)',
    place: { number: 2, of: 7 },
  }),
  pin('open step', 'stop (Stop it)', run.OPEN_STEP, { id: 'stop', title: 'Stop it' }),
  pin('open step', 'stop (2 of 7: Stop it)', run.OPEN_STEP_LINE, 'stop (2 of 7: Stop it)'),
  pin('open step done', 'stop', run.STEP_TO_CONFIRM, 'stop'),
  pin('unchecked ready-bank', 'Make sure', run.UNMADE_CHECK, 'Make sure', 'ready-bank'),
  pin('unchecked ready-bank', '', run.UNMADE_CHECK, '', 'ready-bank'),
  pin('lost bank/app', 'two commits', run.KNOWN_LOSS, 'two commits', 'bank/app'),
  pin('outcome', '{"outcome":"confirmed","unchecked":[{"id":"a","title":"A"}],"lost":["b"]}', run.FINAL_OUTCOME, {
    outcome: 'confirmed',
    unchecked: [{ id: 'a', title: 'A' }],
    lost: ['b'],
  }),

  pin(
    'standing s1/sequencer',
    '{"height":7,"decided":8}',
    sequencers.SEQUENCER_STANDING,
    { height: 7, decided: 8 },
    's1/sequencer',
  ),
  pin('stalled restart-sequencers', 'a/b,c/d', sequencers.STALLED_SEQUENCERS, ['a/b', 'c/d'], 'restart-sequencers'),

  pin('ran start-bank', 'yes', loop.COMMANDS_STATE, 'started', 'start-bank'),
  pin('ran start-bank', 'failed', loop.COMMANDS_STATE, 'failed', 'start-bank'),
  pin('redo stop-bank', 'yes', loop.DUE_AGAIN, true, 'stop-bank'),
  pin('confirmed down-bank', '0123', loop.ANSWERED_DOUBT, '0123', 'down-bank'),
  pin('unread stop-bank', '0123', loop.SHOWN_FAILURE, '0123', 'stop-bank'),
  pin('overruled epochs 0123', 'yes', loop.OVERRULED, true, 'epochs 0123'),
  pin('stood in start-bank', 'yes', loop.DONE_BY_HAND, true, 'start-bank'),
  pin('confirmed down-bank', '', loop.ANSWERED_DOUBT, '', 'down-bank'),
  pin(
    'checkpoint',
    '{"action":{"attempts":1,"hasSucceeded":false},"ended":["a"],"isPlanWider":false,"lasting":["c"],"recent":["b"],"restored":["d"],"step":{"deadline f":"9"},"unconfirmed":["e"]}',
    loop.LOOP_CHECKPOINT,
    {
      ended: ['a'],
      recent: ['b'],
      lasting: ['c'],
      restored: ['d'],
      unconfirmed: ['e'],
      action: { attempts: 1, hasSucceeded: false },
      step: { 'deadline f': '9', 'deadline g': undefined },
      isPlanWider: false,
    },
  ),

  pin(
    'lacks bank/3',
    '{"app":{"keys":["k"],"packages":[],"keyChanges":1,"isComplete":true}}',
    databases.CHANGES_SINCE_BACKUP,
    { app: { keys: ['k'], packages: [], keyChanges: 1, isComplete: true } },
    'bank/3',
  ),
  pin('by-hand bank/app', 'no permission', databases.MANUAL_SERVER_REASON, 'no permission', 'bank/app'),
  pin(
    'log stop bank/app',
    '{"unread":"a gap","plannedAt":"today"}',
    databases.LOG_STOP,
    { unread: 'a gap', plannedAt: 'today' },
    'bank/app',
  ),
  pin('seen databases db', '["a","b"]', databases.SEEN_NEIGHBORS, ['a', 'b'], 'db'),
  pin('accepted databases db', '["a"]', databases.ACCEPTED_NEIGHBORS, ['a'], 'db'),
  pin('restored databases db', '[]', databases.RESTORED_NEIGHBORS, [], 'db'),
  pin('stopped bank', '1798632000000', databases.STOPPED_AT_MS, 1_798_632_000_000, 'bank'),
  pin(
    'writes bank/app',
    '{"position":"1,2","rows":3,"eventAt":4}',
    databases.WRITE_MARK,
    { position: '1,2', rows: 3, eventAt: 4 },
    'bank/app',
  ),
  pin('last commits logged', 'yes', databases.LAST_COMMITS_LOGGED, true),
  pin('points chosen', 'bank/app,sync/mediator', databases.POINTS_CHOSEN, ['bank/app', 'sync/mediator']),
  pin('points', 'bank/app,sync/mediator', databases.POINTS_REVIEWED, ['bank/app', 'sync/mediator']),
  pin('survivors', 'bank/app,sync/mediator', databases.SURVIVORS_REVIEWED, ['bank/app', 'sync/mediator']),
  pin('restore-bank-3', 'restored', databases.RESTORE_STATUS, 'restored', 'bank-3'),
  pin('restore-bank-3', 'incomplete', databases.RESTORE_STATUS, 'incomplete', 'bank-3'),
  pin('restore-bank-3-log', 'unchecked', databases.RESTORE_STATUS, 'unchecked', 'bank-3-log'),
  pin('proven bank/3', 'yes', databases.PROVEN_BACKUP, true, 'bank/3'),
  pin('endpoint bank/app', 'app: db.test:5432', databases.ENDPOINT_LINE, 'app: db.test:5432', 'bank/app'),
  pin('restored again', '2', databases.RESTORE_REPEATS, 2),
  pin('unused copy db-3', 'yes', databases.UNUSED_COPY, true, 'db-3'),
  pin('renaming bank', 'yes', databases.RENAMING, true, 'bank'),
  pin('old databases read after the switch', 'yes', databases.READ_AFTER_SWITCH, true),
  pin('restored-state-unread', 'yes', databases.RESTORED_STATE_UNREAD, true),
  pin('uncompared', '0', databases.UNCOMPARED_COUNT, 0),
  pin('restoredAt', AT, databases.RESTORED_AT, at),
  pin('position bank/app', '9007199254740993', databases.COMPARED_POSITION, 9_007_199_254_740_993n, 'bank/app'),
  pin('identity bank/app', 'PAR::bank', databases.COMPARED_IDENTITY, 'PAR::bank', 'bank/app'),
  pin('counters bank/app', '2', databases.COMPARED_COUNTERS, 2, 'bank/app'),
  pin(
    'blocks net/sequencer',
    '{"sequencer":24,"orderer":11,"hasPeer":false}',
    databases.RESTORED_BLOCKS,
    { sequencer: 24, orderer: 11, hasPeer: false },
    'net/sequencer',
  ),
  pin('restarted bank', AT, databases.RESTARTED_AT, at, 'bank'),
  pin('gap bank', AT, databases.GAP_BEGAN_AT, at, 'bank'),

  pin('events bank', '17,18', ledgers.CATCH_UP_PROGRESS, '17,18', 'bank'),
  pin('events seen bank', '1798632000000', ledgers.CATCH_UP_CHANGED_AT_MS, 1_798_632_000_000, 'bank'),
  pin('idle bank', 'yes', ledgers.RESTARTED_WHEN_IDLE, true, 'bank'),
  pin('readiness unchecked bank', 'it has no URL', ledgers.READINESS_PROBLEM, 'it has no URL', 'bank'),
  pin('app of bank answered 0a1b', 'yes', ledgers.APP_ANSWERED, true, 'bank', '0a1b'),
  pin('app offset bank/app', '40', ledgers.RESTORED_APP_OFFSET, 40n, 'bank/app'),
  pin('app target bank/app', '42', ledgers.APP_OFFSET_TO_REACH, 42n, 'bank/app'),
  pin(
    'app problem bank/app',
    '{"code":"APP_NOT_CHECKED","node":"bank","message":"Look."}',
    ledgers.APP_READING_PROBLEM,
    { code: 'APP_NOT_CHECKED', node: 'bank', message: 'Look.' },
    'bank/app',
  ),
  pin('app record times bank/app', '[{"recordTime":"7"}]', ledgers.APP_RECORD_TIMES, [{ recordTime: '7' }], 'bank/app'),
  pin(
    'app resumes bank/app',
    '{"code":"APP_RESUMES","node":"bank","message":"Set it.","offset":"7"}',
    ledgers.APP_RESUMPTION,
    { code: 'APP_RESUMES', node: 'bank', message: 'Set it.', offset: '7' },
    'bank/app',
  ),
  pin('pruning decision bank/participant', 'null', ledgers.PRUNING_DECISION, null, 'bank/participant'),
  pin(
    'pruning decision bank/participant',
    '{"schedule":{"schema":"p","cron":"0 0 * * * ?","maxDurationSeconds":5,"retentionSeconds":9,"isInternalOnly":false},"ledgerEnd":"20","prunedUpTo":"3"}',
    ledgers.PRUNING_DECISION,
    {
      schedule: { schema: 'p', cron: '0 0 * * * ?', maxDurationSeconds: 5, retentionSeconds: 9, isInternalOnly: false },
      ledgerEnd: '20',
      prunedUpTo: '3',
    },
    'bank/participant',
  ),
  pin('pruning put back bank/participant', 'yes', ledgers.PRUNING_PUT_BACK, true, 'bank/participant'),
  pin('key file', '/data/nodekey', ledgers.SEEN_KEY_FILE, '/data/nodekey'),
  pin('files for closing', 'true', ledgers.FILES_FOR_CLOSING, true),
  pin('files for closing', 'false', ledgers.FILES_FOR_CLOSING, false),
  pin('args', '--lightning-dir=/a\n--network=b', ledgers.LIGHTNINGD_ARGS, ['--lightning-dir=/a', '--network=b']),
  pin('spools', '/spool', ledgers.SPOOLS_FOLDER, '/spool'),
  pin('firstBlock', '0', ledgers.WALLET_FIRST_BLOCK, 0),
  pin('lease', '4', ledgers.REPLICA_LEASE, 4),
  pin('closing', 'asked', ledgers.CLOSING_ASKED, true),
  pin('new wallet', 'yes', ledgers.NEW_WALLET, true),
  pin('height', '99', ledgers.MINING_RESUMED_HEIGHT, 99),
  pin('resumedAt', AT, ledgers.MINING_RESUMED_AT, at),

  pin('since restore', AT, memory.WAIT_BEGAN_AT, at, 'restore'),
  pin('deadline stop-bank', '1500.5', memory.DEADLINE_MS, 1500.5, 'stop-bank'),
  pin('progress ready-bank', '7', memory.LAST_PROGRESS, '7', 'ready-bank'),
  pin('hold', 'placed', memory.HOLD_PLACED, true),
  pin('execution 2026-12-30T12:00:00Z', 'arn:a', memory.BACKUP_EXECUTION, 'arn:a', '2026-12-30T12:00:00Z'),
  pin('password db-2', 'set', memory.PASSWORD_SET, true, 'db-2'),
  pin('first backup', 'seen', memory.FIRST_BACKUP_SEEN, true),
  pin('backed up db-2', 'yes', memory.FIRST_BACKUP_ENDED, true, 'db-2'),
];

const open = (notes: Record<string, string>): RunNotes => openNotes({ notes });

describe('the notes of a recovery', () => {
  test.each(RELEASED)('$key is read and written as it is stored', ({ key, text, value, read, write }) => {
    expect(read(open({ [key]: text }))).toEqual(value);

    const stored = {};
    write(open(stored));
    expect(stored).toEqual({ [key]: text });
  });

  test('every declared note has a row with its key and text', async () => {
    const folder = '../../../src/core/restore/notes';
    const files = readdirSync(`${import.meta.dirname}/${folder}`);
    const modules: object[] = await Promise.all(files.map((file) => import(`${folder}/${file}`)));
    const declared = modules.flatMap((each) => Object.entries(each)).filter(([, value]) => 'toKey' in Object(value));

    const pinned = new Set(RELEASED.map(({ note }) => note));
    expect(declared.filter(([, note]) => !pinned.has(note)).map(([name]) => name)).toEqual([]);
    expect(declared).toHaveLength(pinned.size);
  });

  test('are indexed nowhere outside the registry', () => {
    const root = `${import.meta.dirname}/../../..`;
    // The dumps' code reads the notes of receipts, which are not those of a recovery.
    const files = globSync('src/{core,features}/restore/**/*.ts', { cwd: root, exclude: ['**/kinds/dump/**'] });
    const indexing = files.filter((file) =>
      /\bnotes\[|\bin (\w+\.)*notes\b/.test(readFileSync(`${root}/${file}`, 'utf8')),
    );

    expect(files).not.toHaveLength(0);
    expect(indexing).toEqual([]);
  });

  test('a note of a later release survives changes to the others', () => {
    const stored = { 'from the future': '{', 'renaming bank': 'yes' };
    open(stored).delete(databases.RENAMING, 'bank');
    open(stored).set(ledgers.REPLICA_LEASE, 1);
    expect(stored).toEqual({ 'from the future': '{', lease: '1' });
  });

  test('the first value stays when a note is set only if absent', () => {
    const notes = open({});
    const times = [0, 5].map((time) => notes.getOrSet(databases.STOPPED_AT_MS, 'bank', time));
    expect(times).toEqual([0, 0]);
  });

  test('subjects are listed in the order of the record, also if their text is empty', () => {
    expect(open({ 'lost b': '', lease: '1', 'lost a': 'x' }).listSubjects(run.KNOWN_LOSS)).toEqual(['b', 'a']);
  });
});

describe('a malformed note', () => {
  test('is present, but has no value, if it is JSON or one of a few words', () => {
    const notes = open({ 'seen databases db': '[1]', outcome: '{', steps: '{}', 'restore-bank-3': 'new' });
    expect([notes.has(databases.SEEN_NEIGHBORS, 'db'), notes.has(databases.RESTORE_STATUS, 'bank-3')]).toEqual([
      true,
      true,
    ]);
    expect(notes.get(databases.SEEN_NEIGHBORS, 'db')).toBeUndefined();
    expect(notes.get(databases.RESTORE_STATUS, 'bank-3')).toBeUndefined();
    expect(notes.get(run.FINAL_OUTCOME)).toBeUndefined();
    expect(notes.get(run.ALL_STEPS)).toBeUndefined();
  });

  test('fails every comparison if it is a number or a time', () => {
    const notes = open({ lease: 'x', restoredAt: '' });
    expect([notes.get(ledgers.REPLICA_LEASE), notes.get(databases.RESTORED_AT)?.getTime()]).toEqual([NaN, NaN]);
  });

  test.each(['', ' ', '00', 'x'])('never says that every database was compared: %j', (text) => {
    expect(open({ uncompared: text }).get(databases.UNCOMPARED_COUNT)).not.toBe(0);
  });

  test('counts as started if it is the state of commands', () => {
    expect(open({ 'ran start-bank': '' }).get(loop.COMMANDS_STATE, 'start-bank')).toBe('started');
  });

  test('is still shown if it is the open step', () => {
    const notes = open({ 'open step': 'stop' });
    expect([notes.get(run.OPEN_STEP), notes.get(run.OPEN_STEP_LINE)]).toEqual([undefined, 'stop']);
  });

  test('is refused if it is the checkpoint', () => {
    expect(() => readCheckpoint({ notes: { checkpoint: '' } })).toThrow();
    expect(() => readCheckpoint({ notes: { checkpoint: '{"ended":1}' } })).toThrow();
  });
});
