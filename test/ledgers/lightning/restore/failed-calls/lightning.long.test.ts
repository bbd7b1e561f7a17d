import { LIGHTNING_RECOVERIES } from '#test/support/lightning/failed-calls.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';

testFailedCalls(LIGHTNING_RECOVERIES);
