import type { ManualSteps } from './by-hand.ts';
import { NODE_ROLES } from './canton-config.ts';
import type { Network } from './network.ts';
import type { OrdererRows } from './orderer-rows.ts';
import { NODE } from './storage/storage.ts';

export interface RecoveryListener {
  /** Gets the rows before any node of the site has started. */
  onRestored(rows: OrdererRows): void;
  note(fact: string): void;
}

/** The manual steps that a recovery may ask for with every kind of backup, by their ids. */
export function createOperator(network: Network, listener: RecoveryListener) {
  const state = { isStarted: false, mayConnect: true };
  const startNodes = async (): Promise<void> => {
    if (!state.isStarted) listener.onRestored(await network.readRows());
    state.isStarted = true;
    await network.start(NODE_ROLES);
    if (state.mayConnect) await network.connect();
  };

  // The nodes are dead. No DAR or key is ever added, so the operator has none to add again.
  const operator: ManualSteps = {
    [`stop-${NODE}`]: () => {},
    [`offline-${NODE}`]: () => Object.assign(state, { mayConnect: false }),
    [`additions-${NODE}`]: () => {},
    [`start-${NODE}`]: startNodes,
    [`connect-${NODE}`]: () => network.connect(),
    'outside-members': () => {},
  };
  return { operator, startNodes };
}
