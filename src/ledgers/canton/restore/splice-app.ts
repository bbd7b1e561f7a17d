import { APP_ANSWERED, READINESS_PROBLEM } from '#core/restore/notes/ledgers.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import type { Notice } from '#core/restore/notices.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import { checkServicesHealthy } from '#features/restore/deployment/control.ts';
import type { Service } from '#features/restore/deployment/deployment.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { createHttpCalls, findAppProbe } from '#features/shared/ledgers/ledger-ports.ts';
import { getRunnerId } from '#features/shared/logins/database-access.ts';
import { describeReadinessProblem, isAnswered, readAppStatus } from '#protocols/canton/splice/app-status.ts';
import type { SpliceNode } from '#protocols/canton/splice/schema.ts';

const getAppUrl = ({ config }: RecoveredNode): string | undefined => (config as SpliceNode | undefined)?.identities.url;

/** An app connects to its database and migrates it before it listens. That took over ten seconds on a busy machine. */
const LISTEN_SECONDS = 60;

/** An app that fails to start keeps its database connections, so only its readiness shows that its wallets work. */
export const buildReadinessStep = (node: RecoveredNode, checksOnly: boolean): Step => ({
  id: `ready-${node.name}`,
  title: `Wait until the app of ${node.name} is ready`,
  action: 'wait',
  directions: [
    byHand('if it does not get ready, read its log', 'it may have another party hint, node identifier or migration id'),
  ],
  check: async (run) => {
    const seen = await checkReadiness(run, node);
    if (checksOnly) return seen;
    run.notes.set(READINESS_PROBLEM, node.name, seen.state === 'unknown' ? (seen.detail ?? '') : '');
    const unchecked = seen.state === 'unknown' ? `Make sure that the app of ${node.name} is ready` : '';
    run.notes.set(UNMADE_CHECK, `ready-${node.name}`, unchecked);

    const cannotBeAsked = seen.state === 'unknown' && getAppUrl(node) === undefined;
    return cannotBeAsked ? DONE : seen;
  },
  timeLimit: { seconds: LISTEN_SECONDS, state: 'unknown', onTimeout: 'continue' },
  endsOutage: true,
  isSkippable: true,
});

/** The names of the validator app and the SV app in Splice's Compose files and Helm charts. */
const isSpliceApp = ({ name }: Service): boolean => /[ /](validator|sv)(-app)?( |$)/.test(name);

async function checkReadiness({ ctx, notes }: RunState, node: RecoveredNode): Promise<StepCheck> {
  const probe = node.config && findAppProbe(ctx, node.config);
  const status = await readAppStatus(getAppUrl(node), { ...createHttpCalls(ctx.signal), probe });
  const runner = getRunnerId(ctx.childEnv);
  if (isAnswered(status)) notes.set(APP_ANSWERED, node.name, runner, true);
  if (status.readiness === 'not-ready') return notDone(status.detail);
  const health = await checkServicesHealthy(ctx, node.name, isSpliceApp);
  if (health !== undefined) return health;
  if (status.readiness === 'ready') return DONE;
  // Between its attempts to start, a crashing app refuses connections.
  if (notes.has(APP_ANSWERED, node.name, runner)) return notDone(`the app has stopped answering: ${status.detail}`);
  return cannotTell(describeReadinessProblem(node.name, status));
}

export function listUncheckedReadiness({ notes }: RunState, node: RecoveredNode): Notice[] {
  const problem = notes.get(READINESS_PROBLEM, node.name);
  if (!problem) return [];
  return [
    {
      code: 'APP_NOT_CHECKED',
      node: node.name,
      message: `Make sure that a wallet shows its balance, because ${problem}.`,
    },
  ];
}
