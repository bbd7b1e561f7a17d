import type { RecordTime } from '#core/aws/probe.ts';
import { tryRead } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { RESTORED_AT } from '#core/restore/notes/databases.ts';
import { APP_RECORD_TIMES, APP_RESUMPTION } from '#core/restore/notes/ledgers.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import type { Notice } from '#core/restore/notices.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { formatCounterValue } from '#core/text/format-counter.ts';
import type { OutsideStart } from '#features/restore/contracts/ledger.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { isUnread, retryUnread } from '#features/restore/shared/unread.ts';
import { requireDown } from '#features/restore/steps/running.ts';
import { openDatabase } from '#features/shared/databases/database-readers.ts';
import { formatSeconds } from '#features/shared/format.ts';
import { DatabaseNotReadable } from '#io/postgres/errors.ts';
import { findResumption, type Resumption } from '#protocols/canton/resumption.ts';
import { findRecordTimeColumn, hasOwnRecords } from '#protocols/schema/resumes.ts';
import { listParticipantApps, type NodeDatabase } from './apps.ts';

// A restored participant numbers its later transactions differently. So an application that keeps its records must not
// read before it has the offset at which its last record time now lies.

/** An application that resumes by record time, and that a recovery concerns. */
export interface OwnRecordsApp extends NodeDatabase {
  /** `node/component`. */
  readonly id: string;
  readonly node: RecoveredNode;
  readonly participant: string;
  readonly isRestored: boolean;
  readonly isParticipantRestored: boolean;
}

export function listOwnRecordsApps(node: RecoveredNode): OwnRecordsApp[] {
  const goesBack = (name: string): boolean => node.parts.some(({ component }) => component === name);
  return listParticipantApps(node)
    .flatMap(({ participant, apps }) =>
      apps.filter(hasOwnRecords).map((app) => ({
        ...app,
        id: `${node.name}/${app.component}`,
        node,
        participant: participant.component,
        isRestored: goesBack(app.component),
        isParticipantRestored: goesBack(participant.component),
      })),
    )
    .filter(({ isRestored, isParticipantRestored }) => isRestored || isParticipantRestored);
}

export function buildOwnRecordsSteps(node: RecoveredNode): OutsideStart {
  const apps = listOwnRecordsApps(node);
  return {
    // Beside a participant that was kept, the offset is known at once, and the run's start is that of the application.
    before: apps.flatMap((app) =>
      app.isParticipantRestored
        ? [buildHoldStep(app), ...buildNoteSteps(app)]
        : [...buildNoteSteps(app), ...buildOffsetSteps(app), buildPrepareStep(app)],
    ),
    after: apps.filter(({ isParticipantRestored }) => isParticipantRestored).flatMap(buildOffsetSteps),
    listFindings: async (run) => ({ notices: apps.flatMap((app) => listResults(run, app)) }),
  };
}

const toStepId = (verb: string, { node, component }: OwnRecordsApp): string => `${verb}-${node.name}-${component}`;

const PAYMENTS_OFF = byHand(
  'turn off its payments, and the requests for them',
  'it has lost its latest requests, so it could pay them a second time',
);

const buildHoldStep = (app: OwnRecordsApp): Step => ({
  id: toStepId('hold', app),
  title: `Keep ${app.id} from reading the ledger`,
  action: 'person',
  phase: 'start',
  directions: [
    byHand(
      'stop its ingestion, and keep it from starting with the node, until the recovery gives its offset',
      'at its old offset, it would skip or repeat transactions',
    ),
    ...(app.isRestored ? [PAYMENTS_OFF] : []),
  ],
  requires: [requireDown(app.node)],
});

const buildPrepareStep = (app: OwnRecordsApp): Step => ({
  id: toStepId('hold', app),
  title: `Prepare the start of ${app.id}`,
  action: 'person',
  phase: 'start',
  directions: [
    byHand('set the offset after which it reads', 'its participant may have been restored since that backup'),
    PAYMENTS_OFF,
  ],
  check: async (run) => cannotTell(getResumptionNotice(run, app).message.slice(0, -1)),
});

