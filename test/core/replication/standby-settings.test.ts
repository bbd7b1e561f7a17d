import { expect, test } from '@jest/globals';
import { listStandbyRisks, type StandbySettings } from '#core/replication/standby-settings.ts';

const DEFAULTS = { isStreaming: true, hasFeedback: false, maxDelayMs: 30_000, applyDelayMs: 0, isReplayAwaited: false };

test.each<[Partial<StandbySettings>, string[]]>([
  [{}, ['STANDBY_CANCELS_DUMPS']],
  [{ hasFeedback: true }, []],
  [{ maxDelayMs: -1 }, []],
  [{ maxDelayMs: 3_600_000 }, []],
  [{ hasFeedback: true, isStreaming: false }, ['STANDBY_CANCELS_DUMPS']],
  [{ hasFeedback: true, applyDelayMs: 60_000 }, ['STANDBY_DELAYED']],
  [{ hasFeedback: true, isReplayAwaited: true }, ['STANDBY_BLOCKS_COMMITS']],
])('for hourly dumps, a standby with %j has the risks %j', (changes, codes) => {
  expect(listStandbyRisks({ ...DEFAULTS, ...changes }, 3600).map(({ code }) => code)).toEqual(codes);
});
