import * as z from 'zod';
import type { StoppableService } from '../contracts/fetched.ts';

export const GateCommand = z.string().min(1);

export const Gate = z.strictObject({
  close: GateCommand.describe('Command that blocks users before the node is stopped, or before a restore imports keys'),
  open: GateCommand.describe('Command that lets users in again once the node responds'),
});
type Gate = z.infer<typeof Gate>;

export const gateFields = {
  gate: Gate.optional().describe('Commands that block users while a restore or a copy of its state needs the node'),
};

/** The fields of a node that can have a gate. */
interface GatedNode {
  readonly gate?: Gate | undefined;
  readonly state?: { readonly gate?: Gate | undefined } | undefined;
}

export const getGateConfig = ({ gate, state }: GatedNode): Gate | undefined => state?.gate ?? gate;

/** Applies to both `gate.close` and `gate.open`. */
const GATE_TIMEOUT_SECONDS = 300;

/** Keeps users out during a restore, because balances are wrong until the node has rescanned the chain for all keys. */
export function createGateCloseOpenControls(node: GatedNode): StoppableService | undefined {
  const gate = getGateConfig(node);
  return (
    gate && {
      stop: (ports) => ports.run(gate.close, GATE_TIMEOUT_SECONDS),
      start: (ports) => ports.run(gate.open, GATE_TIMEOUT_SECONDS),
    }
  );
}