/** Resolves to the reason if no wait would make the database readable. */
async function readOrExplain<T extends object>(
  { ctx }: RunState,
  { node }: OwnRecordsApp,
  component: string,
  ask: (reader: ReturnType<typeof openDatabase>) => Promise<T>,
): Promise<T | string> {
  const { prepared } = node;
  if (prepared === undefined) return 'its database is not in the config';

  const reader = openDatabase(ctx, prepared, component, findSetOf(node, component)?.plan);
  const read = await tryRead(() => retryUnread(ctx, () => ask(reader)));
  if (read.failure === undefined) return read.value;
  if (isUnread(read.failure) && !(read.failure instanceof DatabaseNotReadable)) throw read.failure;
  return read.failure.message;
}

async function readRecordTimes(run: RunState, app: OwnRecordsApp): Promise<RecordTime[] | string> {
  const column = findRecordTimeColumn(app);
  if (column === undefined) return NO_COLUMN;
  return readOrExplain(run, app, app.component, (reader) => reader.readRecordTimes(column));
}

const NO_COLUMN = 'its `resumes` names no `table` and `column`';

/** The participant is still down, so these times are from before any new offset. No failure here delays its start. */
function buildNoteSteps(app: OwnRecordsApp): Step[] {
  if (findRecordTimeColumn(app) === undefined) return [];
  const action = async (run: RunState): Promise<void> => {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the step for the offset reads it again, and reports the failure
    const read = await tryRead(() => readRecordTimes(run, app));
    if (read.failure === undefined && typeof read.value === 'object')
      run.notes.set(APP_RECORD_TIMES, app.id, read.value);
  };
  return [{ id: toStepId('record-time', app), title: `Read the last record time of ${app.id}`, action }];
}

/** Counts from the participant's last progress. Backups do not resume before this step has ended. */
const OFFSET_SECONDS = 120;

function buildOffsetSteps(app: OwnRecordsApp): Step[] {
  if (findRecordTimeColumn(app) === undefined) return [];
  const noteTimeout = async (run: RunState): Promise<void> => {
    const read = await tryRead(() => checkOffset(run, app));
    const { state, detail = '' } = read.failure === undefined ? read.value : notDone(read.failure.message);
    if (state !== 'done') noteResumption(run, app, toUnknownNotice(app, detail));
  };
  return [
    {
      id: toStepId('offset', app),
      title: `Find the offset at which ${app.id} resumes`,
      action: 'wait',
      check: (run) => checkOffset(run, app),
      timeLimit: { seconds: OFFSET_SECONDS, state: 'not-done', onTimeout: 'continue', noteTimeout },
      isSkippable: true,
    },
  ];
}

async function checkOffset(run: RunState, app: OwnRecordsApp): Promise<StepCheck> {
  const finish = (notice: Notice): StepCheck => {
    noteResumption(run, app, notice);
    return { ...DONE, detail: notice.message };
  };
  // The application may have resumed since.
  const earlier = run.notes.get(APP_RESUMPTION, app.id);
  if (earlier?.offset !== undefined) return finish(earlier);

  const present = await readRecordTimes(run, app);
  const times = run.notes.get(APP_RECORD_TIMES, app.id) ?? present;
  if (typeof times === 'string') return finish(toUnknownNotice(app, times));

  const updates = await readOrExplain(run, app, app.participant, (reader) => reader.readUpdatesAround(times));
  if (typeof updates === 'string') return finish(toUnknownNotice(app, updates));

  const found = findResumption(times, updates);
  if (found.kind === 'unknown') return finish(toUnknownNotice(app, found.why));
  if (found.kind === 'offset') {
    const hasMoved = typeof present === 'object' && formatTimes(present) !== formatTimes(times);
    return finish(toOffsetNotice(app, times, found, hasMoved));
  }

  const { id, processedUpTo, ingestedUpTo = '' } = found.synchronizer;
  const detail = `${app.participant} has processed ${id} up to ${formatTime(processedUpTo)}, and must reach ${formatTime(ingestedUpTo)}`;
  return { ...notDone(detail), progress: processedUpTo };
}

