import { describe, expect, jest, test } from '@jest/globals';
import { defineError } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { DONE_BY_HAND } from '#core/restore/notes/loop.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Recovery, Run, RunCondition, Step } from '#features/restore/contracts/recovery.ts';
import { type LoopOptions, runSteps } from '#features/restore/loop/loop.ts';
import { createTestContext, type TestOptions, testSteps } from '#features/restore/loop/run-list.ts';
import { checkWithoutChange } from '#features/restore/run/dry-run.ts';
import { requireStillDone } from '#features/restore/shared/conditions.ts';
import { type DrillStep, getOverallOutcome } from '#features/restore/shared/drill-steps.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { DatabaseUnavailable, WrongPassword } from '#io/postgres/errors.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';

const Away = defineError('Away', 'external');
const Unclear = defineError('Unclear', 'unknown');
const FAILED = { name: 'ConditionFailed' };
const act = jest.fn(async () => {});
const askDone = async () => true;

/** Gives the answers in turn, and then repeats the last. */
const answer = (...answers: (StepCheck | Error)[]): RunCondition => ({
  id: 'safe',
  title: 'it is safe',
  remedy: 'Make it so.',
  read: async () => {
    const next = (answers.length > 1 ? answers.shift() : answers[0]) ?? DONE;
    if (next instanceof Error) throw next;
    return next;
  },
});

const guard = (...requires: RunCondition[]): Step => ({ id: 'act', title: 'Act', action: act, requires });

function begin(steps: Step[], preconditions: RunCondition[] = []) {
  act.mockClear();
  const record = { steps: [], notes: {} } as unknown as RunRecord;
  const ctx = { clock: { now: () => new Date(0) }, signal: AbortSignal.any([]), report() {} };
  const state = { ctx, notes: openNotes(record), execute: act } as unknown as Run;
  const recovery = { steps, preconditions } as unknown as Recovery;
  const journal = {
    record,
    save: async (change = {}) => void Object.assign(record, change),
    assertOwn: async () => {},
  };
  const run = (options: Partial<LoopOptions> = {}) =>
    runSteps(recovery, state, journal, { timeoutSeconds: 0, staySeconds: 0.001, ...options });
  return { journal, run, rehearse: () => checkWithoutChange(recovery, state, record) };
}

test('a failed condition is contained and refused, whatever a person confirms', async () => {
  const contain = jest.fn(async () => {});
  await expect(
    begin([guard({ ...answer(notDone()), contain })]).run({ done: ['safe', 'act'], askDone }),
  ).rejects.toMatchObject(FAILED);
  expect(contain).toHaveBeenCalledTimes(1);
  expect(act).not.toHaveBeenCalled();
});

test('a step counts as done by hand only until the run has executed its commands', async () => {
  const check = answer(DONE, notDone(), DONE).read;
  const { run, journal } = begin([{ id: 'start', title: 'Start', action: 'commands', check }]);
  const isByHand = () => openNotes(journal.record).has(DONE_BY_HAND, 'start');

  await run({ done: ['start'] });
  expect([isByHand(), act.mock.calls.length]).toEqual([true, 0]);

  await run();
  expect([isByHand(), act.mock.calls.length]).toEqual([false, 1]);
});

test('a failed precondition refuses the first change, and a dry run', async () => {
  const { run, rehearse } = begin([guard()], [answer(notDone())]);
  await expect(rehearse()).rejects.toMatchObject(FAILED);
  await expect(run()).rejects.toMatchObject(FAILED);
  expect(act).not.toHaveBeenCalled();
});

test.each([
  ['whose source is away', answer(new Away('away', 'Wait.')), 'not-done'],
  ['whose answer is unclear', answer(new Unclear('unclear', 'Look.')), 'unknown'],
  ['about a step without a check', requireStillDone(guard(), 'it is done'), 'unknown'],
])('a condition %s does not hold', async (_, condition, state) => {
  expect(await begin([guard(condition)]).run()).toMatchObject({ state, step: { id: condition.id } });
  expect(act).not.toHaveBeenCalled();
});

