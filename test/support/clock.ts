/** Set for each project by jest.config.js. Benchmarks and scripts, which share the fakes, have the real time. */
const { TEST_CLOCK = 'real' } = globalThis as { TEST_CLOCK?: 'stopped' | 'running' | 'real' };

const START = Date.parse('2026-12-30T12:00:00Z');

/** Whole seconds, so that both clocks begin a second together. Each test file loads this module again. */
let offsetMs = TEST_CLOCK === 'real' ? 0 : START - Math.floor(Date.now() / 1000) * 1000;

/** Gives this test file the real time, to share with a child process, a Lambda handler or a server. Call it first. */
export function useRealTime(): void {
  offsetMs = 0;
}

/** The time on the tests' clock when the system's clock showed `date`. */
export const toTestTime = (date: Date): Date => new Date(TEST_CLOCK === 'stopped' ? START : date.getTime() + offsetMs);

/** The default clock of `runCli` and `createTestContext`. */
export const readTestTime = (): Date => toTestTime(new Date(Date.now()));
