import { expect, test } from '@jest/globals';
import { mergeNodeSteps, planDeploymentSteps } from '../../../src/features/restore/plan/deployment-steps.ts';
import type { RestoredPart } from '../../../src/protocols/protocol.ts';
import { getProtocol } from '../../../src/protocols/registry.ts';

const listSteps = async (protocol: string, ...parts: RestoredPart[]) =>
  (await planDeploymentSteps(undefined, undefined, getProtocol(protocol), parts)).start.map(({ run }) => run);

test.each(['canton', 'splice', 'splice-sv'])(
  'a %s node’s restore instructions re-add keys and smart contract packages before reconnecting',
  async (name) => {
    const changes = { keys: ['1220ab'], packages: ['0123456789ab', '8541ef08471b=bonds-1.2.0'], keyChanges: 2 };
    expect(await listSteps(name, { component: 'bank', role: 'participant', changes })).toEqual(
      [
        /connect-to-synchronizers-on-startup = false/,
        /start the node/,
        /upload each DAR .* at least the DAR bonds-1.2.0 with id 8541ef08471b of bank$/,
        /private key .* at least 1220ab of bank$/,
        /add_key and remove_key .* at least 2 key changes of bank$/,
        /reconnect_all/,
        /ledgerhold serve/,
      ].map((pattern) => expect.stringMatching(pattern)),
    );
  },
);

test('a Canton mediator’s restore instructions include redoing key rotations', async () => {
  const mediator = (await listSteps('canton', { component: 'mediator', role: 'mediator' })).join('\n');
  expect(mediator).toMatch(/^# start the node.*remove_key/s);
  expect(mediator).not.toContain('DAR');
  expect(await listSteps('canton', { component: 'app', role: 'app' })).toHaveLength(2);
});

test('a Canton network’s restore plan turns off auto-connect on participant nodes before starting them', async () => {
  const planNode = async (node: string, role: string) => ({
    node,
    deployment: await planDeploymentSteps(undefined, undefined, getProtocol('canton'), [{ component: role, role }]),
  });
  const merged = mergeNodeSteps([await planNode('sync', 'sequencer'), await planNode('bank', 'participant')], 'start');
  expect(merged.map(({ run }) => run.slice(0, 24))).toEqual([
    '# bank: keep the partici',
    '# sync, bank: start the ',
    '# bank: upload each DAR ',
    '# sync, bank: add each p',
    '# sync, bank: repeat eac',
    '# bank: connect the part',
    '# sync, bank: start `led',
  ]);
});
