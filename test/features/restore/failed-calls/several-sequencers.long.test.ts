import { SEQUENCERS_RECOVERIES } from '#test/support/restore/failed-calls/sequencers.ts';
import { testFailedCalls } from '#test/support/restore/failed-calls/sweep.ts';
import { TIMES } from '#test/support/seeds.ts';

// A recovery of four sequencers makes hundreds of calls, so all failures would take longer than a test may.
testFailedCalls(SEQUENCERS_RECOVERIES, 20 * TIMES);
