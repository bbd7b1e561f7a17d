import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { SERVICE_ENV } from '#test/stories/lightning/operator.ts';
import { CHAIN } from '#test/stories/multichain/driver.ts';
import type { CliResult } from '#test/support/cli/cli.ts';
import { PROGRAM, waitForResult } from '#test/support/cli/fixture.ts';
import { ACCOUNTS_SHIM } from '#test/support/emulators/consortium.ts';
import { ExampleApp } from '#test/support/emulators/example-app.ts';
import { type Ministack, startMinistack } from '#test/support/emulators/ministack.ts';
import { createToyCanton } from '#test/support/emulators/toy-canton.ts';
import { type Nodes, startNodes } from './nodes.ts';

export const MEMBER_ACCOUNT = '222222222222';

/** The stack of `app.ts` on an emulator that enforces IAM, and its running nodes. Nothing is backed up yet. */
export async function deployEstate(python: string, stops: AsyncDisposableStack) {
  const options = { enforced: true, postgres: await findPostgres(), shim: ACCOUNTS_SHIM };
  const emulator = stops.adopt(await startMinistack(python, options), (each) => each.stop());
  const nodes = await startNodes(stops);
  const { identity, recipient } = await generateAgeIdentity();
  const identityFile = join(emulator.home, 'identity.txt');
  await writeFile(identityFile, identity, { mode: 0o600 });

  const stack = await ExampleApp.prepare(emulator);
  const given = { ...describeNodes(nodes), secrets: await storeSecrets(emulator, nodes) };
  stack.source = await readFile(join(import.meta.dirname, 'app.ts'), 'utf8');
  const context = { estate: JSON.stringify({ ...given, recipient, memberAccount: MEMBER_ACCOUNT }) };
  stack.edit('new App()', `new App({ context: ${JSON.stringify(context)} })`);
  await stack.deploy();

  stack.node = await createToyCanton((part, database) => stack.connect(part, database), nodes.validator.participant);
  stops.defer(() => stack.node.stop());
  await stack.node.start();

  /** Starts `ledgerhold --stack Ledger …` in `cwd`, which is also its home. The chain's client is on its PATH. */
  function start({ env }: Ministack, cwd: string, args: readonly string[]): ChildProcess {
    const PATH = [dirname(nodes.chain.driver.binary), SERVICE_ENV.PATH].join(delimiter);
    const own = { ...SERVICE_ENV, PATH, HOME: cwd, LEDGERHOLD_STAY: '0' };
    return spawn(process.execPath, [PROGRAM, '--stack', 'Ledger', ...args], { cwd, env: { ...env, ...own } });
  }

  return {
    ...nodes,
    emulator,
    stack,
    identityFile,
    start,
    /** A new machine with the role of `grantRestore`. Resolves to a function that runs the command there. */
    async addOnCallMachine(): Promise<
      (args: readonly string[]) => Promise<Pick<CliResult, 'exit' | 'stdout' | 'stderr'>>
    > {
      const home = await mkdtemp(join(emulator.home, 'machine-'));
      return async (args) => {
        const result = await waitForResult(start(stack.onCall, home, args));
        return { ...result, exit: result.status as CliResult['exit'] };
      };
    },
  };
}
export type Estate = Awaited<ReturnType<typeof deployEstate>>;

const describeNodes = ({ validator, chain, multichain, lightning }: Nodes) => ({
  identities: validator.identities,
  genesis: chain.nodes[0].genesis,
  validators: Object.fromEntries(chain.nodes.map(({ name, url }) => [name, url])),
  blockchain: CHAIN,
  rpc: `http://127.0.0.1:${multichain.machine.rpcPort}`,
  folder: join(lightning.operator.dir(lightning.machine), 'regtest'),
});

/** Resolves to their ARNs by name. */
async function storeSecrets({ connection }: Ministack, { validator, chain, multichain }: Nodes) {
  const values = {
    client: validator.clientSecret,
    'bank-a': Buffer.from(chain.nodes[0].account.key).toString('hex'),
    rpc: await multichain.lab.readPassword(multichain.machine),
  };
  const secrets = new SecretsManagerClient(connection);
  const created = Object.entries(values).map(async ([Name, SecretString]) => {
    const { ARN } = await secrets.send(new CreateSecretCommand({ Name, SecretString }));
    return [Name, ARN];
  });
  return Object.fromEntries(await Promise.all(created));
}
