import { CfnDynamicReference, Stack, Token, Tokenization } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { ConfigInvalid } from '#config/parse.ts';
import type { Config } from '#config/schema.ts';
import type { Settings } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { toPropPath } from './prop-paths.ts';
import { isPlainObject } from './prop-values.ts';

/** A config in which a valid text stands in for each token, so that the schema can check the rest. */
export interface TokenConfig {
  readonly config: Config;
  /** Puts the tokens back into what was computed from `config`. */
  readonly restoreTokens: <T>(value: T) => T;
}

/** Checks a document with the schema of `ledgerhold.yaml`. Paths in it start at `file`. Throws `PropsInvalid`. */
export function parseDocumentWithTokens(scope: Construct, file: string, document: Settings): TokenConfig {
  mapStrings(document['secondVault'], '', (text, key) => {
    if (!Token.isUnresolved(text)) return text;
    throw new PropsInvalid(
      `\`${key}\` of the second vault cannot be a token`,
      'Give a fixed text: two stacks need it.',
    );
  });
  const standIns = new Map<string, readonly [standIn: string, token: string]>();
  const withStandIns = mapStrings(document, '', (text, key) => {
    if (!Token.isUnresolved(text)) return text;
    if (hasSecretValue(Stack.of(scope), text))
      throw new PropsInvalid(`\`${key}\` has the value of a secret, which would be published`, 'Give the `ISecret`.');
    // One token may be an address in one place and a name in another.
    const found = standIns.getOrInsertComputed(`${key} ${text}`, () => [createStandIn(key, text, standIns.size), text]);
    return found[0];
  });
  const pairs = [...standIns.values()];
  // Most texts have no stand-in, and a large network has a thousand to try.
  const restore = (text: string) =>
    STAND_IN_MARK.test(text) ? pairs.reduce((all, [each, token]) => all.replaceAll(each, token), text) : text;
  try {
    const config = parseConfigForCdkDeploy(file, JSON.stringify(withStandIns));
    const restoreTokens = <T>(value: T) => mapStrings(value, '', restore) as T;
    // The second vault's stack reads these from the config itself.
    return { config: { ...config, ...restoreTokens({ notify: config.notify, aws: config.aws }) }, restoreTokens };
  } catch (error) {
    if (!(error instanceof ConfigInvalid)) throw error;
    const lines = error.problems.map(({ path, message, nearest }) => {
      const value = path.split(/[.[\]]+/).reduce<unknown>((at, key) => (key ? Object(at)[key] : at), document);
      if (Token.isUnresolved(value))
        return `  ${toPropPath(path)}: must be known at synthesis, so it cannot be a token`;
      return `  ${toPropPath(path)}: ${message}${nearest === undefined ? '' : ` (did you mean ${nearest}?)`}`;
    });
    const remedy =
      'Correct the props. A path that is not a prop is a key under `settings`, of the construct or the node.';
    throw new PropsInvalid(['the props of Ledgerhold are invalid:', ...new Set(lines)].join('\n'), remedy);
  }
}

/** Resolves no other kind of token, because a lazy one would keep its early value. */
const hasSecretValue = (stack: Stack, text: string): boolean =>
  Tokenization.reverseString(text).tokens.some(
    (each) => each instanceof CfnDynamicReference && !JSON.stringify(stack.resolve(each)).includes('resolve:ssm:'),
  );

/** Every stand-in contains this. */
const STAND_IN_MARK = /token-\d|-ffff/;

/** As long as a real value is likely to be, because the sources of a stack's nodes must fit into 4 KB. */
function createStandIn(key: string, token: string, index: number): string {
  const name = `token-${index}-`;
  const prefix = { id: 'vpc', subnets: 'subnet', securityGroups: 'sg' }[key];
  if (prefix !== undefined) return `${prefix}-${String(index).padStart(17, 'f')}`;
  if (['rds', 'rdsCluster', 'cluster', 'services', 'apps'].includes(key)) return name.padEnd(63, 'x');
  if (['secretsManager', 'masterSecret', 'keySecrets'].includes(key))
    return `arn:aws:secretsmanager:${name}`.padEnd(140, 'x');
  if (key === 'emails') return `${name}x@example.com`;
  if (!/url$|^(rpc|scan|pager)$/i.test(key)) return `${name}x.example.com`;
  return `${token.startsWith('http:') ? 'http' : 'https'}://${name}x.example.com/`.padEnd(120, 'x');
}

/** `key` is that of the nearest object, also for the items of a list. */
function mapStrings(value: unknown, key: string, map: (text: string, key: string) => string): unknown {
  if (typeof value === 'string') return map(value, key);
  if (Array.isArray(value))
    return Token.isUnresolved(value) ? 'a list token' : value.map((each) => mapStrings(each, key, map));
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, mapStrings(each, name, map)]));
}
