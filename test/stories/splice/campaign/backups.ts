import type { SeededRandom } from '#test/support/seeded-random.ts';
import { backUpAtRandomMoment } from '../../campaign/moments.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { NODE } from './deployment.ts';
import type { Site } from './site.ts';

/** Starts the deployed backup workflow, and waits for it. */
export async function backUp({ example }: Site, ...options: readonly string[]): Promise<Backup> {
  const startedAt = performance.now();
  const result = await example.runOnCall('backup', '--node', NODE, ...options);
  if (result.ok !== true) throw new Error(`the backup has failed: ${JSON.stringify(result)}`);

  const seconds = Math.round((performance.now() - startedAt) / 1000);
  return { set: result.set, verdict: result.verdict, warnings: result.warnings ?? [], seconds };
}

export const backUpUnderPayments = (site: Site, random: SeededRandom): Promise<Backup> =>
  backUpAtRandomMoment(
    () => backUp(site),
    () => site.client.payAtRandom(random),
    random,
  );
