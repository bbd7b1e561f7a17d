import type { ComponentConfig, SetNode } from '../schema/node-schema.ts';
import { hasOwnRecords } from '../schema/resumes.ts';

/** Why a recovery could not keep a component with `resumes`, or could not tell it where to resume. */
export function findResumesProblem(node: SetNode, name: string, component: ComponentConfig): string | undefined {
  if (component.resumes === undefined) return undefined;
  if ((component.role ?? name) !== 'app') return 'only a component with `role: app` resumes. Remove `resumes`';
  if (!hasOwnRecords(component)) return undefined;

  const all = Object.entries(node.components);
  const participants = all.filter(([other, { role = other }]) => role === 'participant');
  if (participants.length === 0) return 'this node has no participant. Move the component to its participant’s node';
  if (participants.length > 1 && component.reads === undefined)
    return 'its offset depends on its participant, and this node has several. Write `reads: NAME`';

  const server = getWholeServer(component);
  const [sharer] = all.find(([, other]) => !hasOwnRecords(other) && server && getWholeServer(other) === server) ?? [];
  if (sharer !== undefined)
    return `${name} shares its server with ${sharer}, and a restore takes that whole server back. Move ${name} to its own server, so that it can be kept`;

  if (listServices(node).some((service) => service.replace(/^\w+\/|\.service$/g, '') === name))
    return `a recovery would start ${name} with the node, at its old offset. Remove it from the node’s \`deployment\``;
  return undefined;
}

/** Identifies what a restore replaces as a whole. Undefined for a database that only has dumps. */
function getWholeServer({ postgres, rds, rdsCluster }: ComponentConfig): string | undefined {
  if (postgres === undefined) return JSON.stringify({ rds, rdsCluster });
  const { pgbackrest, via, volume } = postgres;
  return pgbackrest === undefined ? volume && JSON.stringify(volume) : JSON.stringify([via, pgbackrest.stanza]);
}

function listServices({ deployment }: SetNode): string[] {
  const { systemd, kubernetes, eks, ecs } = deployment ?? {};
  const lists = [systemd?.units, kubernetes?.deployments, eks?.deployments, eks?.apps, ecs?.services, ecs?.apps];
  return lists.flatMap((each) => each ?? []);
}
