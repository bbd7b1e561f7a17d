import { basename } from 'node:path';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { TrackFiles } from '#features/verify/threads.ts';
import type { CliContext } from '../../command.ts';

/** Shows the progress of each chain file. Without `--verbose`, several files share one line. */
export const createFileProgressTracker =
  (cli: CliContext): TrackFiles =>
  async (files) => {
    if (files.length > 1 && cli.flags.verbose !== true) return trackAsOneTask(cli, files.length);
    const label = (file: string) => `reading ${files.length === 1 ? basename(file) : file}`;
    const view = await cli.progress(files.map(label));
    return {
      onStart: (file) => view.begin(label(file)),
      onProgress: (file, progress) => view.update(label(file), progress),
      onVerified: (file, { blocks, bytes }) =>
        view.end(label(file), `${formatCount(blocks, 'block')}, ${formatBytes(bytes)}`),
      onFailed: (file, problem) => view.fail(label(file), problem),
      close: () => view.close(),
    };
  };

async function trackAsOneTask(cli: CliContext, count: number): ReturnType<TrackFiles> {
  const name = `reading ${count} chain files`;
  const view = await cli.progress([name]);
  let done = 0;
  const update = () => view.update(name, { bytes: 0, message: `${done} read` });
  view.begin(name);
  return {
    onStart: update,
    onProgress: update,
    onVerified: () => {
      done += 1;
      update();
    },
    onFailed: update,
    close: () => {
      view.end(name, `${done} read`);
      return view.close();
    },
  };
}
