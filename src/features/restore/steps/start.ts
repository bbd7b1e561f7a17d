import type { Command, RestorePlan } from '#core/restore/plan.ts';
import { byHand, guardSteps } from '#core/restore/steps.ts';
import type { OutsideStart } from '../contracts/ledger.ts';
import type { Step } from '../contracts/recovery.ts';
import { commandsOrPerson } from '../deployment/control.ts';
import { listReadableParts, type RecoveredNode } from '../deployment/node.ts';
import { describeStopped, listPartialDirections } from '../deployment/partial-stop.ts';
import { requireNoLeftover, requireNotBegun } from '../shared/conditions.ts';
import { combineFindings } from './ledger-needs.ts';
import { buildMovingSteps, isCantonNode } from './moving.ts';
import { checkStarted, isPartlyRunning, requireNoOtherCopy, requireRunning } from './running.ts';
import { holdLaterNodes } from './stay-down.ts';

export const START_ALONE = byHand('start only the participant, and keep its apps stopped', 'an app would connect it');

/** The steps that start the nodes, and those that wait until their ledger advances. */
export function buildStartupSteps(
  nodes: readonly RecoveredNode[],
  plan: Pick<RestorePlan, 'createdAt'>,
): Record<'start' | 'moving', Step[]> & Pick<OutsideStart, 'listFindings'> {
  const outside = nodes.flatMap((node) => node.ledger.buildOutsideStart?.(node) ?? []);
  const start = nodes.flatMap((node, index) => {
    const steps = node.ledger.buildStart?.(node, nodes, plan) ?? buildUsualStart(node).steps;
    return holdLaterNodes(steps, nodes.slice(index + 1), nodes);
  });
  const running = nodes.map((node) => requireRunning(node));
  const moving = nodes.flatMap((node) => buildMovingSteps(node, nodes));
  return {
    start: [...outside.flatMap(({ before }) => before), ...start],
    moving: guardSteps(running, [...moving, ...outside.flatMap(({ after }) => after)]),
    listFindings: combineFindings(outside),
  };
}

/** How a node starts if it lacks nothing. */
export interface UsualStart {
  readonly steps: Step[];
  /** Starts the node without its apps, if it has any. */
  readonly first: Step;
  /** Waits until the node has caught up, and starts its apps. Empty if `first` starts everything. */
  readonly rest: readonly Step[];
}

/** `catchUp`: between the start of the node and that of its apps. `offline`: a command that starts it without them. */
export function buildUsualStart(node: RecoveredNode, catchUp: readonly Step[] = [], offline?: Command): UsualStart {
  const { name, control, protocol } = node;
  const hasApps = node.parts.some(({ role }) => role.endsWith('app'));
  // A participant that was kept has nothing to catch up on, and only a restored database can show that a node runs.
  const restoresOnlyApps = hasApps && !node.parts.some(isCantonNode);
  const split = restoresOnlyApps ? undefined : control?.split;
  const otherwise = listPartialDirections(node, 'start') ??
    protocol.restore.steps?.start ?? [byHand('start the node', `start ${name} in the usual way`)];
  const title = split === undefined ? `Start ${describeStopped(node)}` : `Start the apps of ${name}`;
  const whole = defineStartStep(node, 'start', title, split?.apps ?? control?.start, otherwise);

  if (split === undefined && (!hasApps || restoresOnlyApps)) return { steps: [whole], first: whole, rest: [] };

  const first = defineStartStep(node, 'start-nodes', `Start ${name} without its apps`, split?.nodes, [
    offline ?? START_ALONE,
  ]);
  const rest = guardSteps([requireRunning(node, first.id)], [...catchUp, whole]);
  // Without commands for each half, a person starts the halves apart only to add what the node lacks.
  return { steps: split === undefined ? [whole] : [first, ...rest], first, rest };
}

/** `directions`: for a person, if the deployment has no `commands`. */
function defineStartStep(
  node: RecoveredNode,
  kind: 'start' | 'start-nodes',
  title: string,
  commands: readonly Command[] | undefined,
  directions: readonly Command[],
): Step {
  const id = `${kind}-${node.name}`;
  return {
    id,
    title,
    phase: 'start',
    ...commandsOrPerson(commands, ...directions),
    alwaysActs: node.control?.isRepeatable === true,
    requires: listStartConditions(node, id),
    check: listReadableParts(node).length === 0 ? undefined : (run) => checkStarted(run, node, kind === 'start'),
    isSkippable: true,
  };
}

/** What keeps the commands of a step from starting a second copy. Undefined if a person starts the node. */
function listStartConditions(node: RecoveredNode, step: string): Step['requires'] {
  const { name, control } = node;
  if (control === undefined) return undefined;
  if (control.isRepeatable) return [requireNoOtherCopy(node, step)];

  return [requireNoLeftover(step, `stop-${name}`), requireNotBegun(step, (run) => isPartlyRunning(run, node))];
}
