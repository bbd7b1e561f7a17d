import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import { isChainNode } from '#config/order.ts';
import type { Context } from '../shared/context.ts';

/** Members with a folder get their files from this machine, even if all nodes run on AWS. */
export function hostsOnlyConsole(ctx: Context): boolean {
  const { console, members, nodes } = ctx.config;
  const enabled = nodes.filter((node) => node.enabled || isChainNode(node));
  return (
    console !== undefined &&
    members === undefined &&
    enabled.length > 0 &&
    enabled.every((node) => isBackedUpOnAws(ctx.config, node))
  );
}
