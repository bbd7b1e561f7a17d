import { randomBytes } from 'node:crypto';
import { existsSync, globSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { drillSet } from '#features/restore/drill/drill-set.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { getProtocol } from '#protocols/registry.ts';
import { loadTestContext } from '#test/support/context.ts';
import { startLightningRpc } from '#test/support/lightning/lightning-rpc.ts';
import {
  at,
  backUp,
  cli,
  createKey,
  cwd,
  describeNeeds,
  env,
  expectSameVerdicts,
  IDENTITY,
  keys,
  ROUTES,
  remove,
  removeFromVault,
  stack,
  write,
} from '#test/support/restore/drill-needs.ts';

describeNeeds(() => {
  test('of a Lightning node', async () => {
    const secret = randomBytes(32);
    const included = at('machine/included.conf');
    const live = stack.use(new AsyncDisposableStack());
    const { folder, answers } = live.use(
      await startLightningRpc({
        getinfo: { result: { id: deriveNodeId(secret), version: 'v26.06.6' } },
        getemergencyrecoverdata: { result: { filedata: '0a'.repeat(200), backed_up_channel_ids: ['a'] } },
        listconfigs: { result: { configs: { alias: { value_str: 'shop', source: `${included}:1` } } } },
      }),
    );
    stack.defer(() => remove(folder));
    write(join(folder, 'hsm_secret'), secret);
    write(included, 'alias=shop\n');

    // No stored file lies in the node's folder, and `listconfigs` names neither of the included files.
    const usual = answers['listconfigs'];
    write(at('machine/main.conf'), 'include more/list.conf\n');
    write(at('machine/more/list.conf'), 'include empty.conf\n');
    write(at('machine/more/empty.conf'), '');
    const conf = { value_str: at('machine/main.conf'), source: 'cmdline' };
    answers['listconfigs'] = { result: { configs: { conf } } };
    await backUp({ protocol: 'lightning', folder });
    expect(await cli('restore', 'test', '--no-record', ...IDENTITY)).toMatchObject({ outcome: 'passed' });

    Object.assign(answers, { listconfigs: usual });
    write(join(folder, 'config'), `include ${included}\n`);
    await backUp({ protocol: 'lightning', folder });

    // A stored file with an absolute path stays in the test's folder.
    remove(included);
    expect(await cli('restore', 'test', '--no-record', ...IDENTITY)).toMatchObject({
      outcome: 'passed',
      coverage: { ran: ['verify', 'files'], leftOut: expect.arrayContaining(['pause-backups', 'stop-node']) },
    });
    expect(existsSync(included)).toBe(false);
    write(included, 'alias=shop\n');

    // The backups of a retired node still pass, but a node that is in use must be in the current config.
    const whole = readFileSync(at('ledgerhold.yaml'), 'utf8');
    const successor = { name: 'successor', protocol: 'lightning', folder: at('successor/regtest') };
    for (const nodes of [[...JSON.parse(whole).nodes, successor], [successor]]) {
      write(at('ledgerhold.yaml'), JSON.stringify({ ...JSON.parse(whole), nodes }));
      await storeConfigOrWarn(await loadTestContext({ cwd, env }));
    }
    expect(await cli('restore', 'test', '--no-record', '--set', 'node/1', ...IDENTITY)).toMatchObject({
      outcome: 'passed',
    });
    write(at('ledgerhold.yaml'), whole);
    expect(await ROUTES.hand()).toBe('failed');
    remove(...globSync(at('vault/configs/0000000[23]_*')));

    // A stack stores its config some time after the first backup, or never.
    renameSync(at('vault/configs'), at('configs'));
    const ctx = await loadTestContext({ cwd, env });
    const local = { ...ctx, config: { ...ctx.config, aws: {} as never } };
    const ports = { vault: await ctx.openVault(), publicKeys: [keys.publicKey], lookupProtocol: getProtocol };
    for (const hours of [2, 4]) {
      const clock = { now: () => new Date(Date.now() + hours * 3_600_000) };
      const machine = {
        ledgers: LEDGERS,
        environment: env,
        elapsed: () => 0,
        dir: at(`in-${hours}`),
        startServer: () => Promise.reject(),
      };
      const drill = await drillSet('node', 1, { ...ports, ...machine, ...(await createKey()), local, clock });
      expect(drill.outcome).toBe('passed');
      expect(JSON.parse(drill.steps[0]?.data ?? '').unchecked?.includes('stored-config') ?? false).toBe(hours === 4);
    }
    renameSync(at('configs'), at('vault/configs'));

    await expectSameVerdicts({
      needs: {
        hsm_secret: removeFromVault('sets/**/hsm-secret*.age'),
        settings: removeFromVault('sets/**/settings*.age'),
        'stored config': removeFromVault('configs'),
        'node in the stored config': async () => {
          const config = JSON.parse(readFileSync(at('ledgerhold.yaml'), 'utf8'));
          const other = { name: 'other', protocol: 'lightning', folder: at('other/regtest') };
          remove(at('vault/configs'));
          write(at('ledgerhold.yaml'), JSON.stringify({ ...config, nodes: [other] }));
          await storeConfigOrWarn(await loadTestContext({ cwd, env }));
          write(at('ledgerhold.yaml'), JSON.stringify({ ...config, nodes: [other, ...config.nodes] }));
        },
        'included file': () => {
          remove(included);
          return backUp({ protocol: 'lightning', folder }).then(() => write(included, 'alias=shop\n'));
        },
      },
      loseMachine: () => live.disposeAsync().then(() => remove(folder, included)),
      goal: 'replica',
    });
  });
});
