import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { TrackFiles } from '../../../features/verify/threads.ts';
import type { CliContext } from '../../command.ts';

/** Shows a progress bar for each chain file. */
export const createFileProgressTracker =
  (cli: CliContext): TrackFiles =>
  async (files) => {
    const view = await cli.progress(files);
    return {
      onStart: (file) => view.begin(file),
      onProgress: (file, progress) => view.update(file, progress),
      onVerified: (file, { blocks, bytes }) => view.end(file, `${formatCount(blocks, 'block')}, ${formatBytes(bytes)}`),
      onFailed: (file, problem) => view.fail(file, problem),
      close: () => view.close(),
    };
  };
