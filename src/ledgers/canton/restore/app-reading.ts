import { readOrElse, runBestEffort } from '#core/errors.ts';
import { APP_OFFSET_TO_REACH, APP_READING_PROBLEM, RESTORED_APP_OFFSET } from '#core/restore/notes/ledgers.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import type { Notice } from '#core/restore/notices.ts';
import { APP_READING_STEP } from '#core/restore/outcome.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { findOffset, getOffsetToReach } from '#protocols/canton/ingestion.ts';
import { hasNoOffset, listParticipantApps, type NodeDatabase, readIngestion, readPosition } from './apps.ts';

// An app that fails to read the ledger retries for ever, and calls itself ready meanwhile. Only its offset shows that.

interface App extends NodeDatabase {
  /** `node/component`. */
  readonly id: string;
  readonly source: NodeDatabase;
}

const listApps = (node: RecoveredNode): App[] =>
  listParticipantApps(node).flatMap(({ participant, apps }) =>
    apps.map((app) => ({ ...app, id: `${node.name}/${app.component}`, source: participant })),
  );

const isReadable = ({ hasLogin, source }: App): boolean => hasLogin && source.hasLogin;

/** Notes where each app is before the start. */
export async function noteAppOffsets({ ctx, notes }: RunState, node: RecoveredNode): Promise<void> {
  for (const app of listApps(node)) {
    // Without this note, the first offset that is read after the start stands in.
    await runBestEffort(async () => {
      const offset = findOffset(await readPosition(ctx, node, app));
      if (offset !== undefined) notes.set(RESTORED_APP_OFFSET, app.id, offset);
    });
  }
}

const READING_SECONDS = 60;

/** Empty if the node has no app whose offset can be compared with its participant. */
export function buildReadingSteps(node: RecoveredNode, checksOnly: boolean): Step[] {
  const apps = listApps(node).filter(isReadable);
  if (apps.length === 0) return [];

  const listProblems = async (run: RunState): Promise<Notice[]> => {
    const problems: Notice[] = [];
    for (const app of apps) {
      const found = await readOrElse(
        () => findReadingProblem(run, node, app),
        (failure) => [toUncheckedNotice(node, app, failure.message)],
      );
      problems.push(...found);
    }
    return problems;
  };
  const noteProblems = (run: RunState, problems: readonly Notice[]): void => {
    for (const app of apps) {
      const problem = problems.find(({ component }) => component === app.component);
      noteProblem(run, app, problem);
    }
  };

  const check = async (run: RunState): Promise<StepCheck> => {
    const problems = await listProblems(run);
    const stalled = problems.find(({ code }) => code === 'APP_NOT_READING');
    if (stalled !== undefined) return notDone(`${stalled.component} is still at offset ${stalled.offset}`);
    if (checksOnly) return problems.length === 0 ? DONE : cannotTell(problems[0]?.message);

    noteProblems(run, problems);
    return DONE;
  };

  return [
    {
      id: `${APP_READING_STEP}${node.name}`,
      title: `Wait until the ${apps.length === 1 ? `app of ${node.name} reads` : `apps of ${node.name} read`} the ledger`,
      action: 'wait',
      directions: [byHand('if an app’s offset does not move, read its log', 'the run continues after a minute')],
      check,
      timeLimit: {
        seconds: READING_SECONDS,
        state: 'not-done',
        onTimeout: 'continue',
        noteTimeout: async (run) => noteProblems(run, await listProblems(run)),
      },
      isSkippable: true,
    },
  ];
}

/** Empty if the app has advanced, has nothing to read, or keeps no offset that we know. */
async function findReadingProblem({ ctx, notes }: RunState, node: RecoveredNode, app: App): Promise<Notice[]> {
  const { id, component, source } = app;
  // The participant comes first, so that an app that keeps up is never behind it.
  const ledgerEnd = findOffset(await readPosition(ctx, node, source));
  const toReach =
    ledgerEnd === undefined ? undefined : getOffsetToReach(ledgerEnd, await readIngestion(ctx, node, source));
  const reading = await readPosition(ctx, node, app);
  if (hasNoOffset(reading)) return [];

  const offset = findOffset(reading);
  if (offset === undefined || toReach === undefined) return [toUncheckedNotice(node, app)];

  notes.getOrSet(APP_OFFSET_TO_REACH, id, toReach);
  // The comparison has noted no offset if it could not read the app's database.
  const hasAdvanced = offset > notes.getOrSet(RESTORED_APP_OFFSET, id, offset);
  if (hasAdvanced || offset >= toReach) return [];

  const message = `${id} does not read the ledger: it has stayed at offset ${offset}, and its participant is at ${ledgerEnd}. What it shows is outdated. Read its log. \`${ctx.formatCommand(['status'])}\` warns until it reads.`;
  return [{ code: 'APP_NOT_READING', node: node.name, component, offset: String(offset), message }];
}

const toUncheckedNotice = ({ name }: RecoveredNode, { id, component }: App, cause?: string): Notice => ({
  code: 'APP_NOT_CHECKED',
  node: name,
  component,
  message: `Make sure that ${id} reads the ledger: its offset could not be compared with its participant’s${cause === undefined ? '' : ` (${cause})`}.`,
});

function noteProblem({ ctx, notes }: RunState, { id }: App, problem: Notice | undefined): void {
  const checkId = `${APP_READING_STEP}${id}`;
  if (problem === undefined) {
    notes.delete(APP_READING_PROBLEM, id);
    notes.delete(UNMADE_CHECK, checkId);
    return;
  }

  notes.set(APP_READING_PROBLEM, id, problem);
  notes.set(UNMADE_CHECK, checkId, `Make sure that ${id} reads the ledger`);
  if (problem.code === 'APP_NOT_READING') ctx.report({ type: 'warning', message: problem.message });
}

/** Another app without a login may have no offset at all, but Splice's always has one. */
export const listReadingNotices = ({ notes }: RunState, node: RecoveredNode): Notice[] =>
  listApps(node).flatMap((app) => {
    if (isReadable(app)) return notes.get(APP_READING_PROBLEM, app.id) ?? [];
    return app.role === 'validator-app' ? toUncheckedNotice(node, app) : [];
  });

/** Whether the app has read what its participant had when the node was back. False if that is not known. */
export async function hasAppCaughtUp(
  { ctx, notes }: RunState,
  node: RecoveredNode,
  component: string,
): Promise<boolean> {
  const app = listApps(node).find((each) => each.component === component);
  const toReach = app && notes.get(APP_OFFSET_TO_REACH, app.id);
  if (app === undefined || toReach === undefined) return false;

  const offset = findOffset(await readPosition(ctx, node, app));
  return offset !== undefined && offset >= toReach;
}
