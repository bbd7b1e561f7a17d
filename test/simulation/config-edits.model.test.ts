import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { listSeeds } from '../support/seeds.ts';
import { formatFailure, type Simulator, startSimulator } from '../support/simulation/run.ts';

let simulator: Simulator;
beforeAll(async () => {
  simulator = await startSimulator(1);
});
afterAll(() => simulator.close());

test('a running serve follows each edit, and deletes no backup that the present config keeps', async () => {
  const isVerbose = process.env['SEED'] !== undefined;
  const { failures, counts } = await simulator.run(listSeeds(1), { editsConfig: true, isVerbose });

  expect(failures.slice(0, 3).map(formatFailure).join('\n\n')).toBe('');
  expect(counts['edits: deletions judged']).toBeGreaterThan(20);
});
