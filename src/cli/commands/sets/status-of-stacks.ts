import pLimit from 'p-limit';
import type { Assessment } from '#core/checks/findings.ts';
import { type FetchedConfig, fetchStack } from '#features/shared/aws/stack-config.ts';
import { getErrorKind } from '#features/shared/errors/describe-error.ts';
import { StacksStatusJson } from '#features/status/network/stacks-json.ts';
import type { CliContext, CommandResult } from '../../command.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { createAdviceRenderer } from '../../render/advice.ts';
import { formatFailure, toFailureJson } from '../../render/failure.ts';
import {
  describeStacksVerdict,
  formatStacks,
  formatStacksOnTerminal,
  type ShownStack,
} from '../../render/status/stacks.ts';

export type StatusReader = () => Promise<CommandResult & { readonly assessment?: Assessment }>;

/** Reads the status of each stack. One that cannot be read is reported in its place, and hides no other. */
export function openStacksStatus(
  cli: CliContext,
  stacks: readonly string[],
  openStatus: (cli: CliContext) => Promise<StatusReader>,
): StatusReader {
  // A name and an ARN may be those of one stack, whose config has one file.
  const oneAtATime = pLimit(1);
  const fetchConfig = (stack: string) => oneAtATime(() => fetchStack(stack, cli));
  const readers = stacks.map((stack) => createStackReader(cli, stack, fetchConfig, openStatus));

  return async () => {
    const results = await Promise.all(readers.map((read) => read()));
    const exit = pickWorstExitCode(results.map((result) => result.exit));
    const verdict = describeStacksVerdict(results);
    const entries = results.map(({ stack, account, region, exit, code, data }) => ({
      stack,
      account,
      region,
      ok: exit === 0,
      exit,
      code,
      ...data,
    }));

    return {
      exit,
      code: exit === 0 ? 'ASSESSED' : 'NEEDS_ATTENTION',
      data: { needsAttention: verdict.style === 'red', verdict: verdict.text, stacks: entries },
      schema: StacksStatusJson,
      text: formatStacks(results),
      terminal: (size) => formatStacksOnTerminal(results, size),
    };
  };
}

type StackResult = Omit<CommandResult, 'schema'> & ShownStack;

function createStackReader(
  cli: CliContext,
  stack: string,
  fetchConfig: (stack: string) => Promise<FetchedConfig>,
  openStatus: (cli: CliContext) => Promise<StatusReader>,
) {
  const renderAdvice = createAdviceRenderer(stack);
  let read: StatusReader | undefined;
  let place: Pick<ShownStack, 'account' | 'region'> = {};

  const open = async (): Promise<StatusReader> => {
    const { file, account, region } = await fetchConfig(stack);
    place = { account, region };
    const flags = { ...cli.flags, stack, config: file };
    return openStatus({ ...cli, flags, renderAdvice, warn: (line) => cli.warn(`${stack}: ${line}`) });
  };

  return async (): Promise<StackResult> => {
    try {
      read ??= await open();
      return { ...(await read()), stack, ...place };
    } catch (error) {
      cli.signal.throwIfAborted();
      if (getErrorKind(error) === undefined) throw error;

      const exit = getExitCode(error);
      const { code, ...data } = toFailureJson(error, renderAdvice);
      return { stack, ...place, exit, code, data, text: formatFailure(error, exit, renderAdvice) };
    }
  };
}
