import { escapeAndTruncateLine, escapeInvisible } from '../../core/printable.ts';
import type { CommandResult, GlobalFlags } from '../command.ts';
import { formatFailure, toFailureJson } from './failure.ts';
import { createLineBasedProgressView, type ProgressView } from './progress.ts';

/** The part of a process stream that the screen needs. */
export interface Sink {
  /** Calls `done` when the text is written, or with an error. */
  write(text: string, done?: (error?: Error | null) => void): unknown;
  readonly isTTY?: boolean;
}

export interface Streams {
  readonly stdout: Sink;
  readonly stderr: Sink;
}

/**
 * All output goes through the screen: results to stdout, everything else to stderr. Control characters are escaped, so
 * that a message cannot span several lines.
 */
export interface Screen {
  note(line: string): void;
  warn(line: string): void;
  /** Resolves to false if stdout is closed. */
  redraw(lines: readonly string[]): Promise<boolean>;
  progress(names: readonly string[]): Promise<ProgressView>;
  result(outcome: CommandResult): void;
  failure(error: unknown, exit: number): void;
}

export function createScreen({ stdout, stderr }: Streams, flags: GlobalFlags): Screen {
  const writeStderr = (line: string) => void stderr.write(`${escapeAndTruncateLine(line)}\n`);
  const note = (line: string) => (flags.quiet ? undefined : writeStderr(line));
  const writeJson = (value: object) => void stdout.write(`${escapeInvisible(JSON.stringify(value, replaceBigint))}\n`);
  return {
    note,
    warn: (line) => writeStderr(`warning: ${line}`),
    redraw: (lines) => {
      const text = `${stdout.isTTY === true ? CLEAR : ''}${lines.map(escapeAndTruncateLine).join('\n')}\n`;
      return new Promise((resolve) => stdout.write(text, (error) => resolve(error === undefined || error === null)));
    },
    progress: async (names) => {
      if (flags.quiet || stderr.isTTY !== true) return createLineBasedProgressView(note, names);
      // Loaded only for terminals.
      const { createBarProgress } = await import('./bars.ts');
      return createBarProgress(stderr, names);
    },
    result: ({ exit, code, data, text, isDocument }) => {
      if (flags.json) writeJson({ ok: exit === 0, code, ...data });
      else
        for (const line of text)
          stdout.write(`${isDocument === true ? escapeInvisible(line) : escapeAndTruncateLine(line)}\n`);
    },
    failure: (error, exit) => {
      for (const line of formatFailure(error, exit)) writeStderr(line);
      if (flags.json) writeJson({ ok: false, ...toFailureJson(error) });
    },
  };
}

/** Clears a terminal. */
const CLEAR = '\u001b[2J\u001b[H';

/** Writes a bigint as a string, as the vault does, because JSON numbers lose precision beyond 2^53. */
const replaceBigint = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? value.toString() : value);
