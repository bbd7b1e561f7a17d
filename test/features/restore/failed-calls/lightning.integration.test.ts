import { LIGHTNING_RECOVERIES } from '../../../support/restore/failed-calls/lightning.ts';
import { testFailedCalls } from '../../../support/restore/failed-calls/sweep.ts';

testFailedCalls(LIGHTNING_RECOVERIES, 6);
