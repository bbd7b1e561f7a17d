import * as z from 'zod';
import type { TerminalSize, TerminalView } from '#cli/command.ts';
import { createScreen } from '#cli/render/screen.ts';

export interface TerminalOptions extends Partial<TerminalSize> {
  readonly env?: Record<string, string>;
}

/** What a terminal receives. By default it has 80 columns, 24 rows and no color. */
export function printOnTerminal(terminal: TerminalView, options: TerminalOptions = {}): string {
  const { columns = 80, rows = 24, env = { NO_COLOR: '1' } } = options;
  let written = '';
  const stdout = { isTTY: true, columns, rows, write: (text: string) => (written += text) };

  const screen = createScreen({ stdout, stderr: stdout, env }, { config: '', json: false, quiet: false });
  screen.result({ exit: 0, code: 'OK', data: {}, schema: z.object({}), text: [], terminal });
  return written;
}
