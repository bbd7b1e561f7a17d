import {
  DEPLOYMENT_CALL,
  type Deployment,
  isCalledCommand,
  listEcsServices,
  toWorkloadScope,
} from '#core/restore/deployments.ts';
import { COMMANDS_STATE } from '#core/restore/notes/loop.ts';
import { DONE } from '#core/restore/steps.ts';
import type { Recovery, RunCondition, Step } from '../contracts/recovery.ts';
import { checkDeploymentDown } from '../deployment/control.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import { isDoneByHand } from '../shared/confirmations.ts';

const STOP = 'stop-';

const isWait = ({ action }: Step): boolean => action === 'person' || action === 'wait';

const listStartIds = (node: string): string[] => [`start-nodes-${node}`, `start-${node}`];

/** Anybody can start a node. So the steps between its stop and the first start watch its deployment. */
export function watchScaledNodes(recovery: Recovery): Recovery {
  const isOwn = (node: string): boolean => recovery.nodes.some((name) => name === node);
  const always: RunCondition[] = [];
  const whileWaiting: RunCondition[] = [];
  let hasStarted = false;

  const steps = recovery.steps.map((step) => {
    hasStarted ||= step.phase === 'start' || recovery.nodes.some((node) => step.id === `start-${node}`);
    if (hasStarted) return step;

    const { id, action, phase, check, directions = [] } = step;
    const node = id.startsWith(STOP) ? id.slice(STOP.length) : undefined;
    if (node !== undefined && isOwn(node)) {
      // Only a call is repeated during an action. Other commands may also stop the PostgreSQL that it writes to.
      if (directions.some((each) => isCalledCommand(each) && each[DEPLOYMENT_CALL].verb === 'stop'))
        always.push({ ...requireScaledDown(node), contain: (run) => run.execute(directions, id) });
      else if (action === 'commands') whileWaiting.push(requireNotStarted(node));
      return step;
    }
    // A person stops the other nodes on a server that goes back.
    if (node !== undefined && action === 'person' && phase === 'stop' && check === undefined) {
      always.push(requireScaledDown(node));
      return step;
    }
    return addWatches(step, isWait(step) ? [...always, ...whileWaiting] : always);
  });
  return { ...recovery, steps };
}

/**
 * Watches the nodes that start after these steps, whenever one of the steps waits. It leaves out a node that shares a
 * service with another, and one with a sequencer, which an earlier step may start.
 */
export function holdLaterNodes(
  steps: readonly Step[],
  later: readonly RecoveredNode[],
  all: readonly RecoveredNode[],
): Step[] {
  const held = later.filter((node) => {
    const own = listServiceIds(node.deployment);
    const others = all.filter((each) => each !== node).flatMap(({ deployment }) => listServiceIds(deployment));
    const isSeparate = own.length > 0 && !own.some((id) => others.includes(id));
    return isSeparate && !node.parts.some(({ role }) => role === 'sequencer');
  });

  const watches = held.map(({ name }) => requireNotStarted(name));
  return steps.map((step) => (isWait(step) ? addWatches(step, watches) : step));
}

/** A Compose project counts as one service. Empty if the deployment does not know its services. */
function listServiceIds({ compose, kubernetes, eks, ecs, systemd }: Deployment): readonly string[] {
  const cluster = kubernetes ?? eks;
  if (cluster !== undefined) return toWorkloadScope(cluster).deployments.map((name) => `${cluster.namespace}/${name}`);
  if (ecs !== undefined) return listEcsServices(ecs).map((name) => `${ecs.cluster}/${name}`);
  return compose === undefined ? (systemd?.units ?? []) : [compose.dir];
}

const addWatches = (step: Step, watches: readonly RunCondition[]): Step =>
  watches.length === 0 ? step : { ...step, watches: [...(step.watches ?? []), ...watches] };

const requireScaledDown = (node: string): RunCondition => ({
  id: `scaled-down-${node}`,
  title: `${node} stays down`,
  read: async ({ ctx, done = [] }) => {
    const isStartedByHand = listStartIds(node).some((id) => done.includes(id));
    const seen = isStartedByHand ? undefined : await checkDeploymentDown(ctx, node);
    // The steps that need a stopped node have a condition of their own, which asks a person if it cannot tell.
    return seen?.state === 'not-done' ? seen : DONE;
  },
  remedy: `Turn off what starts ${node}, such as a GitOps controller or an autoscaler, and run this again.`,
  restoredBy: [`${STOP}${node}`],
});

/** A run that goes back to a wait does not stop a node that it has started since. */
function requireNotStarted(node: string): RunCondition {
  const down = requireScaledDown(node);
  const read: RunCondition['read'] = async (run) =>
    listStartIds(node).some((id) => run.notes.has(COMMANDS_STATE, id) || isDoneByHand(run, id)) ? DONE : down.read(run);
  return { ...down, read };
}
