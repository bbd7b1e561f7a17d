import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { isLocked } from '#io/system/file-locks.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeReplica } from '../../fakes/multichain/replica.ts';
import { type CliResult, runCli } from '../cli/cli.ts';
import { pollUntilDefined } from '../processes.ts';

const PROGRAM = join(import.meta.dirname, '../../fakes/multichain/replica.ts');

/** Overrides for the config. */
interface Settings {
  readonly stop?: string;
  readonly start?: string;
  readonly more?: string;
  /** Folder of the vault. */
  readonly vault?: string;
}

/** A mock MultiChain replica in its own process, and a folder with a config that backs it up. */
export interface ReplicaFixture extends AsyncDisposable {
  readonly cwd: string;
  readonly data: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  isRunning(): Promise<boolean>;
  /** The shell command that starts or stops the replica. */
  command(action: 'start' | 'stop'): string;
  configure(commands: Settings): Promise<void>;
  cli(...args: string[]): Promise<CliResult>;
  json(...args: string[]): Promise<Record<string, unknown>>;
}

export async function startReplicaFixture(largeFile: Uint8Array): Promise<ReplicaFixture> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-replica-'));
  const data = join(cwd, 'data');
  const password = randomUUID();
  const [port = 0] = await reserveFreePorts(1);
  await mkdir(data);
  await makeReplica(data, { port, password, keys: 5 });
  await writeFile(join(data, 'blocks', 'blk00000.dat'), largeFile);
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(cwd, 'identity.txt'), identity);
  const buildArgv = (action: string) => ['--disable-warning=ExperimentalWarning', PROGRAM, action, data];
  const env = { ...process.env, RPC_PASSWORD: password };
  const cli = (...args: string[]) => runCli(args, { cwd, env });
  const isRunning = () => isLocked(join(data, '.lock'));
  const command = (action: string) => [process.execPath, ...buildArgv(action)].join(' ');
  const configure = ({ stop = command('stop'), start = command('start'), more = '', vault = './vault' }: Settings) =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ${vault} }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: replica
    protocol: multichain
    blockchain: chain-1
    rpc: http://127.0.0.1:${port}
    auth: { password: { env: RPC_PASSWORD } }
    state:
      folder: ${data}
      stop: ${JSON.stringify(stop)}
      start: ${JSON.stringify(start)}
      ${more}
`,
    );
  await configure({});
  await promisify(execFile)(process.execPath, buildArgv('start'));
  await pollUntilDefined(async () => (await isRunning()) || undefined, 'the replica runs');
  return {
    cwd,
    data,
    env,
    isRunning,
    command,
    configure,
    cli,
    json: async (...args) => (await cli(...args, '--json')).json(),
    [Symbol.asyncDispose]: async () => {
      if (await isRunning()) await promisify(execFile)(process.execPath, buildArgv('stop'));
      await pollUntilDefined(async () => !(await isRunning()) || undefined, 'the replica ends');
      await rm(cwd, { recursive: true, force: true });
    },
  };
}
