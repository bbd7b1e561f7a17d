import { getStackName } from '../aws/deployed-names.ts';
import { quoteShellArg } from '../text/shell-quote.ts';
import type { RemedyAction } from './findings.ts';

/** A key of the config, such as `restore.genesis`, and its new value as YAML if there is only one right value. */
export interface Setting {
  readonly type: 'setting';
  readonly key: string;
  readonly value?: string;
}

/** Stands for the sentence that says how a changed config takes effect. Without a deployment there is none. */
export const DEPLOY = { type: 'deploy' } as const;

type Part = string | Setting | typeof DEPLOY;

/**
 * What to do about a finding, for any setup. Its text writes a command as "`ledgerhold ARGS`", without a config or vault,
 * as errors do. `renderRemedy` writes it for one reader.
 */
export type Remedy = string | readonly Part[];

export const setting = (key: string, value?: string): Setting => ({
  type: 'setting',
  key,
  ...(value !== undefined && { value }),
});

/** The tag of a remedy's template. */
export function advise(texts: TemplateStringsArray, ...values: readonly (Part | Remedy)[]): Remedy {
  const parts: Part[] = [];
  for (const part of texts.flatMap((text, index) => [text, values[index] ?? ''].flat())) {
    const last = parts.at(-1);
    // A command with a value in it must stay one text.
    if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
    else parts.push(part);
  }
  return parts;
}

/** How the reader runs Ledgerhold. */
export interface Setup {
  /** `member`: only a vault and its public key, as with a member's copy. */
  readonly kind: 'config' | 'construct' | 'chart' | 'member';
  readonly isOnAws: boolean;
  /** Makes a command line that can be pasted. `words` are already quoted. */
  readonly formatCommand: (words: string) => string;
}

/** A config file in the current folder. */
export const PLAIN_SETUP: Setup = { kind: 'config', isOnAws: false, formatCommand: (words) => `ledgerhold ${words}` };

/** For a stack, given by name or ARN. One that is deployed from a config file has a fixed name, and an app names its own. */
export const createStackSetup = (stack: string, network: string): Setup => ({
  kind: stack.split('/').includes(getStackName(network, { group: 1 })) ? 'config' : 'construct',
  isOnAws: true,
  formatCommand: (words) => `ledgerhold ${words} --stack ${quoteShellArg(stack)}`,
});

/** The construct's props that have another name than their key. All other keys are under the prop `settings`. */
export const PROP_NAMES: Readonly<Record<string, string>> = {
  'aws.drills': 'testRestoreEvery',
  'aws.drills.fargate': 'testRestoreInFargate',
  'aws.retained': 'retained',
  dumpJobs: 'dumpJobs',
  enabled: 'enabled',
  'encryption.recipients': 'recipients',
  every: 'every',
  'restore.genesis': 'genesis',
  'restore.image': 'clientImage',
  'restore.keySecrets': 'keySecrets',
  'restore.storeState': 'storeState',
  retention: 'retention',
  secondVault: 'secondVault',
  'signing.earlier': 'earlierKeys',
};

/** The commands that work with `--vault` and `--public-key` in place of a config. */
export const readsAnyVault = (words: string): boolean =>
  /^(list|report|restore plan|restore test|show|status|verify)\b/.test(words);

export interface RenderedRemedy {
  readonly remedy: string;
  /** Absent if there are none. */
  readonly actions?: RemedyAction[];
}

/** Writes a remedy for one setup, and lists what its reader can run or set, in the order of the text. */
export function renderRemedy(remedy: Remedy, setup: Setup): RenderedRemedy {
  const parts = [remedy].flat().flatMap((part): (string | RemedyAction)[] => {
    if (typeof part === 'string') return splitCommands(setup.kind === 'construct' ? nameProps(part) : part, setup);
    return part.type === 'deploy' ? [describeDeployment(setup)] : [{ ...part, text: describeSetting(part, setup) }];
  });
  const all = parts.filter((part) => typeof part !== 'string');
  const actions =
    setup.kind === 'member' ? all.filter((each) => each.type === 'command' && readsAnyVault(each.args.join(' '))) : all;
  const text = parts
    .map((part) => (typeof part === 'string' ? part : part.type === 'command' ? `\`${part.text}\`` : part.text))
    .join('');
  return {
    remedy: actions.length < all.length ? `${text} ${NEEDS_CONFIG}` : text,
    ...(actions.length > 0 && { actions }),
  };
}

/** A key that the construct names differently, unless the sentence says that it means the config file's. */
const CONFIG_KEY =
  /(?<!config key )`((?:aws\.(?!account|region)|restore\.|encryption\.recipients|signing\.earlier|secondVault\.s3\.bucket)[\w.]*)(?=[`:])(?!` in a config file)/g;

function toPropName(key: string): string {
  if (key === 'secondVault.s3.bucket') return 'secondVault.bucket';
  if (key.startsWith('aws.retained.')) return key.slice('aws.'.length);
  return PROP_NAMES[key] ?? `settings.${key}`;
}

/** Errors and other plain remedies name the keys of a config file, which a CDK app does not have. */
const nameProps = (text: string): string => text.replace(CONFIG_KEY, (_, key: string) => `\`${toPropName(key)}`);

const NEEDS_CONFIG = 'That needs the config: a member asks the network’s operator.';

/**
 * A stored error is unsigned, so only plain and single-quoted words make a command: nothing else can run when it is pasted.
 * `serve` is a service, which a remedy only mentions. A command to run "with the config" must not get the reader's vault.
 */
const COMMAND = /`ledgerhold (?!serve`)((?:[\w ./:=@,+~-]|'[ -&(-_a-~]*')+)`(?! with the config)/;

/** A command that names its own config or vault, or needs none. */
const IS_COMPLETE = /^(?:member|demo|init(?! --page| --retained))\b|(?:^| )--(?:config|stack|vault)\b/;

function splitCommands(text: string, { formatCommand }: Setup): (string | RemedyAction)[] {
  return text.split(COMMAND).map((words, index) => {
    if (index % 2 === 0) return words;
    const args = (words.match(/(?:[^ ']|'[^']*')+/g) ?? []).map((word) => word.replaceAll("'", ''));
    return { type: 'command', args, text: IS_COMPLETE.test(words) ? `ledgerhold ${words}` : formatCommand(words) };
  });
}

function describeSetting({ key, value }: Setting, { kind }: Setup): string {
  const quote = (name: string) => `\`${name}${value === undefined ? '' : `: ${value}`}\``;
  if (kind === 'construct') return `the prop ${quote(toPropName(key))}`;
  return kind === 'chart' ? `${quote(key)} under \`config\` in the chart’s values` : quote(key);
}

function describeDeployment({ kind, isOnAws }: Setup): string {
  if (kind === 'chart') return ' A change takes effect with `helm upgrade`.';
  return isOnAws ? ' A change takes effect with `npx cdk deploy --all`.' : '';
}
