import { getComponentBytes } from '../../../core/sets/chunks.ts';
import type { Captured } from '../../../core/sets/receipts.ts';
import { isSnapshot } from '../../../core/snapshots/snapshots.ts';
import type { CaptureEvent } from '../../../features/backup/capture/captures.ts';
import { formatBytes, formatSeconds } from '../../../features/shared/format.ts';
import type { ProgressView } from '../progress.ts';

/** Shows the progress of captures. */
export function captureProgress(
  view: ProgressView,
  now: () => number = () => performance.now(),
): { tell(component: string, event: CaptureEvent): void; close(): Promise<void> } {
  const begun = new Map<string, number>();
  const secondsOf = (component: string) => (now() - (begun.get(component) ?? now())) / 1000;
  return {
    tell: (component, event) => {
      switch (event.kind) {
        case 'started':
          begun.set(component, now());
          return view.begin(component);
        case 'progress':
          return view.update(component, event.progress, rateOf(event.progress.bytes, secondsOf(component)));
        case 'ended':
          return view.end(component, capturedText(event.captured, secondsOf(component)));
        case 'failed':
          return view.fail(component, event.error instanceof Error ? event.error.message : String(event.error));
      }
    },
    close: () => view.close(),
  };
}

/** Bytes a second since the start; undefined in the first moments. */
const rateOf = (bytes: number, seconds: number): number | undefined => (seconds < 0.5 ? undefined : bytes / seconds);

function capturedText(captured: Captured, seconds: number): string {
  if (captured.artifacts.some(isSnapshot)) return `snapshot in RDS, after ${formatSeconds(seconds)}`;
  const taken = captured.artifacts.reduce((sum, { plain }) => sum + plain.size, 0);
  return `${formatBytes(taken)} in ${formatSeconds(seconds)}, ${formatBytes(getComponentBytes(captured, 'bytesAdded'))} stored`;
}
