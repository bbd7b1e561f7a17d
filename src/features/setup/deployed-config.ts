import { isMap, isScalar, type ParsedNode, parse, parseDocument, stringify, type YAMLMap } from 'yaml';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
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

/** Replaces the value of a top-level key. A missing key is inserted before `nodes`, or else at the end. Throws `NotWritable`. */
export function setYamlKey(configYaml: string, key: string, value: string): string {
  const { contents } = parseDocument(configYaml);
  if (!isMap(contents)) throw new NotWritable(key, value);
  const at = findPair(contents, 'nodes')?.key.range[0] ?? configYaml.length;
  const inserted = `${configYaml.slice(0, at)}${key}: ${value}\n${configYaml.slice(at)}`;
  const changed = replaceValue(configYaml, contents, key, value) ?? inserted;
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
  if (!isMap<ParsedNode, ParsedNode>(aws) || !aws.range) throw new NotWritable('aws.retained', value);
  const [start] = aws.range;
  const column = start - (configYaml.lastIndexOf('\n', start - 1) + 1);
  const added = aws.flow === true ? `{ retained: ${value},` : `retained: ${value}\n${' '.repeat(column)}`;
  const inserted = configYaml.slice(0, start) + added + configYaml.slice(aws.flow === true ? start + 1 : start);
  const changed = replaceValue(configYaml, aws, 'retained', value) ?? inserted;
  const after = parseDocument(changed);
  const isWritten = after.errors.length === 0 && JSON.stringify(after.toJS().aws.retained) === JSON.stringify(retained);
  if (!isWritten) throw new NotWritable('aws.retained', value);
  return changed;
}

type ParsedMap = YAMLMap<ParsedNode, ParsedNode | null>;

const findPair = ({ items }: ParsedMap, name: string) => items.find(({ key }) => isScalar(key) && key.value === name);

/** Undefined if the mapping has no value for the key. */
function replaceValue(configYaml: string, map: ParsedMap, key: string, value: string): string | undefined {
  const [start, end] = findPair(map, key)?.value?.range ?? [];
  if (start === undefined) return undefined;
  const lineEnd = configYaml.slice(start, end).endsWith('\n') ? '\n' : '';
  return configYaml.slice(0, start) + value + lineEnd + configYaml.slice(end);
}
