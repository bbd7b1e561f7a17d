import { dirname, isAbsolute, join, resolve } from 'node:path';
import { defineError, getErrorCode, getErrorMessage } from '#core/errors.ts';
import { MAX_TEXT_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { confinePath } from '#io/system/confine-path.ts';
import { FileTooLarge } from '#io/system/file-errors.ts';
import { readTextFile } from '#io/system/text-file.ts';

/** An option, from a file or the command line. */
export interface LightningdOption {
  readonly name: string;
  readonly value: string;
  /** The file and its line; undefined for the command line. */
  readonly location: string | undefined;
}

export interface LightningdConfig {
  /** Where lightningd keeps its database and starts its plugins, such as `~/.lightning/bitcoin`. */
  readonly folder: string;
  /** The path of the lightningd config file that the user should add options to. */
  readonly file: string;
  /** In the order in which lightningd reads them. */
  readonly options: readonly LightningdOption[];
}

export interface LightningdStart {
  /** The arguments of lightningd. */
  readonly args: readonly string[];
  readonly home: string;
  readonly cwd: string;
  /** The folder that stands for `/`. */
  readonly root?: string | undefined;
}

export const LightningdConfigUnreadable = defineError(
  'LightningdConfigUnreadable',
  'usage',
  (file: string, why: string, remedy?: string) => [
    `lightningd's config ${file} cannot be read: ${why}`,
    remedy ?? 'Run this as the user of lightningd, and give the arguments of lightningd after `--`.',
  ],
);

/** Maps each lightningd shorthand option, such as `--mainnet`, to the value of `network=` that it stands for. */
const NETWORKS = new Map([
  ['mainnet', 'bitcoin'],
  ...['testnet', 'testnet4', 'signet', 'regtest'].map((name): [string, string] => [name, name]),
]);

/** Reads the same config as lightningd: the `--conf` file, or else those in its base folder and network folder. */
export async function readLightningdConfig({ args, home, cwd, root }: LightningdStart): Promise<LightningdConfig> {
  const given = parseArguments(args);
  const conf = getLastOptionValue(given, 'conf');
  if (conf !== undefined) {
    const file = resolve(cwd, conf);
    const options = [...(await readOptionsWithIncludes(root, file, true)), ...given];
    const base = resolve(cwd, getLastOptionValue(options, 'lightning-dir') ?? join(home, '.lightning'));
    return { folder: join(base, getNetworkName(options)), file, options };
  }
  const base = resolve(cwd, getLastOptionValue(given, 'lightning-dir') ?? join(home, '.lightning'));
  const general = await readOptionsWithIncludes(root, join(base, 'config'), false);
  const folder = join(base, getNetworkName([...general, ...given]));
  const file = join(folder, 'config');
  return { folder, file, options: [...general, ...(await readOptionsWithIncludes(root, file, false)), ...given] };
}

/** If an option is repeated, lightningd uses the last value. */
export const getLastOptionValue = (options: readonly LightningdOption[], name: string): string | undefined =>
  options.findLast((option) => option.name === name)?.value;

/** The first of the two files that `wallet=sqlite3://main:backup` can name, whether it exists or not. */
export function getDatabasePath({ options, folder }: Omit<LightningdConfig, 'file'>): string {
  const [, file] = /^sqlite3:\/\/([^:]+)/.exec(getLastOptionValue(options, 'wallet') ?? '') ?? [];
  return resolve(folder, file ?? 'lightningd.sqlite3');
}

const getNetworkName = (options: readonly LightningdOption[]): string => {
  const option = options.findLast(({ name }) => name === 'network' || NETWORKS.has(name));
  return option === undefined ? 'bitcoin' : (NETWORKS.get(option.name) ?? option.value);
};

/** lightningd's own limit. */
const MAX_INCLUDE_DEPTH = 100;
/** Files that each include the next one twice would otherwise be read almost without end. */
const MAX_FILES = 1000;

/** One limit holds for a config file together with all that it includes. */
interface IncludeBudget {
  bytes: number;
  files: number;
}

async function readOptionsWithIncludes(
  root: string | undefined,
  file: string,
  mustExist: boolean,
  includedBy: readonly string[] = [],
  budget: IncludeBudget = { bytes: MAX_TEXT_FILE_BYTES, files: MAX_FILES },
): Promise<LightningdOption[]> {
  if (includedBy.includes(file) || includedBy.length > MAX_INCLUDE_DEPTH)
    throw new LightningdConfigUnreadable(file, 'its files include each other');

  const text = await readConfigText(root, file, mustExist);
  budget.bytes -= Buffer.byteLength(text);
  budget.files -= 1;
  if (budget.bytes < 0 || budget.files < 0) {
    const why = `with it, the config exceeds the limit of ${MAX_TEXT_FILE_BYTES / 2 ** 20} MiB in ${MAX_FILES} files`;
    throw new LightningdConfigUnreadable(file, why, WRONG_FILE_REMEDY);
  }

  const options: LightningdOption[] = [];
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    const [, included] = /^include (.*)/.exec(line) ?? [];
    if (included !== undefined) {
      const path = isAbsolute(included) ? included : join(dirname(file), included);
      for (const option of await readOptionsWithIncludes(root, path, true, [...includedBy, file], budget))
        options.push(option);
    } else if (line !== '' && !line.startsWith('#')) options.push(parseLine(line, `${file}:${index + 1}`));
  }
  return options;
}

