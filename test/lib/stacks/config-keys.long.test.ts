import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parse } from 'yaml';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { buildJsonSchema } from '#config/json-schema.ts';
import { getErrorMessage } from '#core/errors.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { buildBackupProps } from '#lib/stacks/backup-props.ts';
import { StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { DEPLOYABLE, UNSUPPORTED } from '../../support/deployment/every-key.ts';
import { listResources, type Properties } from '../../support/deployment/resources.ts';

const example: Properties = parse(
  readFileSync(join(import.meta.dirname, '../../../examples/on-aws/ledgerhold.yaml'), 'utf8'),
);

/** All that would be deployed, as text, and what `cdk` would print. */
function synthesize(config: object) {
  const app = new App({ context: { [UNBUNDLED]: true } });
  // Without the document, whose published copy has every key.
  createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(config)), {});
  const all = app.node.findAll();
  const lists = all.flatMap((each) => (each instanceof StepLambda ? [each.settings] : []));
  const printed = all.flatMap(({ node }) => node.metadata).filter(({ type }) => /^aws:cdk:(info|warning)$/.test(type));
  const deployed = JSON.stringify([listResources(app), lists]);
  return { deployed, printed: printed.map(({ type, data }) => `${type} ${data}`).join('\n') };
}

type Path = readonly (string | number)[];

function listLeaves(value: unknown, path: Path = []): { path: Path; key: string; value: unknown }[] {
  if (typeof value !== 'object' || value === null)
    return [
      {
        path,
        value,
        key: path
          .map((each) => (typeof each === 'number' ? '[]' : `.${each}`))
          .join('')
          .slice(1),
      },
    ];
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
  return entries.flatMap(([name, each]) => listLeaves(each, [...path, name]));
}

/** Another value of the same kind, or undefined for the key's default. */
function vary(value: unknown): unknown {
  if (typeof value === 'number') return value / 2 === Math.round(value / 2) ? value / 2 : value + 1;
  if (typeof value === 'boolean') return !value;
  const [, count, unit] = /^(\d+)( [\w/]+)$/.exec(String(value)) ?? [];
  return count === undefined ? undefined : `${Number(count) * 2}${unit}`;
}

function changesOrIsRefused(config: object, path: Path, value: unknown, before: string): boolean {
  const changed = JSON.parse(JSON.stringify(config));
  path.slice(0, -1).reduce((at, name) => at[name], changed)[path.at(-1) ?? ''] = vary(value);
  try {
    return synthesize(changed).deployed !== before;
  } catch (error) {
    if (error instanceof TypeError) throw error;
    return true;
  }
}

/** A reference to a secret counts as one key. */
function listSchemaKeys(schema: Properties, key = ''): string[] {
  const { properties = {}, items, additionalProperties, anyOf = [], oneOf = [], allOf = [] } = schema;
  if ('secretsManager' in properties) return [key.slice(1)];
  const inner = [
    ...[...anyOf, ...oneOf, ...allOf].flatMap((each) => listSchemaKeys(each, key)),
    ...Object.entries<Properties>(properties).flatMap(([name, each]) => listSchemaKeys(each, `${key}.${name}`)),
    ...(items ? listSchemaKeys(items, `${key}[]`) : []),
    ...(typeof additionalProperties === 'object' ? listSchemaKeys(additionalProperties, `${key}.*`) : []),
  ];
  return inner.length > 0 ? inner : [key.slice(1)];
}

const isWithin = (key: string, outer: string) =>
  key === outer || ['.', '['].some((next) => key.startsWith(outer + next));
const toSchemaKey = (key: string) => key.replace(/\.(components|tags)\.[^.]+/, '.$1.*');

const results = [...DEPLOYABLE, example].map((config) => {
  const result = synthesize(config);
  const unused = [...result.printed.matchAll(/does not use (.*); only/g)].flatMap(([, keys = '']) => keys.split(', '));
  return { ...result, config, unused };
});
const printed = results.map((each) => each.printed).join('\n');
const named = results.flatMap(({ unused }) => unused);

