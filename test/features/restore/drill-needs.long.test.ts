import { chmodSync, cpSync, existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { previewRecovery } from '#features/restore/run/preview.ts';
import { indexBlocks } from '../../fakes/chain/blocks.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { installToyClient } from '../../support/chain/toy-client.ts';
import { buildValidatorBlocks, KEYS } from '../../support/chain/validators.ts';
import { loadTestContext } from '../../support/context.ts';
import { startDebianServer } from '../../support/postgres/debian-server.ts';
import { hasBackrest } from '../../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import {
  at,
  backUp,
  cli,
  cwd,
  describeNeeds,
  env,
  expectSameVerdicts,
  IDENTITY,
  keys,
  listCovered,
  listIds,
  ROUTES,
  readCoverages,
  remove,
  removeFromVault,
  stack,
  write,
} from '../../support/restore/drill-needs.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';
import { startPostgresDemoNetwork } from '../../support/sets/demo-network.ts';

describeNeeds(() => {
  test('of a validator', async () => {
    const blocks = await buildValidatorBlocks();
    const hash = (await indexBlocks(blocks)).get(8)?.hash();
    env['TOY_HEAD'] = JSON.stringify({ number: '0x8', hash, stateRoot: `0x${'00'.repeat(32)}` });
    const live = stack.use(new AsyncDisposableStack());
    const rpc = live
      .use(await startFakeEthereumNode({ blocks, head: 8, nodeId: KEYS.own.id }))
      .url.replace(/\/?$/, '/masked');
    write(at('machine/key'), KEYS.own.text);
    write(at('machine/keystore/account'), 'a wallet');
    write(at('machine/rules.json'), '{"config":{}}');
    const files = { keyFile: at('machine/key'), files: ['machine/keystore'], genesis: 'machine/rules.json' };
    const restore = { ...files, datadir: 'data', binary: (await installToyClient(cwd)).binary };
    write(at('bin/geth'), readFileSync(restore.binary));
    chmodSync(at('bin/geth'), 0o755);
    env['PATH'] = `${at('bin')}:${env['PATH']}`;
    const nodes = { monitor: { rpc }, validators: [{ name: 'bank', rpc }] };
    await backUp({ protocol: 'ethereum', client: 'geth', enabled: true, agreement: 1, ...nodes, restore });

    write(at('machine/key'), KEYS.fresh.text);
    expect(await cli('restore', 'test', '--no-record', ...IDENTITY)).toMatchObject({
      outcome: 'passed',
      coverage: { ran: ['check-plan', 'import-blocks', 'stored-files'] },
    });
    expect(readFileSync(at('machine/key'), 'utf8')).toBe(KEYS.fresh.text);
    // Another file does not open the stored key.
    expect(await cli('restore', 'test', '--no-record')).toMatchObject({ coverage: { unchecked: ['own-key'] } });
    write(at('machine/key'), KEYS.own.text);

    // No backup has stored this file, or a config that names it.
    const config = readFileSync(at('ledgerhold.yaml'), 'utf8');
    write(at('ledgerhold.yaml'), config.replace('"machine/keystore"', '$&,"machine/added"'));
    expect(await ROUTES.hand()).toBe('failed');
    write(at('ledgerhold.yaml'), config);

    // A member's copy is whole without the files that the config names.
    for (const part of ['chain', 'keys']) cpSync(at(`vault/${part}`), at(`copy/${part}`), { recursive: true });
    const copy = ['--vault', 'copy', '--public-key', await keys.signer.fingerprint()];
    expect(await cli('restore', 'test', '--no-record', ...copy)).toMatchObject({
      outcome: 'passed',
      coverage: { unchecked: ['own-key'] },
    });

    const [served, inTask] = await expectSameVerdicts({
      needs: {
        'stored config': removeFromVault('configs'),
        genesis: removeFromVault('chain/node/genesis'),
        key: removeFromVault('ledgers/ethereum/node-files/node/00000001_*'),
        keystore: removeFromVault('ledgers/ethereum/node-files/node/00000002_*'),
      },
      loseMachine: () => live.disposeAsync().then(() => remove(at('machine'), at('data'))),
      goal: 'start-node',
      args: ['--done', 'find-survivors', 'align-nodes', 'restart-validators'],
      isChain: true,
    });
    expect(served).toEqual({ ran: ['check-plan', 'import-blocks', 'stored-files'], leftOut: expect.any(Array) });
    expect(inTask).toMatchObject({ ran: ['check-plan', 'import-blocks'], unchecked: ['own-key'] });
  });

  describeWithPostgres('of a Splice validator', () => {
    test('with the steps that its config adds', async () => {
      const network = await startPostgresDemoNetwork();
      stack.defer(() => network.stop());
      const { clientId, audience, clientSecret } = network.client;
      Object.assign(env, { SECRET: clientSecret, APP: network.appUrl, PARTICIPANT: network.participantUrl });
      const auth = { tokenUrl: network.oauth.tokenUrl, clientId, audience, clientSecret: { env: 'SECRET' } };
      const components = {
        'validator-app': { postgres: { url: { env: 'APP' } } },
        participant: { postgres: { url: { env: 'PARTICIPANT' } } },
      };
      const node = { protocol: 'splice', identities: { url: network.endpoint.url, auth }, components };

      write(at('bin/kubectl'), `#!/bin/sh\ntouch '${at('asked')}'\nexit 1\n`);
      chmodSync(at('bin/kubectl'), 0o755);
      env['PATH'] = `${at('bin')}:${env['PATH']}`;
      const kubernetes = {
        namespace: 'validator',
        deployments: ['participant', 'validator-app'],
        postgres: ['postgres'],
      };
      await backUp({ ...node, deployment: { kubernetes } }, { restore: { people: 2 } });
      expect(await ROUTES.task()).toBe('passed');
      expect(existsSync(at('asked'))).toBe(false);
      const { steps } = await previewRecovery(await loadTestContext({ cwd, env }), 'node');
      expect(readCoverages().map(listCovered)).toEqual([listIds(steps)]);
      expect(listIds(steps)).toEqual(expect.arrayContaining(['approve', 'version-node', 'cantonnet-node', 'compare']));

      await backUp(node);
      await expectSameVerdicts({
        needs: { identities: removeFromVault('sets/**/identities*.age') },
        loseMachine: () => {},
        goal: 'stop-node',
        routes: ['serve'],
      });
    });
  });

  (hasBackrest ? describeWithPostgres : describe.skip)('of a database', () => {
    test.each(['dump', 'pgBackRest'])('from %s', async (kind) => {
      const server = stack.use(await startDebianServer());
      Object.assign(env, server.env, { XDG_STATE_HOME: at('state') });
      server.sql(SCHEMA.participant);
      const via = process.getuid?.() === 0 ? 'runuser -u postgres --' : 'env';
      const physical = { via, pgbackrest: { stanza: 'main', data: `${server.host}/data`, backup: true } };
      const postgres = { url: server.url, ...(kind === 'pgBackRest' && physical) };
      const node = { protocol: 'canton', components: { participant: { postgres } } };
      await backUp(node);
      const removeArtifact = removeFromVault('sets/**/participant*.age');
      const removeHba = () => {
        server.shell('rm host/etc/pg_hba.conf');
        return backUp(node);
      };
      await expectSameVerdicts({
        routes: ['serve'],
        needs:
          kind === 'dump'
            ? { dump: removeArtifact }
            : { 'settings and passphrase': removeArtifact, 'pg_hba.conf': removeHba },
        loseMachine: () => {
          if (kind === 'dump')
            return server.sql('SET client_min_messages = error; DROP SCHEMA IF EXISTS public CASCADE');
          server.crash();
          return server.shell('rm -r host; mkdir -p host/etc');
        },
        goal: 'start-node',
        args: ['--done', 'additions-node'],
      });
    });
  });
});
