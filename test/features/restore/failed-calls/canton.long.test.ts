import { CANTON_RECOVERIES } from '../../../support/restore/failed-calls/canton.ts';
import { testFailedCalls } from '../../../support/restore/failed-calls/sweep.ts';

testFailedCalls(CANTON_RECOVERIES);
