import { Stack, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { getRegionPartition } from '#core/aws/partitions.ts';
import { findMembers, type GrantedDatabase, listDatabasePatterns } from './restore-grants.ts';

/*
 * Three patterns for each database fill a role's ten managed policies at about 100 databases. A larger network still
 * names each live database and each secret, but its replaced databases share one pattern.
 */

/** A shortened name keeps at least this much of its source's name. */
const KEPT_CHARACTERS = 20;

/** The ends of the ARNs of all replaced databases. They start like the names of all the network's databases. */
export function listSharedOldPatterns(databases: readonly GrantedDatabase[]): string[] {
  const names = databases.flatMap((each) => [each.id, ...(findMembers(each) ?? [])]);
  const prefix = findCommonPrefix(names).slice(0, KEPT_CHARACTERS).replace(/-$/, '');
  return ['db', 'cluster'].map((kind) => `${kind}:${prefix}*-old-??????`);
}

export function findCommonPrefix(names: readonly string[]): string {
  if (names.some((name) => Token.isUnresolved(name))) return '';

  let [prefix = ''] = names;
  for (const name of names) while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  return prefix;
}

/** The ends of the ARNs of a live database. The network's patterns cover what is restored with `--stack`. */
export function listLivePatterns(database: GrantedDatabase): string[] {
  const { kind, id } = database;
  if (kind === 'instance') return [`db:${id}`];
  return [`cluster:${id}`, ...(findMembers(database) ?? ['*']).map((name) => `db:${name}`)];
}

/** Like `listLivePatterns`, with the names that a restore from a config file gives. */
export const listConfigFilePatterns = (database: GrantedDatabase): string[] =>
  listDatabasePatterns(database).filter((pattern) => !/-(old|new)-\?{6}/.test(pattern));

const MAX_IDENTIFIER_CHARACTERS = 63;
const LONGEST_REGION = 'ap-southeast-1';

/** The characters that an ARN takes in a policy, at most. Undefined if it has a token whose length has no such bound. */
export function findArnCharacters(scope: Construct, arn: string): number | undefined {
  const { partition, region, account } = Stack.of(scope);
  const knownRegion = Token.isUnresolved(region) ? LONGEST_REGION : region;
  const filled = arn
    .replace(`arn:${partition}:`, `arn:${getRegionPartition(knownRegion)}:`)
    .replace(`:${region}:${account}:`, `:${knownRegion}:000000000000:`)
    .replace(/(?<=:(?:db|cluster):).*/, (id) => (Token.isUnresolved(id) ? 'x'.repeat(MAX_IDENTIFIER_CHARACTERS) : id));
  return Token.isUnresolved(filled) ? undefined : `"${filled}",`.length;
}

/** So many fit into a role's inline policy, beside its other permissions. */
const MAX_PREFIXES = 8;

/** A few patterns that match all the names, with prefixes as long as possible. */
export function shortenToPrefixes(names: readonly string[]): string[] {
  for (let length = Math.max(...names.map((name) => name.length)); length > 0; length--) {
    const patterns = new Set(names.map((name) => (name.length > length ? `${name.slice(0, length)}*` : name)));
    if (patterns.size <= MAX_PREFIXES) return [...patterns];
  }
  return ['*'];
}
