import { DEPLOYMENT_CALL, isCalledCommand } from '#core/restore/deployments.ts';
import { DONE } from '#core/restore/steps.ts';
import type { Recovery, RunCondition, Step } from '../contracts/recovery.ts';
import { checkDeploymentDown } from '../deployment/control.ts';

const hasCall = ({ directions = [] }: Step, verb: 'stop' | 'start'): boolean =>
  directions.filter(isCalledCommand).some((command) => command[DEPLOYMENT_CALL].verb === verb);

/** Anybody can scale a node up. So every step between its stop and the first start watches its deployment. */
export function watchScaledNodes(recovery: Recovery): Recovery {
  let watches: RunCondition[] = [];

  const steps = recovery.steps.map((step) => {
    if (step.phase === 'start' || hasCall(step, 'start')) watches = [];
    const node = recovery.nodes.find((name) => step.id === `stop-${name}`);
    if (node === undefined || !hasCall(step, 'stop')) return watches.length === 0 ? step : { ...step, watches };

    watches = [...watches, requireScaledDown(node, step)];
    return step;
  });
  return { ...recovery, steps };
}

const requireScaledDown = (node: string, stop: Step): RunCondition => ({
  id: `scaled-down-${node}`,
  title: `${node} stays down`,
  read: async ({ ctx, done = [] }) => {
    const isStartedByHand = done.includes(`start-${node}`) || done.includes(`start-nodes-${node}`);
    const seen = isStartedByHand ? undefined : await checkDeploymentDown(ctx, node);
    // The steps that need a stopped node have a condition of their own, which asks a person if it cannot tell.
    return seen?.state === 'not-done' ? seen : DONE;
  },
  remedy: `Turn off what starts ${node}, such as a GitOps controller or an autoscaler, and run this again.`,
  restoredBy: [stop.id],
  contain: (run) => run.execute(stop.directions ?? [], stop.id),
});
