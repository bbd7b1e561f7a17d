import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import type { Command } from '#core/restore/plan.ts';
import { byHand } from '#core/restore/steps.ts';
import { listComponentsWithOwnRecords } from '#protocols/schema/resumes.ts';
import type { RecoveredNode } from './node.ts';

const RUNNING_ROLES = ['participant', 'mediator', 'sequencer'];

/** Such an application is no part of the node's deployment. */
export function restoresOnlyOwnRecords({ config, parts }: RecoveredNode): boolean {
  const apps = listComponentsWithOwnRecords(config);
  return apps.length > 0 && parts.every(({ component }) => apps.includes(component));
}

/**
 * While a sequencer catches up from its peers, the other sequencers and the members in its node keep running. So does
 * the participant of an application with its own records.
 */
export function keepOthersRunning(node: RecoveredNode): RecoveredNode {
  const catchesUp = listPlannedPeerHelp(node.sets.map(({ plan }) => plan)).size > 0;
  const restored = node.parts.map(({ component }) => component);
  const hasOthers = Object.entries(node.config?.components ?? {}).some(
    ([component, { role = component }]) => RUNNING_ROLES.includes(role) && !restored.includes(component),
  );

  const isPartial = (catchesUp && hasOthers) || restoresOnlyOwnRecords(node);
  return isPartial ? { ...node, deployment: {}, control: undefined, keepsOthersRunning: true } : node;
}

/** What stops and starts, for a title: the node, or those of its components. */
export function describeStopped({ name, parts, keepsOthersRunning }: RecoveredNode): string {
  return keepsOthersRunning === true ? `only ${parts.map(({ component }) => component).join(', ')} of ${name}` : name;
}

/** Undefined if the whole node stops and starts. */
export function listPartialDirections(node: RecoveredNode, verb: 'stop' | 'start'): Command[] | undefined {
  if (node.keepsOthersRunning !== true) return undefined;

  const components = node.parts.map(({ component }) => component).join(', ');
  return [byHand(`${verb} only ${components}`, `the rest of ${node.name} keeps running`)];
}
