import { MULTICHAIN_RECOVERIES } from '#test/support/multichain/failed-calls.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';

testFailedCalls(MULTICHAIN_RECOVERIES, 6);
