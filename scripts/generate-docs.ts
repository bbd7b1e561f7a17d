import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { OLD_COMMANDS } from '#cli/commands.ts';
import { EXIT_CODES, WORST_FIRST } from '#cli/exit-codes.ts';
import { getCommandPath, listVisibleCommands } from '#cli/help/help.ts';
import { createProgram, loadCommand } from '#cli/program.ts';

const nullStream = { write: () => {} };

/** By command: the anchor that its heading had in a release, before its arguments changed. */
const RELEASED_ANCHORS: Readonly<Record<string, string>> = { 'restore check': 'restore-check-ltplan' };

/** Renders `docs/cli.md` from the same definitions that parse the command line. */
export async function renderCliReference(): Promise<string> {
  const perform = () => Promise.reject(new Error('the reference runs nothing'));
  const cli = createProgram({ version: '', streams: { stdout: nullStream, stderr: nullStream }, json: false }, perform);
  for (const command of cli.commands) await loadCommand(command, perform);
  return [
    '# The command line',
    '',
    '<!-- Written by `npm run generate` from the definitions in `src/cli/`. -->',
    '',
    'Results go to stdout, progress and logs to stderr. With `--json` the last thing on stdout is one object,',
    '`{ "ok": …, "code": "…", … }`; after a failure it has `error: { name, message, remedy }`.',
    '',
    'On a terminal, text is wrapped to its width, and has color unless `NO_COLOR` is set. Every `--help` has examples.',
    OLD_COMMANDS.map(({ name, summary }) => `\`${name}\` is ${summary}.`).join(' '),
    '',
    ...renderTable(['every command', ''], buildOptionRows(cli)),
    '',
    ...listVisibleCommands(cli).flatMap((command) => renderCommandSection(command, '##')),
    '## Exit codes',
    '',
    `If several apply, the first of ${WORST_FIRST.join(', ')}.`,
    '',
    ...renderTable(
      ['code', 'means'],
      EXIT_CODES.map(({ code, means }) => [String(code), means]),
    ),
    '',
  ].join('\n');
}

function renderCommandSection(command: Command, mark: string): string[] {
  const rows = [
    ...command.registeredArguments.map((argument) => [`\`${argument.name()}\``, escapeTags(argument.description)]),
    ...buildOptionRows(command),
  ];
  const usage = command.registeredArguments.map((argument) => {
    const word = `${argument.name()}${argument.variadic ? '…' : ''}`;
    return argument.required ? ` &lt;${word}>` : ` [${word}]`;
  });
  const anchor = RELEASED_ANCHORS[getCommandPath(command)];
  return [
    `${mark} ${getCommandPath(command)}${usage.join('')}`,
    '',
    `${anchor === undefined ? '' : `<a id="${anchor}"></a>`}${toSentence(command.description())}`,
    '',
    ...(rows.length === 0 ? [] : [...renderTable(['', ''], rows), '']),
    ...command.commands.flatMap((child) => renderCommandSection(child, `${mark}#`)),
  ];
}

const buildOptionRows = (command: Command): string[][] =>
  command.options
    .filter(({ hidden }) => !hidden)
    .map(({ flags, description, defaultValue, defaultValueDescription, argChoices }) => [
      `\`${flags}\``,
      [
        escapeTags(description),
        ...(argChoices === undefined ? [] : [`one of ${argChoices.join(', ')}`]),
        ...(defaultValue === undefined ? [] : [`default \`${defaultValueDescription ?? defaultValue}\``]),
      ].join('; '),
    ]);

/** Markdown would hide a placeholder such as `<node>` outside code, as an unknown tag. */
const escapeTags = (text: string): string => text.replaceAll(/(`[^`]*`)|</g, (_, code?: string) => code ?? '&lt;');

const renderTable = (head: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  [head, head.map(() => '---'), ...rows].map(
    (row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`,
  );

const toSentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;

if (import.meta.main) {
  writeFileSync(new URL('../docs/cli.md', import.meta.url), await renderCliReference());
}
