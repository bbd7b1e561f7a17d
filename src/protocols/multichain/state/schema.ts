import * as z from 'zod';
import { Seconds } from '../../schema/values.ts';
import { Gate, GateCommand } from '../gate.ts';

const ReplicaConfig = z.strictObject({
  folder: z
    .string()
    .regex(/^\//, { error: 'write an absolute path, such as /home/multichain/.multichain/my-chain' })
    .describe('Data folder of the node, on this machine. Its last part is the name of the chain'),
  stop: GateCommand.describe(
    'Command that stops the node, such as systemctl stop multichain. It is run without a shell',
  ),
  start: GateCommand.describe('Command that starts the node and then exits'),
  gate: Gate.optional().describe('Like `gate` of the node'),
  stopWithin: Seconds.default(300).describe('How long the node may take to stop, such as 5 minutes'),
  startWithin: Seconds.default(600).describe('How long the node may take to respond after a start, such as 10 minutes'),
});
export type ReplicaConfig = z.infer<typeof ReplicaConfig>;

/** Config fields of a replica whose full state is captured. */
export const stateFields = {
  state: ReplicaConfig.optional().describe(
    'Only for a replica: each run stops it, stores its whole data folder, and starts it again',
  ),
};
