import * as z from 'zod';
import type { StoppableService } from '../contracts/fetched.ts';
import { defineSetNodeSchema } from '../schema/node-schema.ts';
import { Seconds } from '../schema/values.ts';
import { MutedCounterparties } from './counterparties.ts';
import { IgnoredDatabases } from './other-databases.ts';

const Command = z.string().min(1);

const Quiesce = z.strictObject({
  stop: Command.describe('Command that stops every program that writes to these databases. It is run without a shell'),
  start: Command.describe('Command that starts them again and then exits. It may run twice'),
  stopWithin: Seconds.default(300).describe('How long the first command may take, such as 5 minutes'),
  startWithin: Seconds.default(600).describe('How long the second command may take, such as 10 minutes'),
});

export const CantonNode = defineSetNodeSchema('canton', {
  ...IgnoredDatabases.shape,
  ...MutedCounterparties.shape,
  quiesce: Quiesce.optional().describe(
    'Each run stops the writers for some seconds, so that its dumps have all databases at one moment',
  ),
});
export type CantonNode = z.infer<typeof CantonNode>;

/** Returns functions that stop and start the programs writing to the node's databases. Undefined without `quiesce`. */
export function createQuiesceStopStartControls({ quiesce }: CantonNode): StoppableService | undefined {
  if (quiesce === undefined) return undefined;
  return {
    stop: ({ run }) => run(quiesce.stop, quiesce.stopWithin),
    start: ({ run }) => run(quiesce.start, quiesce.startWithin),
  };
}
