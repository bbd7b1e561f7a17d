import { execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { ContainerSpec } from './container.ts';

/**
 * A stand-in for the `docker` program, after Docker's manual. It needs root, and no daemon. A container has its own root
 * file system, mounts, user, environment and network, and a service also has its own processes. Its image is the machine's programs and the image's `files`.
 * The folder DOCKER_STAND_IN has `images.json`, and gets each command line in `commands.log`. `compose config` prints
 * `compose.yaml`, which must be JSON in Compose's normal form, unless DOCKER_COMPOSE names the real program.
 */
export interface StandInImage {
  readonly entrypoint: readonly string[];
  readonly user: string;
  readonly workingDir: string;
  readonly environment: Readonly<Record<string, string>>;
  /** By their path in the image. */
  readonly files: Readonly<Record<string, string>>;
}

const home = process.env['DOCKER_STAND_IN'] ?? '';
const images: Record<string, StandInImage> = JSON.parse(readFileSync(join(home, 'images.json'), 'utf8'));
const [verb, ...words] = process.argv.slice(2);
appendFileSync(join(home, 'commands.log'), `${JSON.stringify([verb, ...words])}\n`);

function fail(status: number, message: string): never {
  process.stderr.write(`Error response from daemon: ${message}\n`);
  process.exit(status);
}

const findImage = (name = '', status = 1): StandInImage => images[name] ?? fail(status, `No such image: ${name}`);

const RUN_OPTIONS = {
  rm: { type: 'boolean' },
  'no-healthcheck': { type: 'boolean' },
  'security-opt': { type: 'string' },
  pull: { type: 'string' },
  name: { type: 'string' },
  entrypoint: { type: 'string' },
  user: { type: 'string' },
  publish: { type: 'string', multiple: true },
  mount: { type: 'string', multiple: true },
  env: { type: 'string', multiple: true },
} as const;

function parseMount(text: string): ContainerSpec['mounts'][number] {
  const fields = (text.match(/"(?:[^"]|"")*"|[^,]+/g) ?? []).map((field) => field.replace(/^"(.*)"$/s, '$1'));
  const read = (key: string) => fields.find((field) => field.startsWith(`${key}=`))?.slice(key.length + 1) ?? '';

  if (!existsSync(read('source'))) fail(125, `bind source path does not exist: ${read('source')}`);
  return { source: read('source'), target: read('target'), isReadOnly: fields.includes('readonly') };
}

/** Like Docker's proxy, it accepts a connection before the container listens, and then closes it. */
function publish(folder: string, mapping: string): number {
  const [host, outer, inner = ''] = mapping.split(':');
  if (host !== '127.0.0.1') fail(125, `the stand-in publishes ports only on 127.0.0.1, not as ${mapping}`);

  createServer((client) => {
    const container = connect(join(folder, inner)).on('error', () => client.destroy());
    client
      .on('error', () => container.destroy())
      .pipe(container)
      .pipe(client);
  }).listen(Number(outer), host);
  return Number(inner);
}

function runContainer(): void {
  const imageAt = words.findIndex((word) => !word.startsWith('-'));
  const { values } = parseArgs({ args: words.slice(0, imageAt), options: RUN_OPTIONS });
  const image = findImage(words[imageAt], 125);

  const ofImage = Object.entries(image.files).map(([target, source]) => ({ source, target, isReadOnly: true }));
  const mounts = [...ofImage, ...(values.mount ?? []).map(parseMount)];
  const variables = (values.env ?? []).map((each) =>
    each.includes('=') ? each.split(/=(.*)/s, 2) : [each, process.env[each]],
  );
  const user = values.user ?? image.user;

  const folder = mkdtempSync(join(home, 'c-'));
  const spec: ContainerSpec = {
    folder,
    argv: [...(values.entrypoint === undefined ? image.entrypoint : [values.entrypoint]), ...words.slice(imageAt + 1)],
    environment: { ...image.environment, ...Object.fromEntries(variables) },
    user: user.includes(':') ? user : `${user}:0`,
    workingDir: image.workingDir,
    mounts,
    ports: (values.publish ?? []).map((mapping) => publish(folder, mapping)),
  };

  const inside = [process.execPath, join(import.meta.dirname, 'container.ts'), JSON.stringify(spec)];
  const environment = { ...process.env, PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
  const ownProcesses = process.env['DOCKER_SERVICE'] === undefined ? [] : ['--pid', '--fork', '--mount-proc'];
  const child = spawn('unshare', ['--mount', '--net', ...ownProcesses, ...inside], {
    stdio: 'inherit',
    env: environment,
  });
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  child.on('exit', (status) => {
    rmSync(folder, { recursive: true });
    process.exit(status ?? 137);
  });
}

interface Service {
  readonly image: string;
  readonly user?: string;
  readonly entrypoint?: readonly string[] | null;
  readonly command?: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports?: readonly { readonly published?: string; readonly target: number }[];
  readonly volumes?: readonly { readonly source: string; readonly target: string; readonly read_only?: boolean }[];
}

function readProject(): string {
  const real = process.env['DOCKER_COMPOSE'];
  if (real === undefined) return readFileSync('compose.yaml', 'utf8');
  return execFileSync(real, ['config', '--format', 'json'], { env: { DOCKER_HOST: 'tcp://127.0.0.1:1' } }).toString();
}

const getPidFile = (service: string): string => join(home, `${service}.pid`);

function isRunning(service: string): boolean {
  if (!existsSync(getPidFile(service))) return false;
  const status = `/proc/${readFileSync(getPidFile(service), 'utf8')}/status`;
  return existsSync(status) && !/^State:\s+Z/m.test(readFileSync(status, 'utf8'));
}

function startService(name: string, service: Service): void {
  const [program, ...args] = service.entrypoint ?? [];
  const options = [];
  if (program !== undefined) options.push(`--entrypoint=${program}`);
  if (service.user !== undefined) options.push(`--user=${service.user}`);
  for (const [variable, value] of Object.entries(service.environment ?? {})) options.push(`--env=${variable}=${value}`);
  for (const { published, target } of service.ports ?? [])
    if (published !== undefined) options.push(`--publish=127.0.0.1:${published}:${target}`);
  for (const { source, target, read_only: isReadOnly } of service.volumes ?? []) {
    if (!existsSync(source)) mkdirSync(source, { recursive: true });
    options.push(`--mount=type=bind,source=${source},target=${target}${isReadOnly === true ? ',readonly' : ''}`);
  }

  const command = [...args, ...(service.command ?? [])].map((word) => word.replaceAll('$$', '$'));
  const log = openSync(join(home, `${name}.log`), 'a');
  const argv = [import.meta.filename, 'run', ...options, service.image, ...command];
  const child = spawn(process.execPath, argv, {
    detached: true,
    stdio: ['ignore', log, log],
    env: { ...process.env, DOCKER_SERVICE: name },
  });
  writeFileSync(getPidFile(name), String(child.pid));
  child.unref();
}

/** Runs a program in the namespaces and the root folder of a service. */
function execute(services: Readonly<Record<string, Service>>): never {
  const nameAt = words.findIndex((word, at) => at > 0 && !word.startsWith('-'));
  const [name = '', ...argv] = words.slice(nameAt);
  if (!isRunning(name)) fail(1, `service "${name}" is not running`);

  // Below `docker run` come `unshare`, the inside of the container, and the entrypoint.
  let pid = readFileSync(getPidFile(name), 'utf8');
  for (let depth = 0; depth < 3; depth += 1)
    pid = execFileSync('pgrep', ['--newest', '--parent', pid]).toString().trim();

  const service = services[name];
  const given = words
    .slice(0, nameAt)
    .find((word) => word.startsWith('--user='))
    ?.slice('--user='.length);
  const [uid = '0', gid = '0'] = (given ?? service?.user ?? findImage(service?.image).user).split(':');
  const options = ['--target', pid, '--mount', '--net', '--pid', '--root', '--wd', '--setuid', uid, '--setgid', gid];
  process.exit(spawnSync('nsenter', [...options, ...argv], { stdio: 'inherit' }).status ?? 137);
}

function inspectImage(name: string | undefined): void {
  const { entrypoint, user, workingDir, environment } = findImage(name);
  const Env = Object.entries(environment).map((pair) => pair.join('='));
  const Config = { Entrypoint: entrypoint, Cmd: null, User: user, WorkingDir: workingDir, Env };
  process.stdout.write(JSON.stringify([{ Config }]));
}

async function runCompose(): Promise<void> {
  const project = readProject();
  const services: [string, Service][] = Object.entries(JSON.parse(project).services);
  const named = services.filter(([name]) => words.includes(name));
  const print = (lines: string[]) => process.stdout.write(`${lines.join('\n')}\n`);

  if (words[0] === 'exec') execute(Object.fromEntries(services));
  if (words[0] === 'config') print(words.includes('--services') ? services.map(([name]) => name) : [project]);
  if (words[0] === 'ps')
    print(services.map(([name]) => JSON.stringify({ Service: name, State: isRunning(name) ? 'running' : 'exited' })));

  for (const [name, service] of named) {
    if (words[0] === 'up' && !isRunning(name)) startService(name, service);
    if (words[0] !== 'stop' || !isRunning(name)) continue;

    // The whole group, as Docker ends every process of a container.
    process.kill(-Number(readFileSync(getPidFile(name), 'utf8')), 'SIGTERM');
    while (isRunning(name)) await sleep(50);
  }
}

if (verb === 'run') runContainer();
else if (verb === 'compose') await runCompose();
else if (verb === 'image') inspectImage(words.at(-1));
else if (verb !== 'rm') fail(1, `the stand-in has no ${verb} ${words.join(' ')}`);
