import * as z from 'zod';
import type { Halting } from '../fetched.ts';
import { setNode } from '../node-schema.ts';
import { Seconds } from '../values.ts';

const Command = z.string().min(1);

const Quiesce = z.strictObject({
  stop: Command.describe('Command that stops every program that writes to these databases. No shell reads it'),
  start: Command.describe('Command that starts them again, and ends then. It may run twice'),
  stopWithin: Seconds.default(300).describe('How long the first command may take, such as 5 minutes'),
  startWithin: Seconds.default(600).describe('How long the second command may take, such as 10 minutes'),
});

export const CantonNode = setNode('canton', {
  quiesce: Quiesce.optional().describe(
    'Each run stops the writers for some seconds, so that its dumps have all databases at one moment',
  ),
});
export type CantonNode = z.infer<typeof CantonNode>;

/** The programs that write to the node's databases. Undefined if the config does not say how to stop them. */
export function writersOf({ quiesce }: CantonNode): Halting | undefined {
  if (quiesce === undefined) return undefined;
  return {
    stop: ({ run }) => run(quiesce.stop, quiesce.stopWithin),
    start: ({ run }) => run(quiesce.start, quiesce.startWithin),
  };
}
