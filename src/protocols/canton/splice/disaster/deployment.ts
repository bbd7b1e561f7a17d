import { toWorkloadScope } from '#core/restore/deployments.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import type { SpliceNode } from '../schema.ts';

type Deployment = NonNullable<SpliceNode['deployment']>;
export type Compose = NonNullable<Deployment['compose']>;
export type Kubernetes = NonNullable<Deployment['kubernetes']>;

/** A person uses kubectl and Helm on EKS as on any other cluster. */
export function findKubernetes(deployment: Deployment | undefined): Kubernetes | undefined {
  if (deployment?.eks === undefined) return deployment?.kubernetes;

  const { namespace, deployments } = toWorkloadScope(deployment.eks);
  return { namespace, deployments: [...deployments] };
}

/** One manual step: a title, and the commands to paste. */
export interface ManualStep {
  readonly title: string;
  readonly lines: readonly string[];
}

export const formatSteps = (steps: readonly ManualStep[]): string[] =>
  steps.flatMap(({ title, lines }, at) => [`${at + 1}. ${title}`, ...lines.map((line) => `     ${line}`), '']);

/** The layout of Splice's bundle, used if the config does not say how the node is deployed. */
export const SPLICE_FOLDER: Compose = {
  dir: 'splice-node/docker-compose/validator',
  postgresService: 'postgres-splice',
  start: './start.sh',
  stop: './stop.sh',
};

/** Placeholders for values that neither the config nor a set provides, with what the operator must fill in. */
const PLACEHOLDERS = {
  SPONSOR_SV_URL: 'your sponsor’s address',
  MIGRATION_ID: 'the migration id of the old node’s last start (-m)',
} as const;

/** Returns a sentence that explains the placeholders in a command, or an empty string if it has none. */
export function explainPlaceholders(command: string): string {
  const found = Object.entries(PLACEHOLDERS).filter(([word]) => command.includes(word));
  return found.length === 0 ? '' : ` Put ${found.map(([word, what]) => `${what} in place of ${word}`).join(', and ')}.`;
}

/** Options of `start.sh` and their values. Null marks a flag that takes no value. */
type StartOptions = Readonly<Record<string, string | null>>;

/**
 * Builds the `start.sh` command line from the one in the config. Each option in `defaults` is added only if missing.
 * `extraArgs` come last and so override the rest: if an option occurs twice, the script uses the last.
 */
export function buildStartCommand(compose: Compose, defaults: StartOptions, extraArgs: readonly string[]): string {
  const added = Object.entries(defaults).filter(([option]) => !hasOption(compose.start, option));
  const argv = [...added.flat().filter((word) => word !== null), ...extraArgs];
  return wrapInComposeDir(compose, [compose.start, ...argv.map((word) => quoteShellArg(word))].join(' '));
}

/** Whether the config's start command includes its arguments, judged by the presence of `-s`. */
export const hasSponsorOptionInStartCommand = ({ start }: Compose): boolean => hasOption(start, '-s');

export const hasOption = (startCommand: string, option: string): boolean =>
  new RegExp(`(?:^|\\s)${option}(?:\\s|$)`).test(startCommand);

export const wrapInComposeDir = ({ dir }: Pick<Compose, 'dir'>, shellCommand: string): string =>
  `(cd ${quoteShellPath(dir)} && ${shellCommand})`;

/** Extracts the value of `-p` from a start command. Undefined if it is absent or contains a variable. */
export const parsePartyHint = (startCommand: string): string | undefined =>
  /(?:^|\s)-p\s+(["']?)([\w-]+)\1(?:\s|$)/.exec(startCommand)?.[2];
