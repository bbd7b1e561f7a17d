import { pathWord, shellWord } from '../../../core/shell-word.ts';
import type { SpliceNode } from '../schema.ts';

type Deployment = NonNullable<SpliceNode['deployment']>;
export type Compose = NonNullable<Deployment['compose']>;
export type Kubernetes = NonNullable<Deployment['kubernetes']>;

/** A title, and below it the lines to paste. */
export interface Step {
  readonly title: string;
  readonly lines: readonly string[];
}

export const stepsText = (steps: readonly Step[]): string[] =>
  steps.flatMap(({ title, lines }, at) => [`${at + 1}. ${title}`, ...lines.map((line) => `     ${line}`), '']);

/** Where Splice's bundle has its scripts, if the config does not say how the node is deployed. */
export const SPLICE_FOLDER: Compose = {
  dir: 'splice-node/docker-compose/validator',
  postgresService: 'postgres-splice',
  start: './start.sh',
  stop: './stop.sh',
};

/** Words that stand in a command for what neither the config nor a set says, and what a person puts there. */
const BLANKS = {
  SPONSOR_SV_URL: 'your sponsor’s address',
  MIGRATION_ID: 'the migration id of the old node’s last start (-m)',
} as const;

/** A sentence for the blanks in a command; empty if it has none. */
export function blanksIn(command: string): string {
  const found = Object.entries(BLANKS).filter(([word]) => command.includes(word));
  return found.length === 0 ? '' : ` Put ${found.map(([word, what]) => `${what} in place of ${word}`).join(', and ')}.`;
}

/** Options of `start.sh` with their values; null for one without. */
type StartOptions = Readonly<Record<string, string | null>>;

/**
 * The config's start command with `more` after its own arguments: where an option occurs twice, the script uses the last.
 * `lacking` is added only if the command does not have it.
 */
export function startCommand(compose: Compose, lacking: StartOptions, more: readonly string[]): string {
  const added = Object.entries(lacking).filter(([option]) => !hasOption(compose.start, option));
  const words = [...added.flat().filter((word) => word !== null), ...more];
  return inFolder(compose, [compose.start, ...words.map((word) => shellWord(word))].join(' '));
}

/** Whether the config has the whole command, with its arguments. */
export const isComplete = ({ start }: Compose): boolean => hasOption(start, '-s');

export const hasOption = (start: string, option: string): boolean =>
  new RegExp(`(?:^|\\s)${option}(?:\\s|$)`).test(start);

export const inFolder = ({ dir }: Compose, run: string): string => `(cd ${pathWord(dir)} && ${run})`;

/** The party hint in the config's start command. Undefined if a variable is part of it. */
export const hintIn = (start: string): string | undefined => /(?:^|\s)-p\s+(["']?)([\w-]+)\1(?:\s|$)/.exec(start)?.[2];

export const kubectl = ({ namespace, context }: Kubernetes): string =>
  `kubectl${context === undefined ? '' : ` --context ${shellWord(context)}`} -n ${shellWord(namespace)}`;
