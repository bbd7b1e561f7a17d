import { createInspector } from '#vault/checks/inspect.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import type { createNotedNode } from '../sets/noted-node.ts';

type Site = ReturnType<typeof createNotedNode>;

/** What the health checks say about the recovery of this node. */
export const readRecovery = (node: CheckedNode, site: Site) =>
  createInspector([node], { ...site, now: site.clock.now(), inspectSecret: async () => ({}) }).readRecovery(node);
