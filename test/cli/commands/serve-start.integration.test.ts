import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { startChainCli } from '../../support/chain/cli.ts';
import { runCli } from '../../support/cli/cli.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const CONFIG = `
network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: chain
    protocol: ethereum
    client: geth
    enabled: false
    monitor: { rpc: { file: ./rpc-address } }
    validators: [{ name: bank-a, rpc: 'http://127.0.0.1:1' }]
    timesADay: 4
notify:
  command: [./tell-us]
  webhook: { url: 'http://127.0.0.1:1/', secret: { env: WEBHOOK_SECRET } }
`;

let cwd = '';
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-start-'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

/** What a later moment needs, each named with its place in the config. */
const MISSING = [
  'notify.webhook.secret: .*WEBHOOK_SECRET is not set',
  'notify.webhook.secret: .*WEBHOOK_SECRET is empty',
] as const;

describe('problems that would keep the first alarm from arriving', () => {
  test('`serve` logs a timestamped message at startup if alarm settings are missing', async () => {
    const now = () => new Date('2026-11-21T10:00:00Z');
    const missing = await runCli(['serve', '--once'], { cwd, env: {}, now });
    expect(missing.exit).toBe(0);
    expect(missing.stderr).toMatch(new RegExp(`^warning: 2026-11-21T10:00:00Z ${MISSING[0]}`, 'm'));
    expect(missing.stderr).toMatch(/nodes\[0\]\.monitor\.rpc: the secret file \.\/rpc-address cannot be read/);

    const there = await runCli(['serve', '--once'], { cwd, env: { WEBHOOK_SECRET: 'shared' }, now });
    expect(there.stderr).not.toContain('WEBHOOK_SECRET');
  });

  test('doctor finds settings that would keep alarms from being sent', async () => {
    const { exit, stdout } = await runCli(['doctor'], { cwd, env: { WEBHOOK_SECRET: '' } });
    expect(stdout).toMatch(new RegExp(`^fail +alarms +${MISSING[1]}`, 'm'));
    expect(stdout).toContain('notify.command: there is no program ./tell-us');
    expect(exit).not.toBe(0);
    await writeFile(join(cwd, 'tell-us'), '', { mode: 0o755 });
    const mended = await runCli(['doctor', '--verbose'], { cwd, env: { WEBHOOK_SECRET: 'shared' } });
    expect(mended.stdout).toMatch(/^ok +alarms +configured: command, webhook\. Nothing was sent/m);
  });
});

test('`serve` logs the schedule that was saved in the vault, and a command that shows it', async () => {
  const now = () => new Date('2026-11-21T13:00:00Z');
  await using site = await startChainCli(1, now);
  expect((await site.cli('nodes', 'set', 'consortium', '--disable', '--times-a-day', '2')).exit).toBe(0);
  const stop = Promise.withResolvers<(signal: 'SIGTERM') => void>();
  const onStderr = (line: string) => line.includes('last due') && void stop.promise.then((send) => send('SIGTERM'));

  const { stderr } = await runCli(['serve'], { cwd: site.cwd, now, onStart: stop.resolve, onStderr });
  expect(stderr).toMatch(/last due \S+, next 2026-11-22T00/);
  const [, command = ''] = /see `ledgerhold (.+?)`/.exec(stderr) ?? [];
  expect((await site.cli(...command.split(' '))).exit).toBe(0);
});

describe('a chain that is deployed', () => {
  const NODES = CONFIG.slice(CONFIG.indexOf('nodes:'), CONFIG.indexOf('notify:'));
  const DEPLOYED = NODES.replace('nodes:\n', '')
    .replace('name: chain', 'name: deployed')
    .replace('enabled: false', 'enabled: true')
    .replace('{ file: ./rpc-address }', "'http://127.0.0.1:1'");
  const start = async (nodes: string) => {
    const aws = "aws: { account: '111111111111', region: eu-central-1 }\n";
    const text = CONFIG.slice(0, CONFIG.indexOf('notify:')).replace(NODES, `${aws}nodes:\n${nodes}`);
    await writeFile(join(cwd, 'deployed.yaml'), text);
    return runCli(['serve', '--once', '--json', '--config', 'deployed.yaml'], { cwd, env: {} });
  };

  test('`serve` skips a chain whose backups already run on AWS, and says so', async () => {
    const { exit, stderr, json } = await start(NODES.replace('nodes:\n', '') + DEPLOYED);
    expect(stderr).toContain('deployed: its runs and alarms are on AWS, not here');
    expect(stderr).not.toContain('chain: its runs');
    expect([exit, json()['nodes']]).toEqual([0, []]);
  });

  test('`serve` hosts only the console if all nodes are backed up on AWS, and needs no signing key for it', async () => {
    const [port] = await reserveFreePorts(1);
    const url = `http://127.0.0.1:${port}`;
    const oidc = { issuer: 'http://127.0.0.1:1', clientId: 'ledgerhold', clientSecret: { env: 'SECRET' } };
    const shared = `console: ${JSON.stringify({ url, oidc, claim: 'groups', viewers: ['auditors'] })}\n`;
    const aws = "aws: { account: '111111111111', region: eu-central-1 }\n";
    const text = CONFIG.slice(0, CONFIG.indexOf('nodes:')).replace('signing-key.pem', 'absent.pem');
    await writeFile(join(cwd, 'shared.yaml'), `${text}${shared}${aws}nodes:\n${DEPLOYED}`);
    const started = Promise.withResolvers<void>();
    const stop = Promise.withResolvers<(signal: 'SIGTERM') => void>();
    const serving = runCli(['serve', '--config', 'shared.yaml', '--console-listen', `127.0.0.1:${port}`], {
      cwd,
      env: { SECRET: randomUUID() },
      onStart: stop.resolve,
      onStderr: (line) => line.includes('hosts only the console') && started.resolve(),
    });
    expect(await Promise.race([started.promise, serving])).toBeUndefined();
    const { status } = await fetch(url);
    (await stop.promise)('SIGTERM');
    await serving;
    expect(status).toBe(200);
  });

  test('`serve` does not schedule a node that Fargate dumps', async () => {
    const { exit, stderr } = await start(`  - name: bank
    protocol: canton
    vpc: { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
    fargate: { verifyTls: true }
    components:
      participant:
        postgres: { url: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:url-AbCdEf' } }
`);
    expect([exit, stderr]).toEqual([2, expect.stringContaining('all nodes of the config are backed up on AWS')]);
  });

  test('`serve` exits with 2 if all configured nodes are backed up on AWS', async () => {
    const { exit, stderr } = await start(DEPLOYED);
    expect([exit, stderr]).toEqual([2, expect.stringContaining('all nodes of the config are backed up on AWS')]);
  });
});
