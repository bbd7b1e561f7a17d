import * as listed from './lists/protocols.ts';
import { requireByName } from './orderings.ts';
import type { Protocol } from './protocol.ts';

const protocols: readonly Protocol[] = Object.values(listed);

/** Finds a protocol by its name, without the code for config and command line. Throws `UnknownProtocol`. */
export const getProtocol = (name: string): Protocol => requireByName(protocols, name);
