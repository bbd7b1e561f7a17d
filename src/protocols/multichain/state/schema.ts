import * as z from 'zod';
import { Seconds } from '../../values.ts';
import { Command, Gate } from '../gate.ts';

const State = z.strictObject({
  folder: z
    .string()
    .regex(/^\//, { error: 'write a whole path, such as /home/multichain/.multichain/my-chain' })
    .describe('Data folder of the node, on this machine. Its last part is the name of the chain'),
  stop: Command.describe('Command that stops the node, such as systemctl stop multichain. No shell reads it'),
  start: Command.describe('Command that starts the node, and ends then'),
  gate: Gate.optional().describe('Like `gate` of the node'),
  stopWithin: Seconds.default(300).describe('How long the node may take to end, such as 5 minutes'),
  startWithin: Seconds.default(600).describe('How long the node may take until it answers, such as 10 minutes'),
});
export type State = z.infer<typeof State>;

/** What the config says of a replica whose full state is captured. */
export const stateFields = {
  state: State.optional().describe(
    'Only for a replica: each run stops it, stores its whole data folder, and starts it again',
  ),
};
