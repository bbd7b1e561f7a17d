import type { WriteStream } from 'node:tty';
import { DefaultRenderer, Listr, ListrLogger, type ListrTask, ListrTaskState, ProcessOutput } from 'listr2';
import { toPrintableLine } from '../../core/text/printable.ts';
import { type ProgressView } from '../command.ts';
import { formatProgress } from './progress.ts';
import type { Sink } from './sink.ts';

/** Makes listr2 draw even if stdout is not a terminal: the bars go to stderr, because stdout has the results. */
class Bars extends DefaultRenderer {
  static override nonTTY = true;
}

/** A line for listr2, and the promise that ends its task. */
interface ProgressLine {
  readonly task: ListrTask;
  begin(): void;
  draw(text: string): void;
  /** Finishes this progress line's task. If `begin` was never called, the task is shown as skipped. */
  end(): void;
  fail(why: string): void;
}

/** Progress bars for a terminal, one line for each name. Unless `isVerbose`, they are erased at the end. */
export function createBarProgress(stderr: Sink, taskNames: readonly string[], isVerbose = false): ProgressView {
  const lines = new Map(taskNames.map((name) => [name, createProgressLine(name)]));
  const stream = stderr as unknown as WriteStream;
  const logger = new ListrLogger({ processOutput: new ProcessOutput(stream, stream) });
  const rendererOptions = { logger, collapseErrors: false, clearOutput: !isVerbose };
  const list = new Listr(
    [...lines.values()].map(({ task }) => task),
    // Its own handler of SIGINT would exit with 127 before the command has cleaned up.
    { concurrent: true, exitOnError: false, registerSignalListeners: false, renderer: Bars, rendererOptions },
  );
  const drawn = list.run();
  return {
    begin: (name) => lines.get(name)?.begin(),
    update: (name, progress, rate) => lines.get(name)?.draw(formatProgress(progress, rate)),
    end: (name, result) => {
      lines.get(name)?.draw(result);
      lines.get(name)?.end();
    },
    fail: (name, why) => lines.get(name)?.fail(why),
    close: async () => {
      for (const { end } of lines.values()) end();
      await drawn;
    },
  };
}

function createProgressLine(name: string): ProgressLine {
  const ended = Promise.withResolvers<void>();
  // The task may fail before listr2 awaits it.
  ended.promise.catch(() => {});
  let title = toPrintableLine(name);
  let begun = false;
  let wrapper: Parameters<ListrTask['task']>[1] | undefined;
  const updateTask = () => {
    if (wrapper === undefined) return;
    wrapper.title = title;
    // Listr2 starts all tasks at once, so the displayed state is set here.
    wrapper.task.state$ = begun ? ListrTaskState.STARTED : ListrTaskState.WAITING;
  };
  const setLineText = (text: string) => {
    [title, begun] = [toPrintableLine(`${name}  ${text}`), true];
    updateTask();
  };
  return {
    task: {
      title,
      task: async (_context, taskWrapper) => {
        wrapper = taskWrapper;
        updateTask();
        await ended.promise;
        if (!begun) taskWrapper.skip();
      },
    },
    draw: setLineText,
    begin: () => setLineText('in progress'),
    end: ended.resolve,
    fail: (why) => ended.reject(new Error(toPrintableLine(`${name}: ${why}`))),
  };
}
