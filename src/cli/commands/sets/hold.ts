import { type Command, Option } from 'commander';
import {
  HoldJson,
  type HoldRelease,
  HoldReleaseJson,
  type HoldRequest,
  holdBackup,
  releaseHolds,
} from '#features/prune/hold.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatHold, formatRelease, formatReleaseEffects } from '../../render/sets/hold.ts';

type Options = Omit<HoldRequest, 'backup'> & { readonly release?: boolean };

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<backup>', 'such as validator-1/41')
    .option('--reason <text>', 'why; the report shows it')
    .addOption(new Option('--until <time>', 'when the hold ends; default: at its release').conflicts('release'))
    .option('--release', 'end the backup’s holds and its pin, and show what will then expire; a terminal asks first')
    .option('--dry-run', 'only show what would happen')
    .action(
      act<Options>((cli, { release, ...options }, [backup = '']) =>
        (release === true ? runRelease : runHold)(cli, { ...options, backup }),
      ),
    );
}

async function runHold(cli: CliContext, request: HoldRequest): Promise<CommandResult> {
  const data = await holdBackup(await loadContext(cli), request);
  const code = data.dryRun ? 'DRY_RUN' : 'HELD';
  return { exit: 0, code, data, schema: HoldJson, text: formatHold(data, cli.renderAdvice) };
}

async function runRelease(cli: CliContext, request: HoldRequest): Promise<CommandResult> {
  const confirm = async (release: HoldRelease): Promise<void> => {
    if (cli.ask === undefined) return;
    const question = [...formatReleaseEffects(release, cli.renderAdvice), `Type ${release.set} to release it: `];
    if ((await cli.ask(question.join('\n'))).trim() !== release.set)
      throw new UsageError(`${release.set} was not released`, 'Run this again, and type the backup’s name.');
  };
  const data = await releaseHolds(await loadContext(cli), request, confirm);
  const wasShown = cli.ask !== undefined && !data.dryRun;
  const text = [formatRelease(data), ...(wasShown ? [] : formatReleaseEffects(data, cli.renderAdvice))];
  return { exit: 0, code: data.dryRun ? 'DRY_RUN' : 'RELEASED', data, schema: HoldReleaseJson, text };
}
