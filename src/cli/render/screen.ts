import { isAbsolute } from 'node:path';
import { LedgerholdError } from '#core/errors.ts';
import { escapeInvisible, toPrintableLine } from '#core/text/printable.ts';
import type { CliContext, CommandResult, GlobalFlags, LogFormat, Span, TerminalView } from '../command.ts';
import { createAdviceRenderer } from './advice.ts';
import { colorStateWords, paint, shouldUseColor } from './color.ts';
import { formatFailure, toFailureJson } from './failure.ts';
import { createLineBasedProgressView } from './progress.ts';
import type { Sink } from './sink.ts';
import { wrapLines } from './wrap.ts';

export interface Streams {
  readonly stdout: Sink;
  readonly stderr: Sink;
  readonly env?: CliContext['env'];
  /** Shared by all screens of a command line, so that a command can change the format for all of them. */
  readonly log?: { format?: LogFormat };
}

/**
 * All output goes through the screen: results to stdout, everything else to stderr. Control characters are escaped, so
 * that a message cannot span several lines. On a terminal, lines are wrapped and states are colored. No word of a line is
 * changed: advice has gone through `renderAdvice` before it becomes part of one.
 */
export interface Screen
  extends Pick<CliContext, 'note' | 'warn' | 'redraw' | 'writeData' | 'progress' | 'renderAdvice'> {
  result(outcome: CommandResult): void;
  failure(error: unknown, exit: number): void;
}

/** A terminal without a size, as in some containers, reports 0 columns. */
export const getTerminalWidth = ({ columns = 0 }: Sink): number => (columns > 0 ? columns : 80);

const getTerminalHeight = ({ rows = 0 }: Sink): number => (rows > 0 ? rows : 24);

function formatSpans(spans: readonly Span[], hasColor: boolean): string {
  const parts = spans.map(({ text, style }) => {
    const printable = toPrintableLine(text);
    return hasColor && style !== undefined ? paint(style, printable) : printable;
  });
  return `${parts.join('')}\n`;
}

export function createScreen({ stdout, stderr, env = {}, log }: Streams, flags: GlobalFlags): Screen {
  const layOut = (sink: Sink, lines: readonly string[], color: typeof colorErrorName = colorStateWords): string => {
    const escaped = lines.map((line) => toPrintableLine(line));
    const wrapped = sink.isTTY === true ? wrapLines(escaped, getTerminalWidth(sink)) : escaped;
    const hasColor = shouldUseColor(sink.isTTY === true, env);
    return wrapped.map((line, index) => `${hasColor ? color(line, index) : line}\n`).join('');
  };
  const layOutResult = (text: readonly string[], terminal: TerminalView | undefined): string => {
    if (terminal === undefined || stdout.isTTY !== true) return layOut(stdout, text);

    const hasColor = shouldUseColor(true, env);
    const lines = terminal({ columns: getTerminalWidth(stdout), rows: getTerminalHeight(stdout) });
    return lines
      .map((line) => (typeof line === 'string' ? layOut(stdout, [line]) : formatSpans(line, hasColor)))
      .join('');
  };
  const writeStderr = (text: string, ...entry: Parameters<LogFormat>) =>
    void stderr.write(log?.format === undefined ? text : `${log.format(...entry)}\n`);
  const note = (line: string) => (flags.quiet ? undefined : writeStderr(layOut(stderr, [line]), 'info', line));
  const renderForProgram = createAdviceRenderer(flags.stack);
  // A remedy is a template for any setup. All other fields are data, which programs get unchanged.
  const replace = (key: string, value: unknown) =>
    key === 'remedy' && typeof value === 'string' ? renderForProgram(value) : replaceBigint(key, value);
  const writeJson = (value: object) => void stdout.write(`${escapeInvisible(JSON.stringify(value, replace))}\n`);
  const writeData = (bytes: Uint8Array) =>
    new Promise<void>((resolve, reject) => stdout.write(bytes, (error) => (error ? reject(error) : resolve())));
  return {
    note,
    writeData: stdout.isTTY === true ? undefined : writeData,
    renderAdvice: createAdviceRenderer(flags.stack, stdout.isTTY === true && !flags.json),
    warn: (line) => writeStderr(layOut(stderr, [`warning: ${line}`]), 'warn', line),
    redraw: (lines, terminal) => {
      const text = `${stdout.isTTY === true ? CLEAR : ''}${layOutResult(lines, terminal)}`;
      return new Promise((resolve) => stdout.write(text, (error) => resolve(error === undefined || error === null)));
    },
    progress: async (names) => {
      if (flags.quiet || stderr.isTTY !== true) return createLineBasedProgressView(note, names, flags.verbose);
      // Loaded only for terminals.
      const { createBarProgress } = await import('./bars.ts');
      return createBarProgress(stderr, names, flags.verbose);
    },
    result: ({ exit, code, data, text, terminal, details = [], isDocument }) => {
      if (flags.json) writeJson({ ok: exit === 0, code, ...data });
      else if (isDocument === true) for (const line of text) stdout.write(`${escapeInvisible(line)}\n`);
      else stdout.write(layOutResult(flags.verbose === true ? [...text, ...details] : text, terminal));
    },
    failure: (error, exit) => {
      const lines = formatFailure(error, exit, createAdviceRenderer(flags.stack, stderr.isTTY));
      // `config` is the path of the fetched copy once the stack has been found.
      if (
        flags.stack !== undefined &&
        isAbsolute(flags.config) &&
        error instanceof LedgerholdError &&
        error.kind === 'usage'
      )
        lines.push(`  To change the config of stack ${flags.stack}, edit its CDK app and deploy it.`);
      // A service is stopped by a signal in the normal course of things.
      const level = exit > 128 ? 'info' : 'error';
      writeStderr(
        layOut(stderr, lines, colorErrorName),
        level,
        lines.join('\n'),
        toFailureJson(error, renderForProgram),
      );
      if (flags.json) writeJson({ ok: false, ...toFailureJson(error) });
    },
  };
}

const colorErrorName = (line: string, index: number): string =>
  index === 0 ? line.replace(/^\w+/, (name) => paint('red', name)) : line;

/** Clears a terminal. */
const CLEAR = '\u001b[2J\u001b[H';

/** Writes a bigint as a string, as the vault does, because JSON numbers lose precision beyond 2^53. */
const replaceBigint = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? value.toString() : value);
