import { quoteShellArg } from '../text/shell-quote.ts';

/** How a cold object becomes readable. */
export interface Thaw {
  /** A shell command of the cloud's own tool, without its last argument, which is `name`. */
  readonly command: string;
  /** The object's full name in its bucket. */
  readonly name: string;
  /** Prints the names of such objects, one a line. It lacks its last argument, a prefix. Absent for an old version. */
  readonly listCommand?: string;
  /** The thaw has been requested, and has not finished. */
  readonly isUnderWay: boolean;
}

export interface ColdKey {
  readonly key: string;
  readonly thaw: Thaw;
}

/** Also valid for `grep -E`. */
const DOCUMENT_ENDING = /[.](json|sig|pem)$/;

/** Whether an object is a manifest, record, signature or public key, and not the data of a backup. */
export const isDocument = (key: string): boolean => DOCUMENT_ENDING.test(key);

/** More names would not fit on a screen. A chain may have a hundred thousand cold files. */
const MAX_NAMES = 40;

export function describeColdKeys(url: string, objects: readonly ColdKey[]): string {
  const names = objects.slice(0, MAX_NAMES).map(({ key }) => key);
  const more = objects.length > MAX_NAMES ? ` and ${objects.length - MAX_NAMES} more` : '';

  return `${names.join(', ')}${more} in ${url} ${objects.length === 1 ? 'is' : 'are'} in cold storage`;
}

/** The remedy for cold objects. */
export function explainThaw(objects: readonly ColdKey[]): string {
  const wait = 'Run this again when the thaw has finished, which can take hours.';
  const unrequested = objects.filter(({ thaw }) => !thaw.isUnderWay);
  if (unrequested.length === 0) return `A thaw is under way. ${wait}`;

  const groups = Map.groupBy(unrequested, ({ thaw }) => thaw.command);
  const commands = [...groups].map(([command, group]) => formatThawCommand(command, group));
  const advice = `Thaw ${objects.length === 1 ? 'it' : 'them'} with \`${commands.join('; ')}\`.`;

  return [advice, ...adviseOnDocuments(unrequested), wait].join(' ');
}

function formatThawCommand(command: string, objects: readonly ColdKey[]): string {
  const names = objects.map(({ thaw }) => thaw.name);
  const listCommand = objects[0]?.thaw.listCommand;
  if (names.length > MAX_NAMES && listCommand !== undefined)
    return `${listCommand} ${quoteShellArg(findCommonPrefix(names))} | ${repeatForEachLine(command)}`;

  const words = names.map(quoteShellArg).join(' ');
  return names.length === 1 ? `${command} ${words}` : `for name in ${words}; do ${command} "$name"; done`;
}

/** One document leads to the next, and thawing them in turn would take days. */
function adviseOnDocuments(objects: readonly ColdKey[]): string[] {
  const document = objects.find(({ key }) => isDocument(key));
  if (document?.thaw.listCommand === undefined) return [];

  const { command, listCommand, name } = document.thaw;
  const vaultFolder = quoteShellArg(name.slice(0, -document.key.length));
  const pipeline = `${listCommand} ${vaultFolder} | grep -E '${DOCUMENT_ENDING.source}' | ${repeatForEachLine(command)}`;
  return [`To thaw all of the vault’s small documents at the same time, run \`${pipeline}\`.`];
}

const repeatForEachLine = (command: string): string => `while read -r name; do ${command} "$name"; done`;

function findCommonPrefix(names: readonly string[]): string {
  let [prefix = ''] = names;
  for (const name of names) while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  return prefix;
}
