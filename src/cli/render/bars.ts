import { createLogUpdate } from 'log-update';
import { toPrintableLine } from '#core/text/printable.ts';
import type { ProgressView } from '../command.ts';
import { formatProgress } from './progress.ts';
import type { Sink } from './sink.ts';

type TaskState = 'waiting' | 'running' | 'done' | 'failed';

const MARKS = { waiting: '·', done: '✓', failed: '✗' } as const;
const SPINNER = '⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏';
const FRAME_MS = 100;

/** Progress bars for a terminal, one line for each name. Unless `isVerbose`, they are erased at the end. */
export function createBarProgress(stderr: Sink, taskNames: readonly string[], isVerbose = false): ProgressView {
  const tasks = new Map<string, { state: TaskState; text: string }>();
  for (const name of taskNames) tasks.set(name, { state: 'waiting', text: '' });
  const setTask = (name: string, state: TaskState, text: string): void => {
    if (tasks.has(name)) tasks.set(name, { state, text });
  };

  // Hiding the cursor would install a handler of SIGINT, which belongs to the command.
  const write = createLogUpdate(stderr as unknown as NodeJS.WritableStream, { showCursor: true });
  let frame = 0;
  const draw = (): void => {
    const spinner = SPINNER.charAt(frame++ % SPINNER.length);
    const lines = [...tasks].map(([name, { state, text }]) => {
      const mark = state === 'running' ? spinner : MARKS[state];
      return toPrintableLine(`${mark} ${name}  ${text}`.trimEnd());
    });
    if (lines.length > 0) write(lines.join('\n'));
  };
  const timer = setInterval(draw, FRAME_MS).unref();

  return {
    begin: (name) => setTask(name, 'running', 'in progress'),
    update: (name, progress, rate) => setTask(name, 'running', formatProgress(progress, rate)),
    end: (name, result) => setTask(name, 'done', result),
    fail: (name, why) => setTask(name, 'failed', why),
    close: async () => {
      clearInterval(timer);
      if (isVerbose) draw();
      else write.clear();
      write.done();
    },
  };
}
