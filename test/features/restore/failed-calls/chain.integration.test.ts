import { CHAIN_RECOVERIES } from '../../../support/restore/failed-calls/chain.ts';
import { testFailedCalls } from '../../../support/restore/failed-calls/sweep.ts';

testFailedCalls(CHAIN_RECOVERIES, 10);
