import type { BetterRoute } from '../../protocols/protocol.ts';
import { protocols } from '../../protocols/registry.ts';

export const findBetterRoute = (protocol: string): BetterRoute | undefined =>
  protocols.find(({ name }) => name === protocol)?.restore.betterRoute;

/** The lines that must come before any advice to restore these nodes from a backup. They are valid Markdown too. */
export const formatBetterRoutes = (nodes: readonly { readonly name: string; readonly protocol: string }[]): string[] =>
  nodes.flatMap(({ name, protocol }) => {
    const route = findBetterRoute(protocol);
    if (route === undefined) return [];
    return [
      `Try this first for ${name}. ${route.why}`,
      ...route.steps.flatMap(({ text, command }, at) => [`  ${at + 1}. ${text}`, `     \`${command}\``]),
      '',
      route.otherwise,
      '',
    ];
  });
