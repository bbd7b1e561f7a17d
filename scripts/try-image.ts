import { type ChildProcess, execFileSync, spawnSync } from 'node:child_process';
import { chown, mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import { waitForResult } from '#test/support/cli/fixture.ts';
import { CHART, renderChart } from '#test/support/deploy/chart.ts';
import { type Cluster, startContainer, startPod } from '#test/support/deploy/container.ts';
import { ROOT } from '#test/support/deploy/tools.ts';
import { connectPostgres, type DemoNetwork, startPostgresDemoNetwork } from '#test/support/sets/demo-network.ts';

const USAGE = `node scripts/try-image.ts --base IMAGE [--postgres VERSIONS]

Builds the Dockerfile with buildah, and backs up and restores a toy validator with the image, in the pods that the chart
renders from values-splice.yaml. They run by unshare and chroot, with their user, their volumes and a read-only root.
Needs root, buildah, helm, and a PostgreSQL server for the validator.

--base      an image with Debian's apt, Node.js 26.14 or later, and npm, such as docker.io/library/node:26-trixie-slim
--postgres  the image's major versions, such as "15 16", with this machine's among them; default: the Dockerfile's`;

const TAG = 'localhost/ledgerhold:try';
/** As under `docker run --user`: an id that the image does not know. */
const STRANGER = { uid: 4321, gid: 0, group: 0 };
const SDKS = ['@google-cloud/storage', '@azure/storage-blob', '@azure/identity'];

const buildah = (...args: string[]) => execFileSync('buildah', args, { encoding: 'utf8' }).trim();

/** Rejects with the container's output, unless it succeeds and prints `expected`. */
async function check(what: string, container: ChildProcess, expected: RegExp): Promise<void> {
  const { status, stdout, stderr } = await waitForResult(container);
  const output = stdout + stderr;
  if (status !== 0 || !expected.test(output))
    throw new Error(`${what}: expected exit 0 and ${expected}, got ${status} and\n${output}`);
  console.log(`ok  ${what}`);
}

async function checkPrograms(cluster: Cluster): Promise<void> {
  const run = (...argv: string[]) => startContainer(cluster, { argv, user: STRANGER });
  await check('kubectl starts', run('kubectl', 'version', '--client'), /Client Version/);
  const load = `for (const sdk of ${JSON.stringify(SDKS)}) await import(sdk); console.log('loaded')`;
  await check('the SDKs load', run('env', '--chdir=/opt/ledgerhold', 'node', '-e', load), /loaded/);
  const locale = ['env', 'LC_ALL=en_US.utf8', 'locale', 'charmap'];
  await check('the locale of the `postgres` image exists', run(...locale), /^UTF-8\n$/);
}

/** Runs `init` as docs/containers.md does, and resolves to the keys that it has made. */
async function initKeys(cluster: Cluster) {
  const source = join(cluster.folder, 'init');
  await mkdir(source);
  await chown(source, STRANGER.uid, STRANGER.gid);
  const mounts = [{ source, mountPath: '/etc/ledgerhold' }];
  const argv = ['ledgerhold', 'init'];
  await check('init', startContainer(cluster, { argv, user: STRANGER, mounts }), /identity\.txt/);
  const read = (name: string) => readFile(join(source, name), 'utf8');
  const [recipient] = parse(await read('ledgerhold.yaml')).encryption.recipients;
  return { recipient, signingKey: await read('signing-key.pem'), identity: await read('identity.txt') };
}

/** values-splice.yaml with the addresses of the toy validator. */
async function fillSpliceValues({ server, endpoint, oauth, client }: DemoNetwork, recipient: string) {
  const text = (await readFile(join(ROOT, CHART, 'values-splice.yaml'), 'utf8'))
    .replace('age1-put-your-recipient-here', recipient)
    .replace('http://validator-app:5003/api/validator', endpoint.url)
    .replace('https://put-your-login-host-here/oauth/token', oauth.tokenUrl)
    .replace('put-your-client-id-here', client.clientId)
    .replace('https://canton.network.global', client.audience)
    .replaceAll('cnadmin@postgres/', `postgres@127.0.0.1:${server.port}/`)
    .replace('cantonnet_validator', 'validator')
    .replace('participant_put-your-migration-id-here', 'participant');
  const hosts = [...text.matchAll(/:\/\/(?:\w+@)?([\w.-]+)/g)].map(([, host]) => host);
  if (hosts.some((host = '') => !/^127\.|localhost$/.test(host)))
    throw new Error(`values-splice.yaml names new hosts: ${hosts.join(', ')}`);
  const values = parse(text);
  // These pods have no cluster to ask.
  delete values.config.nodes[0].deployment;
  return { ...values, rbac: { scale: false } };
}

async function backUpAndRestore(empty: Cluster, network: DemoNetwork): Promise<void> {
  const { recipient, signingKey, identity } = await initKeys(empty);
  const secrets = {
    ledgerhold: { 'signing-key.pem': signingKey },
    'ledgerhold-identity': { 'identity.txt': identity },
    'postgres-secrets': { postgresPassword: network.server.password },
    'splice-app-validator-ledger-api-auth': { 'client-secret': network.client.clientSecret },
  };
  const cluster = { ...empty, secrets };
  const values = await fillSpliceValues(network, recipient);
  const inPod = (args: string[], more = {}) =>
    startPod(cluster, renderChart({ ...values, ...more }), 'Deployment', args);
  const inJob = (...args: string[]) =>
    startPod(cluster, renderChart({ ...values, restore: { args, identitySecret: 'ledgerhold-identity' } }), 'Job');
  const tested = /the restore test of validator-1\/1 passed/;

  await check('doctor', inPod(['doctor', '--json']), /"ok":true/);
  await check('a backup and its scheduled restore test', inPod(['serve', '--once']), tested);
  const stranger = { podSecurityContext: { runAsUser: STRANGER.uid }, persistence: { existingClaim: 'other' } };
  await check('the same under another user id', inPod(['serve', '--once'], stranger), tested);
  await check('a restore test in the Job', inJob('test', '--json'), /"ok":true/);

  await network.halt();
  await queryParticipant(network, 'DROP SCHEMA participant CASCADE');
  await check('a plan for the emptied database', inJob('plan', '--out', 'plan.json'), /validator-1\/1/);
  await check('the restore', inJob('apply', 'plan.json', '--fenced', '--json'), /"code":"RESTORED"/);
  await network.resume();
  await network.load.waitForOffset(network.load.ledgerEnd + 1n);
  console.log('ok  the validator works again');
}

async function queryParticipant({ participantUrl }: DemoNetwork, sql: string): Promise<void> {
  const client = await connectPostgres(participantUrl);
  try {
    await client.query(sql);
  } finally {
    await client.end();
  }
}

async function main(): Promise<void> {
  const { base, postgres } = parseArgs({ options: { base: { type: 'string' }, postgres: { type: 'string' } } }).values;
  if (base === undefined || process.getuid?.() !== 0) {
    console.error(USAGE);
    process.exit(2);
  }
  const settings = [`BASE=${base}`, ...(postgres === undefined ? [] : [`POSTGRES=${postgres}`])];
  const build = ['build', ...settings.map((each) => `--build-arg=${each}`), `--tag=${TAG}`, ROOT];
  if (spawnSync('buildah', build, { stdio: 'inherit' }).status !== 0) {
    console.error('The image was not built. Is buildah installed, and does it work here?');
    process.exit(1);
  }

  await using cleanUp = new AsyncDisposableStack();
  const container = cleanUp.adopt(buildah('from', '--pull=never', TAG), (name) => void buildah('rm', name));
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-image-'));
  cleanUp.defer(() => rm(folder, { recursive: true }));
  const network = cleanUp.adopt(await startPostgresDemoNetwork(), (started) => started.stop());
  const cluster = { folder, secrets: {}, image: buildah('mount', container) };
  await checkPrograms(cluster);
  await backUpAndRestore(cluster, network);
  console.log(`The image ${TAG} backs up and restores. Remove it with \`buildah rmi ${TAG}\`.`);
}

await main();
