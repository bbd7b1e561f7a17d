import { CANTON_RECOVERIES } from '#test/support/restore/failed-calls/canton.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';

testFailedCalls(CANTON_RECOVERIES, 6);