describe('a read that fails', () => {
  const FULL = new DatabaseUnavailable('sorry, too many clients already', 'Wait.');
  const WRONG = new WrongPassword('password authentication failed', 'Correct it.');
  const restore = jest.fn(async () => {});
  const stop: Step = { id: 'stop', title: 'Stop', action: restore };
  const byPerson = (...answers: (StepCheck | Error)[]): Step => ({
    ...stop,
    action: 'person',
    check: answer(...answers).read,
  });

  test.each([FULL, WRONG])('holds a condition up until a person answers for it: $message', async (unread) => {
    const { run } = begin([byPerson(cannotTell()), guard({ ...answer(unread), answeredBy: 'stop' })]);
    expect(await run({ done: ['stop'] })).toMatchObject({ state: 'unknown', step: { id: 'safe' }, unread });
    expect(await run({ done: ['stop'] })).toMatchObject({ step: { id: 'safe' } });
    expect(act).not.toHaveBeenCalled();
    expect(await run({ done: ['safe'] })).toBeUndefined();
    expect(act).toHaveBeenCalledTimes(1);
  });

  test('is waited out without going back, and without a person', async () => {
    restore.mockClear();
    const { run } = begin([stop, guard({ ...answer(FULL, FULL, DONE), restoredBy: ['stop'] })]);
    expect(await run({ timeoutSeconds: 600 })).toBeUndefined();
    expect(restore).toHaveBeenCalledTimes(1);
  });

  test('does not hide what the next read shows, whatever was confirmed in advance', async () => {
    const { run } = begin([byPerson(FULL, notDone('it runs')), guard()]);
    expect(await run({ done: ['stop'], timeoutSeconds: 600 })).toMatchObject({ state: 'not-done', detail: 'it runs' });
    expect(act).not.toHaveBeenCalled();
  });

  test('is confirmed once for a step and its condition, after a run has shown it', async () => {
    const { run } = begin([byPerson(FULL), guard({ ...answer(FULL), answeredBy: 'stop' })]);
    expect(await run({ done: ['stop'] })).toMatchObject({ state: 'unknown', step: { id: 'stop' }, unread: FULL });
    expect(await run({ done: ['stop'] })).toBeUndefined();
  });

  test('cannot be confirmed for a step if it shows that the server is down', async () => {
    const { run } = begin([byPerson(new DatabaseUnavailable('connect ECONNREFUSED', 'Start it.')), guard()]);
    await run();
    expect(await run({ done: ['stop'] })).toMatchObject({ state: 'not-done' });
  });

  test('because of a wrong password ends a run and a dry run before the first change', async () => {
    const { run, rehearse } = begin([guard()], [answer(WRONG)]);
    await expect(rehearse()).rejects.toBe(WRONG);
    await expect(run()).rejects.toBe(WRONG);
  });
});

test('a person’s no holds the act back', async () => {
  expect(await begin([guard(answer(cannotTell()))]).run({ askDone: async () => false })).toMatchObject({
    state: 'unknown',
  });
  expect(act).not.toHaveBeenCalled();
});

test('a person’s word about one doubt does not cover another', async () => {
  const asked = jest.fn(askDone);
  await begin([guard(answer(cannotTell('one'), cannotTell('another')))]).run({ askDone: asked });
  expect(asked).toHaveBeenCalledTimes(2);
});

test('what held before a question is read again after it', async () => {
  const step = guard(answer(DONE, notDone()), { ...answer(cannotTell()), id: 'asked' });
  await expect(begin([step]).run({ askDone })).rejects.toMatchObject(FAILED);
  expect(act).not.toHaveBeenCalled();
});

test.each([
  ['waits', () => answer(notDone(), notDone(), DONE)],
  ['asks', () => answer(cannotTell())],
])('a step is not done if its condition is lost while the run %s', async (_, createCheck) => {
  const lost = answer(DONE, new Away('away', 'Wait.'));
  const step: Step = { ...guard(lost), id: 'wait', action: 'person', check: createCheck().read };
  expect(await begin([step, guard()]).run({ askDone })).toMatchObject({ step: { id: 'safe' } });
  expect(act).not.toHaveBeenCalled();
});

test('a condition that fails once while it is watched has not lasted', async () => {
  const flapping = { ...answer(DONE, cannotTell(), DONE), mustLast: true };
  expect(await begin([guard(flapping)]).run()).toMatchObject({ step: { id: 'safe' } });
});

test('a run does not end well if the last step’s condition fails after its act', async () => {
  await expect(begin([guard(answer(DONE, notDone()))]).run()).rejects.toMatchObject(FAILED);
});

test('--done counts for a step that cannot be checked, but not against a check', async () => {
  const confirm = (seen: StepCheck) =>
    begin([{ ...guard(), action: 'person', check: answer(seen).read }]).run({ done: ['act'] });
  expect(await confirm(cannotTell())).toBeUndefined();
  expect(await confirm(notDone())).toMatchObject({ state: 'not-done' });
});

test('a continued run repeats no act that came before one with conditions', async () => {
  const { run } = begin([{ ...guard(), id: 'restore', check: answer(notDone(), DONE, notDone()).read }, guard()]);
  await run();
  await run();
  expect(act).toHaveBeenCalledTimes(2);
});

test('a skipped step stays skipped, with the conditions that it answers', async () => {
  const skipped = { id: 'first', title: 'First', action: act, check: answer(notDone()).read };
  const { run } = begin([skipped, { ...guard({ ...answer(notDone()), answeredBy: 'first' }), action: 'person' }]);
  await run({ skip: ['first'] });
  expect(await run({ done: ['act'] })).toBeUndefined();
  expect(act).not.toHaveBeenCalled();
});

test('a process that has lost its run does not act', async () => {
  const { run, journal } = begin([guard()]);
  journal.assertOwn = () => Promise.reject(new Error('taken'));
  await expect(run()).rejects.toThrow('taken');
  expect(act).not.toHaveBeenCalled();
});

