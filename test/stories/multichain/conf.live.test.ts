import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { CHAIN, locateFolder } from './driver.ts';
import { openLab } from './lab.ts';
import { openRealDriver } from './real-driver.ts';

const program = process.env['LEDGERHOLD_MULTICHAIND'];

/** Starts a chain's first node with this multichain.conf, and runs `init` and `backup` on its folder. */
async function setUpWithConf(conf: string) {
  await using lab = await openLab(openRealDriver(program ?? ''));
  const machine = await lab.addMachine();
  const folder = locateFolder(machine);
  await lab.driver.create(machine, 0.3);
  const text = conf.replace('PASSWORD', crypto.randomUUID()).replace('PORT', String(machine.rpcPort));
  await writeFile(join(folder, 'multichain.conf'), text);

  const printed = await lab.driver.start(machine, [CHAIN]);

  const cwd = join(machine.home, 'ours');
  await mkdir(cwd);
  const run = async (...args: string[]) =>
    (await lab.driver.ledgerhold([...args, '--json'], { cwd, env: process.env })).json();
  const init = await run('init', folder);
  const backup = init['ok'] === true ? await run('backup') : undefined;
  return { printed, init, backup };
}

(program === undefined ? describe.skip : describe)(
  'multichain.conf is read as a real node reads it (needs LEDGERHOLD_MULTICHAIND)',
  () => {
    test.each([
      ['an empty user', 'rpcuser=\nrpcpassword=PASSWORD\n'],
      ['no user', 'rpcpassword=PASSWORD\n'],
      ['quotes around the credentials', 'rpcuser="me"\nrpcpassword="PASSWORD"\n'],
      ['hyphens and underscores in its names', '-rpc-user=me\nrpc_password=PASSWORD\n'],
      ['options after a line without a value', 'rpcuser=me\nrpcpassword=PASSWORD\nserver\nrpcport=1\n'],
      ['options in a section', 'rpcuser=me\nrpcpassword=PASSWORD\n[test]\nrpcport=1\n'],
    ])('a node with %s is backed up', async (_, conf) => {
      expect(await setUpWithConf(conf)).toMatchObject({ backup: { code: 'SEALED' } });
    });

    test('the node does not start with a quoted port, and `init` names that line', async () => {
      expect(await setUpWithConf('rpcuser=me\nrpcpassword=PASSWORD\nrpcport="PORT"\n')).toMatchObject({
        printed: expect.stringContaining('start RPC HTTP Server'),
        init: { code: 'NODE_NOT_FOUND', error: { message: expect.stringMatching(/rpcport="\d+"/) } },
      });
    });
  },
);
