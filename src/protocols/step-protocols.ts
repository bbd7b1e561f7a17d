import * as listed from './lists/protocols.ts';
import { UnknownProtocol } from './orderings.ts';
import type { Protocol } from './protocol.ts';

const protocols: readonly Protocol[] = Object.values(listed);

/** Finds a protocol by its name, without the code for config and command line. Throws `UnknownProtocol`. */
export function getProtocol(name: string): Protocol {
  const protocol = protocols.find((each) => each.name === name);
  if (protocol === undefined) throw new UnknownProtocol(name);
  return protocol;
}
