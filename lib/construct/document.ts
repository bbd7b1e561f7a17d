import { Duration, Token } from 'aws-cdk-lib';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import type { Construct } from 'constructs';
import type { SetNode } from '#config/nodes.ts';
import type { Database, LedgerholdProps, Settings } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { Components, hasDumps } from './components.ts';
import { type AnyPropTable, CHAIN_PROPS, NETWORK_PROPS, NODE_PROPS } from './prop-table.ts';
import { type AnyNodeProps, isChain, isPlainObject, isSecret, merge } from './prop-values.ts';

/** The props as `ledgerhold.yaml` would have them, and the resources that they name. */
export interface ConfigDocument {
  /** Its strings may be tokens. */
  readonly document: Settings;
  readonly secrets: ReadonlySet<ISecret>;
  /** The secrets with which a restore reads positions and sets passwords. */
  readonly logins: ReadonlySet<ISecret>;
  readonly databases: ReadonlySet<Database>;
}

/** `placeNode` gives a node's network and stack group, and `vpcs` those of the other functions and of tests. Throws `PropsInvalid`. */
export function toConfigDocument(
  scope: Construct,
  written: LedgerholdProps,
  placeNode: (node: AnyNodeProps) => Pick<SetNode, 'vpc' | 'probe' | 'stackGroup'> & { readonly archive?: Settings },
  vpcs: { readonly functions?: Settings | undefined; readonly tests?: Settings | undefined } = {},
): ConfigDocument {
  const props = sortFields(written) as LedgerholdProps;
  const components = new Components(scope, props.nodes);
  const nodes = props.nodes.map((node) => {
    const placed = placeNode(node);
    const keys = merge(toNodeKeys(node, components, placed.probe), placed);
    return merge(keys, node.settings);
  });

  const derived = {
    secondVault: props.secondVault && { s3: { prefix: props.network } },
    aws: { drills: vpcs.tests && { vpc: vpcs.tests }, vpc: vpcs.functions },
    nodes,
  };
  const keys = merge(toConfigKeys(props, NETWORK_PROPS), derived);

  const secrets = new Set(props.nodes.filter(isChain).flatMap(({ keySecrets = [] }) => keySecrets));
  const document = toPlainValue(merge(keys, props.settings), '', secrets) as Settings;
  return { document, secrets, logins: components.logins, databases: components.databases };
}

function toNodeKeys(node: AnyNodeProps, components: Components, probe: SetNode['probe']): Settings {
  const enabled = node.enabled ?? true;
  if (isChain(node)) return { ...toConfigKeys(node, CHAIN_PROPS), enabled };

  return {
    ...toConfigKeys(node, NODE_PROPS),
    enabled,
    components: node.components && components.toConfig(node, probe),
    fargate: hasDumps(node) && node.machine === undefined ? {} : undefined,
  };
}

/** Puts the value of each prop at the key that its row names. */
function toConfigKeys(props: object, table: AnyPropTable): Settings {
  let keys: Settings = {};

  for (const [name, row] of Object.entries(table)) {
    const given: unknown = Object(props)[name];
    if (row.key === null || given === undefined) continue;

    const own = row.fields === undefined ? given : toConfigKeys(Object(given), row.fields);
    const value = row.convert === undefined ? own : row.convert(own, props);
    if (value !== undefined) keys = merge(keys, nestAt(row.key, value));
  }

  return keys;
}

/** `nestAt('a.b', 1)` is `{ a: { b: 1 } }`. */
const nestAt = (key: string, value: unknown): Settings =>
  key.split('.').reduceRight((inner, part) => ({ [part]: inner }), value) as Settings;

/** Python passes the fields of props in its own order, which must not change the template. Maps keep theirs. */
function sortFields(value: unknown, name = ''): unknown {
  if (Array.isArray(value)) return Token.isUnresolved(value) ? value : value.map((each) => sortFields(each));
  if (!isPlainObject(value) || name === 'settings') return value;
  const keys = ['components', 'validators'].includes(name) ? Object.keys(value) : Object.keys(value).toSorted();
  return Object.fromEntries(keys.map((key) => [key, sortFields(value[key], key)]));
}

/** Replaces durations and secrets by their config values, and drops what is undefined. */
function toPlainValue(value: unknown, path: string, secrets: Set<ISecret>): unknown {
  if (Array.isArray(value)) return value.map((each, index) => toPlainValue(each, `${path}[${index}]`, secrets));
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Duration) return formatDuration(value, path);
  if (isSecret(value)) {
    if (value.secretFullArn === undefined) {
      const remedy = 'Import it with `Secret.fromSecretCompleteArn`, so that only this secret can be read.';
      throw new PropsInvalid(`${path}: the full ARN of the secret is not known`, remedy);
    }
    secrets.add(value);
    return { secretsManager: value.secretFullArn };
  }
  if (!isPlainObject(value))
    throw new PropsInvalid(`${path} cannot be a ${value.constructor.name}`, 'Give what its type in the props says.');
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return Object.fromEntries(
    entries.map(([key, each]) => [key, toPlainValue(each, path === '' ? key : `${path}.${key}`, secrets)]),
  );
}

function formatDuration(duration: Duration, path: string): string {
  if (duration.isUnresolved())
    throw new PropsInvalid(`${path} is a token`, 'Give a fixed duration: schedules and alarms are computed from it.');
  const seconds = duration.toSeconds({ integral: false });
  return seconds % 86_400 === 0 ? `${seconds / 86_400} days` : `${seconds} seconds`;
}