test('every key of the config schema is tested for its effect on an AWS deployment', () => {
  const written = results.flatMap(({ config }) => listLeaves(config)).map(({ key }) => toSchemaKey(key));
  const reported = [...named.map(toSchemaKey), ...Object.keys(UNSUPPORTED)];
  const missing = [...new Set(listSchemaKeys(buildJsonSchema()))].filter(
    (key) => !written.some((each) => isWithin(each, key)) && !reported.some((each) => isWithin(key, each)),
  );
  expect(missing).toEqual([]);
});

test('no config key is silently ignored by an AWS deployment', () => {
  // Each costs a synthesis, so it is tried until it has had an effect once.
  // Restore tests read these from the published document, which is left out here.
  const stored = ['participant.inApp', 'first.positions.url', 'first.positions.databaseName'];
  const effective = new Set(stored.map((key) => `nodes[].components.${key}`));
  // The recovery workflow reads it there too.
  effective.add('nodes[].deployment.eks.replicasIgnored');
  // It decides only whether a problem is a warning.
  effective.add('recoveryStarted');
  // The second account's quota decides only about warnings.
  for (const kind of ['instances', 'clusters']) effective.add(`secondVault.snapshotQuota.${kind}`);
  // It only tells whether two databases share a volume, which can change their order.
  effective.add('nodes[].components.participant.postgres.volume.context');
  const open = results.flatMap(({ config, deployed, unused }) =>
    listLeaves(config)
      .filter(({ key }) => !unused.some((each) => isWithin(key, each)))
      .filter(({ value }) => typeof value !== 'string' || !deployed.includes(value))
      .map((leaf) => ({ ...leaf, config, deployed })),
  );
  for (const { key, config, path, value, deployed } of open)
    if (!effective.has(key) && changesOrIsRefused(config, path, value, deployed)) effective.add(key);
  expect(open.map(({ key }) => key).filter((key) => !effective.has(key))).toEqual([]);
});

function explainProblems(config: object): string {
  try {
    return JSON.stringify(
      buildBackupProps(parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(config)))[0].remarks,
    );
  } catch (error) {
    return getErrorMessage(error);
  }
}

test.each(Object.entries(UNSUPPORTED))('`cdk synth` reports that a config with %s cannot work on AWS', (_, config) => {
  expect(explainProblems(config)).toMatch(
    /no Lambda can back up|(remove|without) `aws`|Remove .*`fargate`|as `aws\.(objectLock|serverSideEncryption)`|this bucket: remove this/,
  );
});

test('CDK synthesis reports config settings that have no effect on AWS', () => {
  expect(printed).toMatch(/warning the deployment does not use .*notify\.slack.*; only `ledgerhold serve` does/);
  expect(printed).toMatch(/info the deployment does not use .*nodes\[]\.deployment.*; only the command line does/);
  expect(named).not.toContain('encryption.recipients');
});

test('`cdk synth` does not warn that vault, signing or encryption is unused if the config omits them', () => {
  const { network, aws, nodes } = example;
  expect(synthesize({ network, aws: { ...aws, drills: undefined }, nodes: [nodes[1]] }).printed).not.toMatch(
    /does not use .*(vault|signing|encryption)/,
  );
});

test('`cdk synth` does not call a default unused', () => {
  const { network, aws, nodes } = example;
  const genesis = join(import.meta.dirname, '../../fixtures/besu/qbft/genesis.json');
  const chain = { ...nodes.at(-1), restore: { genesis } };
  expect(synthesize({ network, aws: { ...aws, drills: undefined }, nodes: [chain] }).printed).not.toContain('args');
});

test('the config of a rehearsal cannot be deployed', () => {
  expect(() => synthesize({ ...example, rehearsal: true })).toThrow('is for a rehearsal');
});
