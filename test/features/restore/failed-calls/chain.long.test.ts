import { CHAIN_RECOVERIES } from '#test/support/restore/failed-calls/chain.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';

testFailedCalls(CHAIN_RECOVERIES);
