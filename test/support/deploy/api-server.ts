import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { pollUntilDefined } from '../processes.ts';
import { ROOT, TOOLS_PATH } from './tools.ts';

export type ApiServer = Awaited<ReturnType<typeof startApiServer>>;

interface ApiServerOptions {
  /** Each gets a user, whose token is in `tokens`. */
  readonly groups?: readonly string[];
  /** Further options of kube-apiserver. */
  readonly options?: Readonly<Record<string, string>>;
}

/** Starts etcd and Kubernetes' API server with RBAC on loopback. There is no kubelet and no controller. */
export async function startApiServer(folder: string, { groups = [], options = {} }: ApiServerOptions = {}) {
  const [client, peer, port] = await reserveFreePorts(3);
  const at = (name: string) => join(folder, name);
  const adminToken = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  await writeFile(at('accounts.pem'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
  const tokens = new Map(groups.map((group) => [group, randomUUID()]));
  const users = [...tokens].map(([group, token], index) => `${token},user-${index},user-${index},${group}\n`);
  await writeFile(at('tokens.csv'), [`${adminToken},admin,admin,system:masters\n`, ...users]);
  const url = `https://127.0.0.1:${port}`;
  /** Resolves to the environment of a client with this token. */
  const logIn = async (token: string) => {
    const cluster = { server: url, 'certificate-authority': at('certs/apiserver.crt') };
    const file = at(`${randomUUID()}.kubeconfig`);
    await writeFile(
      file,
      JSON.stringify({
        apiVersion: 'v1',
        kind: 'Config',
        clusters: [{ name: 'test', cluster }],
        users: [{ name: 'test', user: { token } }],
        contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace: 'validator' } }],
        'current-context': 'test',
      }),
      { mode: 0o600 },
    );
    return { PATH: TOOLS_PATH, HOME: folder, KUBECONFIG: file };
  };
  const env = await logIn(adminToken);
  const start = (program: string, flags: object): ChildProcess =>
    spawn(
      program,
      Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
      { env, stdio: 'ignore' },
    );
  const etcd = `http://127.0.0.1:${client}`;
  const servers = [
    start('etcd', {
      'data-dir': at('etcd'),
      'listen-client-urls': etcd,
      'advertise-client-urls': etcd,
      'listen-peer-urls': `http://127.0.0.1:${peer}`,
    }),
    start('kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': port,
      'cert-dir': at('certs'),
      'authorization-mode': 'RBAC',
      'token-auth-file': at('tokens.csv'),
      'service-account-issuer': 'https://issuer.test',
      'service-account-key-file': at('accounts.pem'),
      'service-account-signing-key-file': at('accounts.pem'),
      'service-cluster-ip-range': '10.0.0.0/24',
      'disable-admission-plugins': 'ServiceAccount,StorageObjectInUseProtection',
      ...options,
    }),
  ];
  const ended = Promise.all(servers.map((server) => once(server, 'exit')));
  /** Runs a client as the cluster's administrator, with `input` as JSON, and resolves to its stdout. */
  const run = async ([program = '', ...args]: readonly string[], input?: object, cwd = ROOT) => {
    const running = promisify(execFile)(program, args, { env, cwd });
    running.child.stdin?.end(JSON.stringify(input));
    return (await running).stdout;
  };
  const stop = async () => {
    for (const server of servers) server.kill('SIGKILL');
    await ended;
  };
  await pollUntilDefined(
    async () => {
      if (servers.some(({ exitCode }) => exitCode !== null)) throw new Error('etcd or the API server has ended');
      return run(['kubectl', 'get', '--raw=/readyz']).catch(() => undefined);
    },
    'the API server',
    1000,
  ).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const ca = await readFile(at('certs/apiserver.crt'), 'utf8');
  return { env, run, logIn, stop, url, ca, adminToken, tokens };
}

/** A definition with the names of the CSI snapshotter's, which accepts any fields. */
export const defineSnapshotResource = (kind: string, plural: string, scope: string) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: {
    name: `${plural}.snapshot.storage.k8s.io`,
    annotations: { 'api-approved.kubernetes.io': 'unapproved, for tests' },
  },
  spec: {
    group: 'snapshot.storage.k8s.io',
    scope,
    names: { kind, plural },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
});
