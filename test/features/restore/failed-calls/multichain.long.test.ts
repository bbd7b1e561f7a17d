import { MULTICHAIN_RECOVERIES } from '../../../support/restore/failed-calls/multichain.ts';
import { testFailedCalls } from '../../../support/restore/failed-calls/sweep.ts';

testFailedCalls(MULTICHAIN_RECOVERIES);