const WRONG_FILE_REMEDY = 'Check that `--conf` and each `include` name a config file.';

async function readConfigText(root: string | undefined, file: string, mustExist: boolean): Promise<string> {
  try {
    return await readTextFile(confinePath(root, file));
  } catch (error) {
    if (!mustExist && getErrorCode(error) === 'ENOENT') return '';
    const remedy = error instanceof FileTooLarge ? WRONG_FILE_REMEDY : undefined;
    throw new LightningdConfigUnreadable(file, getErrorMessage(error), remedy);
  }
}

/** The options that say where the node's files and our plugin are. */
const LOCATING_OPTIONS = new Set([
  'network',
  'lightning-dir',
  'wallet',
  'rpc-file',
  'important-plugin',
  ...NETWORKS.keys(),
]);

/**
 * Like lightningd, takes quotes and a `#` after a value as part of that value. Throws at a line that lightningd refuses,
 * if skipping it would lead to another folder or database.
 */
function parseLine(line: string, location: string): LightningdOption {
  const option = parseOption(line, location);
  const { name, value } = option;
  const refuse = (why: string) => new LightningdConfigUnreadable(location, why, 'Correct that line.');

  const [meant = ''] = name.trim().toLowerCase().split(/[\s#]/);
  if (meant !== name && LOCATING_OPTIONS.has(meant))
    throw refuse(`lightningd knows \`${meant}\` only in lowercase, and without spaces or a comment`);

  const isWrongNetwork = name === 'network' && !/^[a-z\d-]+$/.test(value);
  // Never print the value: it can contain a password.
  const isWrongWallet = name === 'wallet' && !/^[a-z]/.test(value);
  if (isWrongNetwork || isWrongWallet)
    throw refuse(`lightningd refuses a value of \`${name}\` with quotes, spaces, capitals or a comment`);
  return option;
}

function parseOption(text: string, location?: string): LightningdOption {
  const [, name = '', value = ''] = /^([^=]*)=?(.*)$/s.exec(text) ?? [];
  return { name, value: value.trimEnd(), location };
}

/** Accepts `--name=value` and `--name value`. */
function parseArguments(args: readonly string[]): LightningdOption[] {
  return args.flatMap((arg, at) => {
    if (!arg.startsWith('--')) return [];
    const next = args[at + 1];
    const isSplit = !arg.includes('=') && next !== undefined && !next.startsWith('-');
    return [parseOption(isSplit ? `${arg.slice(2)}=${next}` : arg.slice(2))];
  });
}
