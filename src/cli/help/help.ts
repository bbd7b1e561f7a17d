import type { Command, Option } from 'commander';
import { MANUAL_FOLDER } from '#features/shared/system/package-root.ts';
import { EXIT_CODES } from '../exit-codes.ts';
import { getTerminalWidth, type Streams } from '../render/screen.ts';
import { wrapLines } from '../render/wrap.ts';
import { EXAMPLES, type Example } from './examples.ts';

/** Sets up `--help` of the program and of all commands that are added afterwards. */
export function configureHelp(program: Command, { stdout, stderr }: Streams): void {
  const getWidth = (isError: boolean) => getTerminalWidth(isError ? stderr : stdout);
  program
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .configureOutput({ getOutHelpWidth: () => getWidth(false), getErrHelpWidth: () => getWidth(true) })
    .configureHelp({
      showGlobalOptions: true,
      minWidthToWrap: 20,
      visibleOptions: (command) => [...listOwnOptions(command), program.createOption('-h, --help', 'show this help')],
      visibleGlobalOptions: (command) => (command === program ? [] : listOwnOptions(program)),
    })
    .addHelpText('afterAll', ({ command, error }) =>
      [
        ...formatExamples(command, getWidth(error)),
        ...(command === program ? ['', 'Manual:', `  ${MANUAL_FOLDER}`, ...formatExitCodes(getWidth(error))] : []),
      ].join('\n'),
    );
}

/** The words that name a command, such as `restore plan`. Empty for the program. */
export const getCommandPath = (command: Command): string =>
  command.parent === null ? '' : `${getCommandPath(command.parent)} ${command.name()}`.trim();

export const listVisibleCommands = (command: Command): Command[] => command.createHelp().visibleCommands(command);

/** The options of a command and of the group that it is in, each once, without the global ones. */
export function listOwnOptions(command: Command): Option[] {
  // Each subcommand of `restore` declares the options of its group that it reads.
  const inherited = command.parent?.parent && command.parent.name() !== 'restore' ? listOwnOptions(command.parent) : [];
  const isNew = ({ long }: Option) => !command.options.some((own) => own.long === long);
  return [...command.options.filter(({ hidden }) => !hidden), ...inherited.filter(isNew)];
}

/** A group without examples of its own shows one for each of its first commands. */
const listExamples = (command: Command): readonly Example[] =>
  EXAMPLES[getCommandPath(command)] ?? command.commands.slice(0, 3).flatMap((each) => listExamples(each).slice(0, 1));

function formatExamples(command: Command, width: number): string[] {
  const lines = listExamples(command).flatMap(([purpose, args]) => [
    ...wrapLines([`  # ${purpose}`], width),
    ...continueLines(`  ledgerhold ${args}`, width),
  ]);
  return lines.length === 0 ? [] : ['', 'Examples:', ...lines];
}

/** Continues a long command before an option, with a backslash, so that it can still be pasted. */
function continueLines(command: string, width: number): string[] {
  const cut = command.lastIndexOf(' --', width - ' \\'.length);
  if (command.length <= width || command.slice(0, Math.max(cut, 0)).trim() === '') return [command];
  return [`${command.slice(0, cut)} \\`, ...continueLines(`   ${command.slice(cut)}`, width)];
}

/** The end of `ledgerhold --help`. */
const formatExitCodes = (width: number): string[] =>
  wrapLines(
    ['', 'Exit codes:', ...EXIT_CODES.map(({ code, means }) => `  ${String(code).padEnd(3)}  ${means}`)],
    width,
  );
