import { HaltedElsewhere } from '../backup/capture/halts.ts';
import { haltOf, startStopped } from '../backup/halts.ts';
import { type Check, fail, ok, warn } from './check.ts';

/** The only check that does something: a node that a killed run has left stopped cannot wait for a person. */
export const haltedCheck: Check = {
  id: 'halted',
  title: 'nodes that a backup has stopped',
  run: async ({ loaded, nodes, shell: { clock } }) => {
    const ended = await startStopped(loaded, clock);
    const halts = await Promise.all(nodes.map(({ node }) => haltOf(loaded, node.name)));
    return [
      ...ended.map(({ text, remedy }) => (remedy === undefined ? ok(text) : fail(text, remedy))),
      ...halts.flatMap((halt) => (halt instanceof HaltedElsewhere ? [warn(halt.message, halt.remedy)] : [])),
    ];
  },
};
