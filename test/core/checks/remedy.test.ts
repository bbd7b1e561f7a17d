import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import {
  advise,
  createStackSetup,
  DEPLOY,
  PLAIN_SETUP,
  PROP_NAMES,
  renderRemedy,
  type Setup,
  setting,
} from '#core/checks/remedy.ts';

const node = 'bank';
const REMEDY = advise`Set ${setting('restore.storeState', 'true')}.${DEPLOY} Then run \`ledgerhold backup --node ${node}\`.`;
const MEMBER: Setup = { kind: 'member', isOnAws: false, formatCommand: (words) => `ledgerhold ${words} --vault copy` };

describe('a remedy', () => {
  test('lists its settings and commands in order', () => {
    expect(renderRemedy(REMEDY, PLAIN_SETUP).actions).toEqual([
      { type: 'setting', key: 'restore.storeState', value: 'true', text: '`restore.storeState: true`' },
      { type: 'command', args: ['backup', '--node', 'bank'], text: 'ledgerhold backup --node bank' },
    ]);
  });

  test.each<[string, Setup, string]>([
    ['a config file', PLAIN_SETUP, 'Set `restore.storeState: true`. Then run `ledgerhold backup --node bank`.'],
    [
      'the construct',
      createStackSetup('Payments', 'lab'),
      'Set the prop `storeState: true`. A change takes effect with `npx cdk deploy --all`. Then run `ledgerhold backup --node bank --stack Payments`.',
    ],
    [
      'a stack from a config file',
      createStackSetup('Ledgerhold-lab', 'lab'),
      'Set `restore.storeState: true`. A change takes effect with `npx cdk deploy --all`. Then run `ledgerhold backup --node bank --stack Ledgerhold-lab`.',
    ],
    [
      'the chart',
      { ...PLAIN_SETUP, kind: 'chart' },
      'Set `restore.storeState: true` under `config` in the chart’s values. A change takes effect with `helm upgrade`. Then run `ledgerhold backup --node bank`.',
    ],
  ])('is written for %s', (_, setup, text) => {
    expect(renderRemedy(REMEDY, setup).remedy).toBe(text);
  });

  test('offers a member only what works without the config', () => {
    expect(renderRemedy('Run `ledgerhold verify --all`.', MEMBER)).toEqual({
      remedy: 'Run `ledgerhold verify --all --vault copy`.',
      actions: [{ type: 'command', args: ['verify', '--all'], text: 'ledgerhold verify --all --vault copy' }],
    });
    expect(renderRemedy(REMEDY, MEMBER)).toEqual({ remedy: expect.stringMatching(/asks the network’s operator\.$/) });
  });

  test.each(['status --vault other', 'backup --config a.yaml', 'member status', 'init --vault URL'])(
    'leaves `%s` as it is, which needs no config or names one',
    (words) => {
      const text = `Run \`ledgerhold ${words}\`.`;
      expect(renderRemedy(text, createStackSetup('Payments', 'lab')).remedy).toBe(text);
    },
  );

  test('gives a quoted argument as one', () => {
    expect(renderRemedy("`ledgerhold hold --reason 'an audit'`", PLAIN_SETUP).actions).toMatchObject([
      { args: ['hold', '--reason', 'an audit'] },
    ]);
  });

  test.each(['status; rm -r x', 'status $(id)', 'status | sh', "status 'a", 'status\nid', 'serve'])(
    'does not offer `%s` to run',
    (words) => {
      expect(renderRemedy(`Run \`ledgerhold ${words}\`.`, PLAIN_SETUP).actions).toBeUndefined();
    },
  );

  test.each([
    ['Set `encryption.recipients`.', 'Set `recipients`.'],
    ['Add the key to `aws.secretKeys`.', 'Add the key to `settings.aws.secretKeys`.'],
    ['Set `restore.keyKeptElsewhere: true`.', 'Set `settings.restore.keyKeptElsewhere: true`.'],
    ['Use `genesis`, or `restore.genesis` in a config file.', 'Use `genesis`, or `restore.genesis` in a config file.'],
  ])('names props for a CDK app, and keys for a config file: %s', (text, forApp) => {
    const render = (stack: string, remedy: string) => renderRemedy(remedy, createStackSetup(stack, 'acme')).remedy;
    expect([render('Ledger', text), render('Ledger', forApp), render('Ledgerhold-acme', text)]).toEqual([
      forApp,
      forApp,
      text,
    ]);
  });

  test.each(Object.values(PROP_NAMES))('names a prop that the construct has: %s', (name) => {
    expect(readFileSync(new URL('../../../lib/props.ts', import.meta.url), 'utf8')).toContain(`readonly ${name}?:`);
  });
});
