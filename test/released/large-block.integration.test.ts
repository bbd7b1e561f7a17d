import { execFileSync } from 'node:child_process';
import { createHash, createPublicKey } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createTempFolder } from '../support/chain/geth.ts';
import { installToyClient } from '../support/chain/toy-client.ts';
import { runCli } from '../support/cli/cli.ts';
import { RELEASED } from '../support/released.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const HEAD = {
  number: '0x5',
  hash: '0xf43402645af4914ab81f52bee465a69ec8c2a8ab5d6a6005aeb0d7eed5b237d6',
  stateRoot: `0x${'00'.repeat(32)}`,
};

/** The fixture has no private key, so the config has a new one. Its node is down. */
async function unpackProject(cwd: string): Promise<void> {
  const rpc = 'http://127.0.0.1:1';
  const chain = { name: 'chain', protocol: 'ethereum', client: 'geth', enabled: true };
  const config = {
    network: 'acme',
    vault: { folder: 'vault' },
    encryption: 'none',
    signing: { keyFile: 'key.pem', earlier: ['public-key.pem'] },
    nodes: [{ ...chain, monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] }],
  };

  execFileSync('tar', ['-xzf', join(RELEASED, 'eleventh/large-block.tar.gz'), '-C', cwd]);
  const { privateKey, publicKey } = generateKeys();
  const der = createPublicKey(publicKey).export({ type: 'spki', format: 'der' });
  await writeFile(join(cwd, 'key.pem'), privateKey, { mode: 0o600 });
  // Only a key that has written to the vault records what it verifies.
  await writeFile(join(cwd, 'vault/keys', `${createHash('sha256').update(der).digest('hex')}.pem`), publicKey);
  await writeFile(join(cwd, 'genesis.json'), '{"config":{"chainId":1}}');
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
}

test('a chain that 0.9.0 recorded as damaged for a block of 11.5 MB is restored by following the remedy', async () => {
  await using temp = await createTempFolder();
  const cwd = temp.path;
  await unpackProject(cwd);
  const client = await installToyClient(cwd);
  const env = { ...process.env, ...client.environment, TOY_HEAD: JSON.stringify(HEAD) };
  const run = (args: string[]) => runCli(args, { cwd, env, now: () => new Date('2027-01-03T14:00:00Z') });
  const plan = ['restore', 'plan', '--vault', 'vault', '--public-key', 'public-key.pem', '--client', 'geth'];

  const refused = await run(plan);

  expect(refused.exit).not.toBe(0);
  expect(refused.stderr).toMatch(/11500550 bytes.*`ledgerhold verify --all`.*--accept unproven/s);
  expect(refused.stderr).not.toContain('Give the public key');

  for (const command of [
    [...plan, '--accept', 'unproven', '--out', 'accepted.json'],
    ['verify', '--all'],
    ['restore', 'plan', '--out', 'plan.json'],
    ['restore', 'apply', 'plan.json', '--to', 'new', '--genesis', 'genesis.json', '--binary', client.binary],
  ]) {
    const { exit, stdout } = await run([...command, '--json']);
    expect({ command, failure: exit === 0 ? undefined : stdout }).toEqual({ command });
  }
  expect(await client.listSubcommands()).toContainEqual(expect.stringContaining('import'));
});
