import type { Reader } from '#core/sets/positions.ts';
import type { ConfiguredPart } from './parts.ts';

/** A part in the form that pairs orderers with sequencers. `component` and `reads` are ids here. */
export interface NodeComponent extends Reader {
  readonly part: ConfiguredPart;
}

export function listComponentsByNode(parts: readonly ConfiguredPart[]): NodeComponent[][] {
  const components = parts.map((part) => ({ part, component: part.id, role: part.role, reads: part.reads }));
  return [...Map.groupBy(components, ({ part }) => part.node).values()];
}
