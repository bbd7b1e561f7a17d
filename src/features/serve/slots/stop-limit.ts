import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { defineCaptureFailure } from '#core/sets/receipts.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { matchOwnerOfParent, writeInStateFolder } from '#local/state/state-folder.ts';

/** The run and one retry. */
const MAX_STOPS = 2;

export const StoppedTooOften = defineCaptureFailure('StoppedTooOften', 'refused', (node: string, slot: string) => [
  `the backup of ${slot} has stopped ${node} twice and failed, so it keeps running until the next backup is due`,
  'Correct the earlier error, which is in the log of `serve`. Then run `ledgerhold backup`.',
]);

/** Counts a stop of a service, or rejects with `StoppedTooOften`. The count is on disk, so it survives a crash loop. */
export async function countStop(folder: string, node: string, component: string, slot: string): Promise<void> {
  const file = join(folder, `${node}-${component}.txt`);
  const text = (await readFile(file, 'utf8').catch(ignoreMissingFile)) ?? '';
  const stops = text.split('\n').filter((line) => line === slot);
  if (stops.length >= MAX_STOPS) throw new StoppedTooOften(node, slot);
  await writeInStateFolder(folder, async () => {
    await writeFile(file, [...stops, slot, ''].join('\n'));
    await matchOwnerOfParent(file);
  });
}
