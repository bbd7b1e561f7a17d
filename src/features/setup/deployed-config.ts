import { isMap, parse, parseDocument, stringify, type YAMLMap } from 'yaml';
import * as z from 'zod';
import { defineError } from '../../core/errors.ts';

/** The file has no outputs of this network's first stack. */
export const OutputsMissing = defineError('OutputsMissing', 'usage');

/** The config has a shape in which this cannot replace a value. */
export const NotWritable = defineError('NotWritable', 'usage', (key: string, value: string) => [
  `${key} cannot be replaced in this file`,
  `Write it yourself: ${key}: ${value}`,
]);

/** The parts of a config that a deployed stack knows, each as YAML in one line. */
export interface DeployedParts {
  readonly vault: string;
  readonly signing: string;
  readonly encryption: string;
}

/** As `cdk deploy --outputs-file` writes them: by stack, and by name. */
const Outputs = z.record(z.string(), z.record(z.string(), z.string()));
const Vault = z.object({ s3: z.object({ prefix: z.string() }) });

/** Finds the parts of a network in the outputs of all stacks. Throws `OutputsMissing`. */
export function deployedParts(outputs: unknown, network: string | undefined): DeployedParts {
  const stacks = Outputs.safeParse(outputs).data ?? {};
  for (const stack of Object.values(stacks)) {
    for (const [name, vault] of Object.entries(stack)) {
      const [, before] = /^(.*)VaultForConfig/.exec(name) ?? [];
      if (before === undefined || prefixOf(vault) !== network) continue;
      const named = (part: string) =>
        Object.entries(stack).find(([key]) => key.startsWith(`${before}${part}ForConfig`))?.[1];
      const signing = named('Signing');
      const encryption = named('Encryption');
      if (signing !== undefined && encryption !== undefined) return { vault, signing, encryption };
    }
  }
  throw new OutputsMissing(
    `the outputs have no vault of ${network === undefined ? 'this config, which has no `network`' : network}`,
    'Deploy the first stack of this network with `npx cdk deploy --outputs-file FILE`, and name that file.',
  );
}

const prefixOf = (vault: string): string | undefined => Vault.safeParse(parse(vault)).data?.s3.prefix;

/** The name in a config that may lack other parts. Undefined if it has none. */
export function networkIn(text: string): string | undefined {
  const name: unknown = parseDocument(text).get('network');
  return typeof name === 'string' ? name : undefined;
}

/**
 * Writes these parts into a config, and leaves all other characters as they are. An `encryption` that is there stays: it
 * is for nodes that this machine backs up. So do earlier signing keys. Throws `NotWritable`.
 */
export function withParts(text: string, { vault, signing, encryption }: DeployedParts): string {
  const has = parseDocument(text).has('encryption');
  const earlier = parseDocument(text).getIn(['signing', 'earlier']);
  const signed = earlier === undefined ? signing : signing.replace(/ }$/, `, earlier: ${JSON.stringify(earlier)} }`);
  const parts = { vault, signing: signed, ...(!has && { encryption }) };
  return Object.entries(parts).reduce((before, [key, value]) => withPart(before, key, value), text);
}

function withPart(text: string, key: string, value: string): string {
  const { contents } = parseDocument(text);
  if (!isMap(contents)) throw new NotWritable(key, value);
  const changed = splice(text, contents as YAMLMap<Ranged, Ranged>, key, value);
  const after = parseDocument(changed);
  const isThere = after.errors.length === 0 && JSON.stringify(after.toJS()[key]) === JSON.stringify(parse(value));
  if (!isThere) throw new NotWritable(key, value);
  return changed;
}

/**
 * Writes `retained` as the first part of `aws`, or replaces the one that is there. All other characters stay. Throws
 * `NotWritable`.
 */
export function withRetained(text: string, retained: object): string {
  const value = stringify(retained, { collectionStyle: 'flow', lineWidth: 0 }).trim();
  const aws = parseDocument(text).get('aws');
  const [start, end] = isMap(aws) ? placeIn(aws as YAMLMap<Ranged, Ranged>) : [];
  if (!isMap(aws) || start === undefined) throw new NotWritable('aws.retained', value);
  const column = start - (text.lastIndexOf('\n', start - 1) + 1);
  const added = aws.flow === true ? `{ retained: ${value},` : `retained: ${value}\n${' '.repeat(column)}`;
  const changed =
    end === undefined
      ? text.slice(0, start) + added + text.slice(aws.flow === true ? start + 1 : start)
      : text.slice(0, start) + value + (text.slice(start, end).endsWith('\n') ? '\n' : '') + text.slice(end);
  const after = parseDocument(changed);
  const isThere = after.errors.length === 0 && JSON.stringify(after.toJS().aws.retained) === JSON.stringify(retained);
  if (!isThere) throw new NotWritable('aws.retained', value);
  return changed;
}

/** Where `retained` is: its start and end; else where it can be added. */
function placeIn({ items, range }: YAMLMap<Ranged, Ranged>): readonly (number | undefined)[] {
  const there = items.find(({ key }) => key.value === 'retained')?.value?.range;
  return there === undefined || there === null ? [range?.[0]] : [there[0], there[1]];
}

interface Ranged {
  readonly value?: unknown;
  /** Where it starts, and where its value ends. */
  readonly range?: readonly [number, number, number] | null;
}

/** Replaces the value, or adds the key before the nodes. */
function splice(text: string, { items }: YAMLMap<Ranged, Ranged>, key: string, value: string): string {
  const [start, end] = items.find(({ key: { value: name } }) => name === key)?.value?.range ?? [];
  if (start !== undefined && end !== undefined) {
    const lineEnd = text.slice(start, end).endsWith('\n') ? '\n' : '';
    return text.slice(0, start) + value + lineEnd + text.slice(end);
  }
  const at = items.find(({ key: { value: name } }) => name === 'nodes')?.key.range?.[0] ?? text.length;
  return `${text.slice(0, at)}${key}: ${value}\n${text.slice(at)}`;
}
