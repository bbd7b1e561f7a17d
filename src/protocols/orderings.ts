import { defineError } from '#core/errors.ts';
import { formatSuggestion } from '#core/text/nearest.ts';
import * as listed from './lists/orderings.ts';
import type { ProtocolOrdering } from './protocol.ts';

const orderings: readonly ProtocolOrdering[] = Object.values(listed);

/** Finds a protocol's order without its other code, so that Lambdas stay small. Throws `UnknownProtocol`. */
export const getProtocolOrdering = (name: string): ProtocolOrdering => requireByName(orderings, name);

/** Throws `UnknownProtocol`. */
export function requireByName<T extends { readonly name: string }>(all: readonly T[], name: string): T {
  const found = all.find((each) => each.name === name);
  if (found === undefined) throw new UnknownProtocol(name);
  return found;
}

export const UnknownProtocol = defineError('UnknownProtocol', 'usage', (name: string) => {
  const known = orderings.map((ordering) => ordering.name);
  return [`this version has no protocol "${name}"`, formatSuggestion(name, known)];
});