function noteResumption({ notes }: RunState, app: OwnRecordsApp, notice: Notice): void {
  notes.set(APP_RESUMPTION, app.id, notice);
  if (notice.code === 'APP_RESUMES') notes.delete(UNMADE_CHECK, toStepId('offset', app));
  else notes.set(UNMADE_CHECK, toStepId('offset', app), `Make sure that ${app.id} skips and repeats no transaction`);
}

const formatTime = (microseconds: string): string => formatCounterValue(microseconds, 'microseconds');

const formatTimes = (times: readonly RecordTime[]): string =>
  times
    .map(({ recordTime, synchronizer }) => `${formatTime(recordTime)}${synchronizer ? ` on ${synchronizer}` : ''}`)
    .toSorted()
    .join(' and ');

function toOffsetNotice(
  { id, node, component }: OwnRecordsApp,
  times: readonly RecordTime[],
  { offset, mayRepeat, mayMiss, uncovered }: Extract<Resumption, { kind: 'offset' }>,
  hasMoved: boolean,
): Notice {
  const doubts = [
    hasMoved &&
      'But it has read more during the recovery. Unless it found that offset by itself, it has skipped or repeated transactions: stop it, and reconcile what follows that time.',
    mayRepeat && 'It can get some updates again, so it must skip those whose update IDs it has.',
    mayMiss && 'Its participant has pruned past that time, so reconcile its records with the active contracts.',
    uncovered.length > 0 && `It has no record time of ${uncovered.join(', ')}, so check the updates from there.`,
  ].filter((each) => each !== false);
  const message = `${id} resumes after offset ${offset}, because it has ingested up to ${formatTimes(times)}.`;

  return {
    code: doubts.length === 0 ? 'APP_RESUMES' : 'APP_MUST_RECONCILE',
    node: node.name,
    component,
    offset: String(offset),
    message: [message, ...(hasMoved ? [] : ['Set that offset before it reads again.']), ...doubts].join(' '),
  };
}

const toUnknownNotice = ({ id, node, component }: OwnRecordsApp, why: string): Notice => ({
  code: 'APP_OFFSET_UNKNOWN',
  node: node.name,
  component,
  message: `The offset at which ${id} resumes is not known: ${why}. Before it reads again, give its last record time to parties.find_highest_offset_by_timestamp in the participant’s console, and set the result as its offset. If its database is lost, restore it with \`--lost ${id}\`.`,
});

const getResumptionNotice = ({ notes }: RunState, app: OwnRecordsApp): Notice =>
  notes.get(APP_RESUMPTION, app.id) ??
  toUnknownNotice(app, findRecordTimeColumn(app) === undefined ? NO_COLUMN : 'that step was skipped');

const listResults = (run: RunState, app: OwnRecordsApp): Notice[] => [
  ...(app.isRestored ? [toPaymentsNotice(run, app)] : []),
  getResumptionNotice(run, app),
];

/** A payment that was requested just before the loss can be recorded until its time to live has passed. */
function toPaymentsNotice({ ctx, notes }: RunState, { id, node, component, resumes }: OwnRecordsApp): Notice {
  const restoredAt = Math.ceil((notes.get(RESTORED_AT) ?? ctx.clock.now()).getTime() / 1000) * 1000;
  const ttl = resumes?.paymentTtl;
  const until = ttl === undefined ? undefined : formatIsoSeconds(restoredAt + ttl * 1000);
  const time =
    ttl === undefined
      ? `${formatIsoSeconds(restoredAt)} plus the longest time to live of a payment (\`paymentTtl\` in its \`resumes\`)`
      : `${until}, which is ${formatSeconds(ttl)} after its restore`;

  const message = `Keep the payments of ${id} off until it has ingested a record time after ${time}. Until then, it may not know of a payment that it has made, and could make it again.`;
  return { code: 'APP_PAYMENTS_OFF', node: node.name, component, until, message };
}
