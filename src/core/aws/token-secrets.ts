import { isObject } from '../parsing/json.ts';
import type { CaptureSource } from './capture-sources.ts';

/** At this interval a node takes 180 tokens a month, which does not justify the monthly price of a secret. */
const MIN_SECONDS_WITHOUT_SECRET = 4 * 3600;

/** The nodes that keep their OAuth token in a secret: those that log in with one more often than every 4 hours. */
export function listNodesWithTokenSecret(
  nodes: readonly { readonly run: { readonly node: string }; readonly everySeconds: number }[],
  captures: Readonly<Record<string, Readonly<Record<string, CaptureSource>>>>,
): string[] {
  return nodes
    .filter(({ everySeconds }) => everySeconds < MIN_SECONDS_WITHOUT_SECRET)
    .map(({ run }) => run.node)
    .filter((node) => Object.values(captures[node] ?? {}).some(usesOAuth));
}

function usesOAuth(source: CaptureSource): boolean {
  if (!('fetched' in source)) return 'identities' in source;
  return Object.values(source.fetched.settings).some((setting) => isObject(setting) && 'tokenUrl' in setting);
}
