import type { CliContext } from '../../cli/command.ts';
import type { SetNode } from '../../config/nodes.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import { LedgerholdError } from '../../core/errors.ts';
import type { KeysByComponent } from '../../core/rotation/compare.ts';
import type { NodeKeys } from '../../core/rotation/node-keys.ts';
import type { PostgresSource } from '../../io/postgres/connection.ts';
import { KEY_QUERIES, readNodeKeys } from '../../protocols/canton/keys.ts';
import { snapshotSources } from '../backup/snapshot-sources.ts';
import { type ConfiguredPart, configuredParts, withSnapshot } from '../restore/plan/parts.ts';
import { reachInRds } from '../restore/plan/rds.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { prepareNode } from '../shared/nodes.ts';

/** A component in RDS whose keys cannot be read from here. */
export interface Unread {
  readonly component: string;
  readonly why: string;
  readonly remedy: string;
}

export interface KeysNow {
  readonly keys: KeysByComponent;
  /** Components in RDS, whose keys only a snapshot has. */
  readonly inRds: readonly string[];
  readonly unread: readonly Unread[];
}

/** Databases with these roles have no keys of Canton. */
const WITHOUT_KEYS = ['app', 'validator-app'];

/** Reads the names of a node's private keys from its databases. Rejects if one outside RDS cannot be read. */
export async function keysNow(shell: CliContext, loaded: LoadedConfig, node: SetNode): Promise<KeysNow> {
  const environment = omitSecretVariables(shell.env, loaded.config);
  const read = async (source: PostgresSource) =>
    readNodeKeys(await withSnapshot(source, environment, (ask) => ask(KEY_QUERIES)));
  const keys = new Map<string, NodeKeys>();
  for (const [component, source] of (await prepareNode(loaded, node)).databases) {
    const found = await read(source);
    if (found !== undefined) keys.set(component, found);
  }
  const parts = partsInRds(loaded, node);
  const unread: Unread[] = [];
  for (const part of parts) {
    const found = await keysInRds(loaded, part, read);
    if ('why' in found) unread.push(found);
    else keys.set(part.component, found);
  }
  return { keys, inRds: parts.map(({ component }) => component), unread };
}

function partsInRds(loaded: LoadedConfig, node: SetNode): ConfiguredPart[] {
  const inRds = snapshotSources(node).map(({ component }) => component);
  const own = configuredParts(loaded).filter((part) => part.node === node.name && inRds.includes(part.component));
  return own.filter(({ role }) => !WITHOUT_KEYS.includes(role));
}

async function keysInRds(
  loaded: LoadedConfig,
  part: ConfiguredPart,
  read: (source: PostgresSource) => Promise<NodeKeys | undefined>,
): Promise<NodeKeys | Unread> {
  const { component, config } = part;
  const remedy =
    config.components[component]?.positions === undefined
      ? `Write \`positions\` for ${component} into the config: the address with which this machine can read its database.`
      : `Correct the name of ${component} in the config, or start its database in RDS.`;
  try {
    const reached = await reachInRds(loaded, part, undefined);
    if (typeof reached === 'string') return { component, why: reached, remedy };
    const keys = await read(reached.source);
    if (keys !== undefined) return keys;
    return {
      component,
      why: `the database in \`positions\` of ${part.id} is not that of a Canton node`,
      remedy: 'Correct the database in its URL.',
    };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { component, why: `${part.id} cannot be read: ${error.message}`, remedy: error.remedy };
  }
}
