import type { Command, Option } from 'commander';
import { getCommandPath, listOwnOptions, listVisibleCommands } from './help.ts';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

/** What may follow a command. */
interface Completion {
  /** Such as `ledgerhold restore plan`. */
  readonly path: string;
  readonly command: Command;
  readonly options: readonly Option[];
  /** The choices of its arguments. */
  readonly choices: readonly string[];
}

/** Generates the completion script for a program whose commands are all defined. */
export function renderCompletionScript(program: Command, shell: Shell): string[] {
  const global = [...listOwnOptions(program), program.createOption('-h, --help', 'show this help')];
  const list = (command: Command): Completion[] => [
    {
      path: `ledgerhold ${getCommandPath(command)}`.trim(),
      command,
      options: [...(command === program ? [] : listOwnOptions(command)), ...global],
      choices: command.registeredArguments.flatMap(({ argChoices = [] }) => argChoices),
    },
    ...command.commands.flatMap(list),
  ];
  return { bash: renderBash, zsh: renderZsh, fish: renderFish }[shell](list(program));
}

const takesValue = ({ required, optional }: Option): boolean => required || optional;
const listFlags = ({ short, long }: Option): string[] => [short ?? [], long ?? []].flat();

/** A function for bash and zsh. Given the words up to the cursor, it prints the candidates, or nothing for files. */
function renderCandidatesFunction(all: readonly Completion[]): string[] {
  const renderCase = (patterns: readonly string[], words: readonly string[]) =>
    patterns.length === 0 ? [] : [`    ${patterns.join('|')}) echo '${words.join(' ')}' ;;`];
  const cases = all.flatMap(({ path, command, options, choices }) => {
    const afterFlags = (some: readonly Option[]) => some.flatMap(listFlags).map((flag) => `'${path}:${flag}:'*`);
    const valued = options.filter(takesValue);
    return [
      ...valued.flatMap((option) => (option.argChoices ? renderCase(afterFlags([option]), option.argChoices) : [])),
      ...renderCase(
        [`'${path}:'*':-'*`],
        options.flatMap(({ long }) => long ?? []),
      ),
      ...renderCase(afterFlags(valued.filter(({ argChoices }) => argChoices === undefined)), []),
      ...renderCase([`'${path}:'*`], [...listVisibleCommands(command).map((each) => each.name()), ...choices]),
    ];
  });
  return [
    '_ledgerhold_candidates() {',
    '  local at=ledgerhold previous= current= word',
    '  for word in "$@"; do',
    '    case "$at $current" in',
    `      ${all.map(({ path }) => `'${path}'`).join('|')}) at="$at $current" ;;`,
    '    esac',
    '    previous=$current current=$word',
    '  done',
    '  case "$at:$previous:$current" in',
    ...cases,
    '  esac',
    '}',
  ];
}

const renderBash = (all: readonly Completion[]): string[] => [
  ...renderCandidatesFunction(all),
  '_ledgerhold() {',
  '  local candidates=$(_ledgerhold_candidates "${COMP_WORDS[@]:1:COMP_CWORD}")',
  '  COMPREPLY=($(compgen -W "$candidates" -- "${COMP_WORDS[COMP_CWORD]}"))',
  '}',
  'complete -o default -F _ledgerhold ledgerhold',
];

const renderZsh = (all: readonly Completion[]): string[] => [
  '#compdef ledgerhold',
  ...renderCandidatesFunction(all),
  '_ledgerhold() {',
  '  compadd -- $(_ledgerhold_candidates "${(@)words[2,CURRENT]}") || _files',
  '}',
  '# Loaded from fpath, or else by `source`.',
  'if [ "$funcstack[1]" = _ledgerhold ]; then _ledgerhold; else compdef _ledgerhold ledgerhold; fi',
];

const quoteForFish = (text: string): string => `'${text.replaceAll(/['\\]/g, '\\$&')}'`;

const renderFish = (all: readonly Completion[]): string[] => [
  'function __ledgerhold_at',
  '  set -l at ledgerhold',
  '  for word in (commandline -opc)[2..-1]',
  `    contains -- "$at $word" ${all.map(({ path }) => `'${path}'`).join(' ')}; and set at "$at $word"`,
  '  end',
  '  test "$at" = "$argv"',
  'end',
  ...all.flatMap(({ path, command, options, choices }) =>
    [
      ...listVisibleCommands(command).map((each) => `-f -a ${each.name()} -d ${quoteForFish(each.description())}`),
      ...choices.map((choice) => `-f -a ${choice}`),
      ...options.map(renderFishOption),
    ].map((rule) => `complete -c ledgerhold -n '__ledgerhold_at ${path}' ${rule}`),
  ),
];

function renderFishOption(option: Option): string {
  const flags = listFlags(option).map((flag) => flag.replace(/^--?/, (dashes) => (dashes === '-' ? '-s ' : '-l ')));
  const value = option.argChoices === undefined ? '-r -F' : `-x -a '${option.argChoices.join(' ')}'`;
  return [...flags, ...(takesValue(option) ? [value] : []), '-d', quoteForFish(option.description)].join(' ');
}
