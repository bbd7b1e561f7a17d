import * as z from 'zod';
import type { Halting } from '../fetched.ts';
import type { MultiChainNode } from './schema.ts';

export const Command = z.string().min(1);

export const Gate = z.strictObject({
  close: Command.describe('Command that keeps users away before the node is stopped, or gets keys by a restore'),
  open: Command.describe('Command that lets them in again when the node answers'),
});
type Gate = z.infer<typeof Gate>;

export const gateFields = {
  gate: Gate.optional().describe('Commands that keep users away while a restore or a copy of its state needs the node'),
};

export const gateOf = ({ gate, state }: Pick<MultiChainNode, 'gate' | 'state'>): Gate | undefined =>
  state?.gate ?? gate;

/** For either command. */
const WITHIN_SECONDS = 300;

/** Users must not act on the balances of a node that has not read the chain for all keys yet. */
export function gateDuringRestore(node: MultiChainNode): Halting | undefined {
  const gate = gateOf(node);
  return (
    gate && {
      stop: (ports) => ports.run(gate.close, WITHIN_SECONDS),
      start: (ports) => ports.run(gate.open, WITHIN_SECONDS),
    }
  );
}
