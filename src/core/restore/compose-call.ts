import { quoteShellArg } from '../text/shell-quote.ts';

export interface ComposeProject {
  readonly dir: string;
  readonly postgresService: string;
  readonly start: string;
  readonly stop: string;
  readonly files?: readonly string[] | undefined;
  readonly project?: string | undefined;
  /** The text of the scripts in `dir` that `start` and `stop` call. */
  readonly scripts?: { readonly start: string | undefined; readonly stop: string | undefined };
}

/** A call of Compose, in pieces of shell text. */
interface ComposeCall {
  /** Earlier commands that set its folder or its variables. */
  readonly setup: readonly string[];
  /** Such as `sudo `, or variables. */
  readonly wrapper: string;
  /** With the options that choose the project. */
  readonly program: string;
  readonly args: string;
}

const WORD = String.raw`(?:'[^']*'|"[^"]*"|[^\s'"])+`;
const WRAPPER = String.raw`(?:(?:sudo|env|-\w+|\w+=(?:${WORD})?)\s+)*`;
const PROGRAM = String.raw`(?:\S*/)?(?:docker|podman)(?:\s+(?:--context|-c)[ =]\S+)?[ -]compose(?:\s+${WORD})*?`;

/** Undefined unless the text has exactly one call with one of the verbs. */
function findCall(text: string, verbs: string): ComposeCall | undefined {
  const pattern = new RegExp(String.raw`^(?:exec\s+)?(${WRAPPER})(${PROGRAM})\s+(?:${verbs})(\s.*)?$`);
  const commands = text
    .replaceAll('\\\n', ' ')
    .replaceAll(/(^|\s)#.*/g, '$1')
    .split(/&&|\|\||[;\n]/)
    .map((each) => each.trim());
  const calls = commands.flatMap((command, at) => {
    const [, wrapper = '', program, args = ''] = pattern.exec(command) ?? [];
    const setup = commands.slice(0, at).filter((each) => /^(?:(?:cd|export|set|\.)\s|\w+=\S*$)/.test(each));
    return program === undefined ? [] : { setup, wrapper, program, args };
  });
  return calls.length === 1 ? calls[0] : undefined;
}

/** Undefined if the script computes its project. */
function findCallInScript(script = ''): ComposeCall | undefined {
  const call = findCall(script, 'up|start');
  if (call === undefined) return undefined;
  const setup = call.setup.filter((each) => /^export COMPOSE_|^cd (?!.*\bdirname\b)/.test(each));
  return /[$`]/.test([...setup, call.wrapper, call.program].join()) ? undefined : { ...call, setup };
}

/** Whether the config's `start` is itself a call of Compose. */
export const isStartedDirectly = ({ start }: ComposeProject): boolean => findCall(start, 'up|start') !== undefined;

export const isProjectKnown = (node: ComposeProject): boolean =>
  isStartedDirectly(node) || (node.files ?? node.project ?? findCallInScript(node.scripts?.start)) !== undefined;

/**
 * Shell text that calls Compose in the node's folder as its start does. With other files or another project name,
 * PostgreSQL would start on another volume.
 */
export function formatCompose(
  node: ComposeProject,
  args: string,
  variables: Readonly<Record<string, string>> = {},
): string {
  const direct = findCall(node.start, 'up|start');
  const {
    setup = [],
    wrapper = '',
    program = 'docker compose',
  } = direct ?? findCallInScript(node.scripts?.start) ?? {};
  const outer = direct === undefined ? (new RegExp(`^${WRAPPER}`).exec(node.start)?.[0] ?? '') : '';
  const before = `${setup.map((each) => `${each} && `).join('')}${outer}${wrapper}`;
  const set = Object.entries(variables).flatMap(([name, value]) =>
    before.includes(`${name}=`) ? [] : `${name}=${quoteShellArg(value)} `,
  );
  const words = [
    node.files === undefined
      ? program
      : program.replaceAll(new RegExp(String.raw`\s+(?:-f|--file)[ =]${WORD}`, 'g'), ''),
    ...(node.files ?? []).map((file) => `-f ${quoteShellArg(file)}`),
    ...(node.project === undefined ? [] : [`-p ${quoteShellArg(node.project)}`]),
    args,
  ];
  const call = `${before}${set.join('')}${words.join(' ')}`;
  return setup.length === 0 ? call : `(${call})`;
}

/** The services that `stop` names: empty for the whole project, undefined if that is not known. */
export function listStoppedServices({ stop, scripts }: ComposeProject): string[] | undefined {
  const args = (findCall(stop, 'down|stop') ?? findCall(scripts?.stop ?? '', 'down|stop'))?.args;
  if (args === undefined || /[$`]/.test(args)) return undefined;
  return args.replaceAll(/\s(?:-t|--timeout|--rmi)\s+\S+|\s-\S+|\s\d?[>|&].*/g, '').match(/[\w.-]+/g) ?? [];
}

/** Whether `stop` deletes the project's volumes, and with them the old databases. */
export const deletesVolumes = ({ stop, scripts }: ComposeProject): boolean =>
  /\s(?:-v|--volumes)(?:\s|$)/.test((findCall(stop, 'down') ?? findCall(scripts?.stop ?? '', 'down'))?.args ?? '');
