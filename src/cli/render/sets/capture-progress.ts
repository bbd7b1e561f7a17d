import { getErrorMessage } from '#core/errors.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { getComponentBytes } from '#core/sets/chunks.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { VOLUME_FACT } from '#core/sets/volumes.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { CaptureObserver } from '#features/backup/sets/backup.ts';
import { formatSeconds } from '#features/shared/format.ts';
import { type ProgressView } from '../../command.ts';
import { computeRate } from '../progress.ts';

/** Creates an observer that shows the progress of each capture in `view`. */
export function createCaptureProgress(
  view: ProgressView,
  now: () => number = () => performance.now(),
): CaptureObserver {
  const startedAt = new Map<string, number>();
  const getElapsedSeconds = (component: string) => (now() - (startedAt.get(component) ?? now())) / 1000;
  return {
    onEvent: (component, event) => {
      switch (event.kind) {
        case 'started':
          startedAt.set(component, now());
          return view.begin(component);
        case 'progress':
          return view.update(
            component,
            event.progress,
            computeRate(event.progress.bytes, getElapsedSeconds(component)),
          );
        case 'ended':
          return view.end(component, formatCaptureResult(event.captured, getElapsedSeconds(component)));
        case 'failed':
          return view.fail(component, getErrorMessage(event.error));
      }
    },
    close: () => view.close(),
  };
}

function formatCaptureResult(captured: Captured, seconds: number): string {
  if (captured.artifacts.map(getKindOfArtifact).includes(RDS))
    return `snapshot in RDS, after ${formatSeconds(seconds)}`;
  const outside = captured.physical?.id ?? captured.notes[VOLUME_FACT];
  if (outside !== undefined) return `${outside}, after ${formatSeconds(seconds)}`;
  const taken = captured.artifacts.reduce((sum, { plain }) => sum + plain.size, 0);
  return `${formatBytes(taken)} in ${formatSeconds(seconds)}, ${formatBytes(getComponentBytes(captured, 'bytesAdded'))} stored`;
}
