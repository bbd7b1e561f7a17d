import type { SetLedger } from '../contracts/ledger.ts';
import { canton } from './canton.ts';
import { listMutedCounterparties } from './counterparties.ts';
import { CantonNode, createQuiesceStopStartControls } from './quiesce.ts';

export const cantonLedger: SetLedger<CantonNode> = {
  name: 'canton',
  keeps: 'sets',
  protocol: canton,
  node: CantonNode,
  example: 'canton-synchronizer',
  writers: createQuiesceStopStartControls,
  listMutedCounterparties,
  listIgnoredDatabases: ({ ignoreDatabases }) => ignoreDatabases,
  explainWhyUnsupportedOnAws: ({ quiesce }) =>
    quiesce === undefined ? undefined : 'only a machine of your own can run the commands of `quiesce`',
};