describe('a restore test', () => {
  const options: TestOptions = {
    vault: new MemoryVault(),
    publicKeys: [],
    ledgers: LEDGERS,
    environment: {},
    clock: { now: () => new Date(0) },
    dir: '/test',
    elapsed: () => 0,
  };
  const ctx = createTestContext(options, NetworkName.parse('acme'));
  const tested = (seen: StepCheck | Error): RunCondition => ({ ...answer(seen), test: true });

  async function play(steps: Step[], needs: RunCondition[] = []) {
    act.mockClear();
    const recorded: DrillStep[] = [];
    await testSteps(
      steps,
      { ctx, recorded, target: { apply: () => Promise.reject(new Error('no data')) } },
      { ...options, needs },
    );
    return {
      outcome: getOverallOutcome(recorded),
      acts: act.mock.calls.length,
      ...JSON.parse(recorded[0]?.data ?? '{}'),
    };
  }

  test.each<[string, StepCheck | Error, object]>([
    ['passes if a condition holds', DONE, { outcome: 'passed', acts: 1, ran: ['act'], leftOut: [] }],
    ['fails if a condition does not hold', notDone(), { outcome: 'failed', acts: 0 }],
    ['fails if a stored file cannot be used', new UsageError('no genesis', 'Add it.'), { outcome: 'failed', acts: 0 }],
    ['does not pass during an outage', new Away('no answer', 'Wait.'), { outcome: 'unknown', acts: 0 }],
    ['records a condition that it cannot read', cannotTell(), { unchecked: ['safe'] }],
  ])('%s', async (_, seen, result) => {
    expect(await play([{ ...guard(tested(seen)), test: {} }])).toMatchObject(result);
  });

  test('leaves out a step for the live node, but fails if that could not begin', async () => {
    expect(await play([guard(answer(notDone()))])).toMatchObject({ outcome: 'passed', acts: 0, leftOut: ['act'] });
    expect(await play([guard(tested(notDone()))])).toMatchObject({ outcome: 'failed' });
  });

  test('tests the data, and then fails for what a new machine would lack', async () => {
    expect(await play([{ ...guard(), test: {} }], [answer(notDone())])).toMatchObject({ outcome: 'failed', acts: 1 });
  });

  test('ends at a step that has failed', async () => {
    const action = () => Promise.reject(new Away('no answer', 'Wait.'));
    const steps = [
      { id: 'load', title: 'Load', action, test: { name: 'load' } },
      { ...guard(), test: {} },
    ];
    expect(await play(steps)).toMatchObject({ outcome: 'unknown', acts: 0 });
  });

  test.each<[string, (run: Run) => Promise<unknown>]>([
    ['run a command', (run) => run.execute([])],
    ['replace a claim', (run) => run.replaceClaims({} as never, '')],
    ['take a backup', (run) => run.backUp('bank')],
    ['read a secret', (run) => run.ctx.secrets.readFile('key')],
  ])('cannot %s', async (_, work) => {
    const action = async (run: Run) => void (await work(run));
    await expect(play([{ ...guard(), action, test: {} }])).rejects.toThrow('has no live node');
  });

  test('cannot write to the vault', async () => {
    await Promise.allSettled([ctx.openVault().then((vault) => vault.putOnce('key', new Uint8Array(1)))]);
    expect(await options.vault.get('key')).toBeUndefined();
  });
});

describe('a step’s own time limit', () => {
  const noteTimeout = jest.fn(async () => {});

  function beginWait(timeLimit: Partial<Step['timeLimit']>, ...answers: StepCheck[]) {
    noteTimeout.mockClear();
    const limit = { seconds: 0, state: 'not-done', onTimeout: 'continue', noteTimeout, ...timeLimit } as const;
    const wait: Step = { id: 'wait', title: 'Wait', action: 'wait', check: answer(...answers).read, timeLimit: limit };
    return begin([wait, { id: 'act', title: 'Act', action: act }]);
  }

  test.each([
    ['not-done', notDone()],
    ['unknown', cannotTell()],
  ] as const)('outlasts a shorter one of the run while the check says %s', async (state, seen) => {
    expect(await beginWait({ seconds: 600, state }, seen, DONE).run()).toBeUndefined();
    expect(noteTimeout).not.toHaveBeenCalled();
  });

  test('stops the run before a longer one does', async () => {
    const { run } = beginWait({ seconds: 0.05, onTimeout: 'stop' }, notDone());
    expect(await run({ timeoutSeconds: 600 })).toMatchObject({ step: { id: 'wait' } });
  });

  test('may let the run continue, which then does not wait there again', async () => {
    const { run } = beginWait({}, notDone());
    expect([await run(), await run()]).toEqual([undefined, undefined]);
    expect([noteTimeout.mock.calls.length, act.mock.calls.length]).toEqual([1, 1]);
  });

  test('for an unknown state does not let the run pass a step that is not done', async () => {
    const { run } = beginWait({ state: 'unknown' }, notDone());
    expect(await run()).toMatchObject({ state: 'not-done', step: { id: 'wait' } });
  });
});
