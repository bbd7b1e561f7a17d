import { SPLICE_RECOVERIES } from '../../../support/restore/failed-calls/splice.ts';
import { testFailedCalls } from '../../../support/restore/failed-calls/sweep.ts';

testFailedCalls(SPLICE_RECOVERIES);
