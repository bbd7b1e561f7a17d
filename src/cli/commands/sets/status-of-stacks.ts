import pLimit from 'p-limit';
import { fetchStackConfig } from '#features/shared/aws/stack-config.ts';
import { getErrorKind } from '#features/shared/errors/describe-error.ts';
import { StacksStatusJson } from '#features/status/network/stacks-json.ts';
import type { CliContext, CommandResult } from '../../command.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { createAdviceRenderer } from '../../render/advice.ts';
import { formatFailure, toFailureJson } from '../../render/failure.ts';

export type StatusReader = () => Promise<CommandResult>;

/** Reads the status of each stack. One that cannot be read is reported in its place, and hides no other. */
export function openStacksStatus(
  cli: CliContext,
  stacks: readonly string[],
  openStatus: (cli: CliContext) => Promise<StatusReader>,
): StatusReader {
  // A name and an ARN may be those of one stack, whose config has one file.
  const oneAtATime = pLimit(1);
  const fetchConfig = (stack: string) => oneAtATime(() => fetchStackConfig(stack, cli));
  const readers = stacks.map((stack) => createStackReader(cli, stack, fetchConfig, openStatus));

  return async () => {
    const results = await Promise.all(readers.map((read) => read()));
    const exit = pickWorstExitCode(results.map((result) => result.exit));

    return {
      exit,
      code: exit === 0 ? 'ASSESSED' : 'NEEDS_ATTENTION',
      data: { stacks: results.map(({ stack, exit, code, data }) => ({ stack, ok: exit === 0, exit, code, ...data })) },
      schema: StacksStatusJson,
      text: joinSections(results.map(({ stack, text }) => [formatHeading(stack), ...text])),
      terminal: (size) =>
        joinSections(results.map(({ stack, text, terminal }) => [formatHeading(stack), ...(terminal?.(size) ?? text)])),
    };
  };
}

const formatHeading = (stack: string): string => `Stack ${stack}`;

const joinSections = <Line>(sections: readonly (readonly Line[])[]): (Line | string)[] =>
  sections.flatMap<Line | string>((lines, index) => (index === 0 ? lines : ['', ...lines]));

type StackResult = Omit<CommandResult, 'schema'> & { readonly stack: string };

function createStackReader(
  cli: CliContext,
  stack: string,
  fetchConfig: (stack: string) => Promise<string>,
  openStatus: (cli: CliContext) => Promise<StatusReader>,
) {
  const renderAdvice = createAdviceRenderer(stack);
  let read: StatusReader | undefined;

  const open = async (): Promise<StatusReader> => {
    const flags = { ...cli.flags, stack, config: await fetchConfig(stack) };
    return openStatus({ ...cli, flags, renderAdvice, warn: (line) => cli.warn(`${stack}: ${line}`) });
  };

  return async (): Promise<StackResult> => {
    try {
      read ??= await open();
      return { ...(await read()), stack };
    } catch (error) {
      cli.signal.throwIfAborted();
      if (getErrorKind(error) === undefined) throw error;

      const exit = getExitCode(error);
      const { code, ...data } = toFailureJson(error, renderAdvice);
      return { stack, exit, code, data, text: formatFailure(error, exit, renderAdvice) };
    }
  };
}
