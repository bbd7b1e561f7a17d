import { isMap, parse, parseDocument, stringify, type YAMLMap } from 'yaml';
import * as z from 'zod';
import { defineError } from '../../core/errors.ts';
import type { Json } from '../shared/json.ts';
import type { StackOutputsJson } from './json.ts';

/** The file has no outputs of this network's first stack. */
export const OutputsMissing = defineError('OutputsMissing', 'usage');

/** The config's YAML layout does not allow replacing a value in place. */
export const NotWritable = defineError('NotWritable', 'usage', (key: string, value: string) => [
  `${key} cannot be replaced in this file`,
  `Write it yourself: ${key}: ${value}`,
]);

/** The config values that come from a deployed stack's outputs, each as one line of YAML. */
export type DeployedConfigValues = Omit<Json<typeof StackOutputsJson>, 'file'>;

/** The file that `cdk deploy --outputs-file` writes: values by stack name, then by output name. */
const Outputs = z.record(z.string(), z.record(z.string(), z.string()));
const Vault = z.object({ s3: z.object({ prefix: z.string() }) });

/** Finds a network's vault, signing and encryption settings in the CDK stack outputs. Throws `OutputsMissing`. */
export function extractConfigValuesFromOutputs(outputs: unknown, network: string | undefined): DeployedConfigValues {
  const stacks = Outputs.safeParse(outputs).data ?? {};
  for (const stack of Object.values(stacks)) {
    for (const [name, vault] of Object.entries(stack)) {
      const [, before] = /^(.*)VaultForConfig/.exec(name) ?? [];
      if (before === undefined || parseVaultPrefix(vault) !== network) continue;
      const findConfigOutputValue = (outputNamePart: string) =>
        Object.entries(stack).find(([key]) => key.startsWith(`${before}${outputNamePart}ForConfig`))?.[1];
      const signing = findConfigOutputValue('Signing');
      const encryption = findConfigOutputValue('Encryption');
      if (signing !== undefined && encryption !== undefined) return { vault, signing, encryption };
    }
  }
  throw new OutputsMissing(
    `the outputs have no vault of ${network === undefined ? 'this config, which has no `network`' : network}`,
    'Deploy the first stack of this network with `npx cdk deploy --outputs-file FILE`, and name that file.',
  );
}

const parseVaultPrefix = (vaultConfigYaml: string): string | undefined =>
  Vault.safeParse(parse(vaultConfigYaml)).data?.s3.prefix;

/** Reads `network` from a config that may still be incomplete. Undefined if it has none. */
export function findNetworkName(configYaml: string): string | undefined {
  const name: unknown = parseDocument(configYaml).get('network');
  return typeof name === 'string' ? name : undefined;
}

/**
 * Writes these parts into a config, and leaves all other characters as they are. Keeps earlier signing keys, and an
 * existing `encryption`, which is for nodes that this machine backs up. Throws `NotWritable`.
 */
export function setDeployedValuesInYaml(
  configYaml: string,
  { vault, signing, encryption }: DeployedConfigValues,
): string {
  const hasEncryption = parseDocument(configYaml).has('encryption');
  // Keys that are trusted only until `asOf` must not be trusted in the new vault.
  const isStolen = parseDocument(configYaml).hasIn(['vault', 's3', 'asOf']);
  const earlier = isStolen ? undefined : parseDocument(configYaml).getIn(['signing', 'earlier']);
  const signed = earlier === undefined ? signing : signing.replace(/ }$/, `, earlier: ${JSON.stringify(earlier)} }`);
  const parts = { vault, signing: signed, ...(!hasEncryption && { encryption }) };
  return Object.entries(parts).reduce((before, [key, value]) => setYamlKey(before, key, value), configYaml);
}

function setYamlKey(configYaml: string, key: string, value: string): string {
  const { contents } = parseDocument(configYaml);
  if (!isMap(contents)) throw new NotWritable(key, value);
  const changed = replaceOrInsertYamlValue(
    configYaml,
    contents as YAMLMap<YamlNodeWithRange, YamlNodeWithRange>,
    key,
    value,
  );
  const after = parseDocument(changed);
  const isWritten = after.errors.length === 0 && JSON.stringify(after.toJS()[key]) === JSON.stringify(parse(value));
  if (!isWritten) throw new NotWritable(key, value);
  return changed;
}

/**
 * Writes `retained` as the first part of `aws`, or replaces the one that is there. All other characters stay. Throws
 * `NotWritable`.
 */
export function setAwsRetainedInYaml(configYaml: string, retained: object): string {
  const value = stringify(retained, { collectionStyle: 'flow', lineWidth: 0 }).trim();
  const aws = parseDocument(configYaml).get('aws');
  const [start, end] = isMap(aws) ? locateRetained(aws as YAMLMap<YamlNodeWithRange, YamlNodeWithRange>) : [];
  if (!isMap(aws) || start === undefined) throw new NotWritable('aws.retained', value);
  const column = start - (configYaml.lastIndexOf('\n', start - 1) + 1);
  const added = aws.flow === true ? `{ retained: ${value},` : `retained: ${value}\n${' '.repeat(column)}`;
  const changed =
    end === undefined
      ? configYaml.slice(0, start) + added + configYaml.slice(aws.flow === true ? start + 1 : start)
      : configYaml.slice(0, start) +
        value +
        (configYaml.slice(start, end).endsWith('\n') ? '\n' : '') +
        configYaml.slice(end);
  const after = parseDocument(changed);
  const isWritten = after.errors.length === 0 && JSON.stringify(after.toJS().aws.retained) === JSON.stringify(retained);
  if (!isWritten) throw new NotWritable('aws.retained', value);
  return changed;
}

/** The start and end offsets of the value of `retained`, or only the offset at which it can be added. */
function locateRetained({
  items,
  range,
}: YAMLMap<YamlNodeWithRange, YamlNodeWithRange>): readonly (number | undefined)[] {
  const existing = items.find(({ key }) => key.value === 'retained')?.value?.range;
  return existing === undefined || existing === null ? [range?.[0]] : [existing[0], existing[1]];
}

interface YamlNodeWithRange {
  readonly value?: unknown;
  /** The offsets of the start of the YAML node, the end of its value, and its end. */
  readonly range?: readonly [number, number, number] | null;
}

/** Replaces the value of a top-level key. A missing key is inserted before `nodes`, or else at the end. */
function replaceOrInsertYamlValue(
  configYaml: string,
  { items }: YAMLMap<YamlNodeWithRange, YamlNodeWithRange>,
  key: string,
  value: string,
): string {
  const [start, end] = items.find(({ key: { value: name } }) => name === key)?.value?.range ?? [];
  if (start !== undefined && end !== undefined) {
    const lineEnd = configYaml.slice(start, end).endsWith('\n') ? '\n' : '';
    return configYaml.slice(0, start) + value + lineEnd + configYaml.slice(end);
  }
  const at = items.find(({ key: { value: name } }) => name === 'nodes')?.key.range?.[0] ?? configYaml.length;
  return `${configYaml.slice(0, at)}${key}: ${value}\n${configYaml.slice(at)}`;
}
