import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parse } from 'yaml';
import { createAllStacks } from '../../lib/stacks/all-stacks.ts';
import { StepLambda, UNBUNDLED } from '../../lib/step-lambda.ts';
import { parseConfigForCdkDeploy } from '../../src/config/for-deployment.ts';
import { generateAgeIdentity } from '../../src/io/age.ts';
import { listResources, type Properties } from '../support/deployment/resources.ts';

const example: Properties = parse(
  readFileSync(join(import.meta.dirname, '../../examples/on-aws/ledgerhold.yaml'), 'utf8'),
);
const [validator, ...otherNodes] = example['nodes'];

/** The example, with the keys that it leaves out. */
const FULL = {
  ...example,
  aws: {
    ...example['aws'],
    apiLogs: true,
    tags: { team: 'custody-team' },
    objectLock: { mode: 'compliance', records: '400 days', artifacts: '20 days' },
  },
  encryption: { recipients: [(await generateAgeIdentity()).recipient] },
  notify: {
    emails: ['ops@example.com'],
    pager: 'https://pager.example.com/a',
    slack: { url: 'https://chat.example.com/a' },
  },
  restore: { people: 2 },
  nodes: [
    { ...validator, maxSpread: '2 hours', maxSetAge: '20 days', deployment: { compose: { dir: './compose' } } },
    ...otherNodes,
  ],
};

/** All that would be deployed, as text, and what `cdk` would print. */
function synthesize(config: object) {
  const app = new App({ context: { [UNBUNDLED]: true } });
  // Without the document, whose published copy has every key.
  createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(config)), {});
  const all = app.node.findAll();
  const lists = all.flatMap((each) => (each instanceof StepLambda ? [each.list] : []));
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
  const [, count, unit] = /^(\d+)( \w+)$/.exec(String(value)) ?? [];
  return count === undefined ? undefined : `${Number(count) * 2}${unit}`;
}

function changesOrIsRefused(path: Path, value: unknown, before: string): boolean {
  const changed = JSON.parse(JSON.stringify(FULL));
  path.slice(0, -1).reduce((at, name) => at[name], changed)[path.at(-1) ?? ''] = vary(value);
  try {
    return synthesize(changed).deployed !== before;
  } catch (error) {
    if (error instanceof TypeError) throw error;
    return true;
  }
}

const { deployed, printed } = synthesize(FULL);
const named = [...printed.matchAll(/does not use (.*); only/g)].flatMap(([, keys = '']) => keys.split(', '));

test('no config key is silently ignored by an AWS deployment', () => {
  const isNamed = (key: string) => named.some((each) => key === each || key.startsWith(`${each}.`));
  const isDeployedAsWritten = (value: unknown) => typeof value === 'string' && deployed.includes(value);
  const open = listLeaves(FULL).filter(({ key, value }) => !isNamed(key) && !isDeployedAsWritten(value));
  const ignored = [...Map.groupBy(open, ({ key }) => key)].filter(
    ([, leaves]) => !leaves.some(({ path, value }) => changesOrIsRefused(path, value, deployed)),
  );
  expect(ignored.map(([key]) => key)).toEqual([]);
});

test('synthesis warns of notification settings that AWS ignores, and notes CLI-only settings', () => {
  expect(printed).toMatch(/warning the deployment does not use notify\.slack; only `ledgerhold serve` does/);
  expect(printed).toMatch(/info the deployment does not use .*nodes\[]\.deployment.*; only the command line does/);
  expect(named).not.toContain('encryption.recipients');
});

test('synthesis does not report config defaults as unused settings', () => {
  const { network, aws, nodes } = example;
  expect(synthesize({ network, aws, nodes: [nodes[1]] }).printed).not.toMatch(
    /does not use .*(vault|signing|encryption)/,
  );
});
