import { LIGHTNING_RECOVERIES } from '#test/support/restore/failed-calls/lightning.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';

testFailedCalls(LIGHTNING_RECOVERIES);
