import { SPLICE_RECOVERIES } from '#test/support/restore/failed-calls/splice.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';

testFailedCalls(SPLICE_RECOVERIES);
