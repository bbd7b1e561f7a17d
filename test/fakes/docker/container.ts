import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';

// The inside of a container of the stand-in for Docker. It runs in new mount and network namespaces, as root.

export interface ContainerSpec {
  /** An empty folder, for the root file system and the sockets of published ports. */
  readonly folder: string;
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly user: string;
  readonly workingDir: string;
  readonly mounts: readonly { readonly source: string; readonly target: string; readonly isReadOnly: boolean }[];
  readonly ports: readonly number[];
}

/** Stands for the container's interface: a server that listens only on 127.0.0.1 gets no published connection. */
const ADDRESS = '172.17.0.2';

const spec: ContainerSpec = JSON.parse(process.argv[2] ?? '');
const root = join(spec.folder, 'root');
const run = (program: string, ...args: string[]) => execFileSync(program, args, { stdio: 'inherit' });

/** Like runc, it fails if the mount point is missing from a read-only mount. */
function createMountPoint(source: string, target: string): void {
  const path = join(root, target);
  const isFolder = statSync(source).isDirectory();

  try {
    mkdirSync(isFolder ? path : dirname(path), { recursive: true });
    if (!isFolder && statSync(path, { throwIfNoEntry: false }) === undefined) writeFileSync(path, '');
  } catch (error) {
    const problem = `error mounting "${source}" to rootfs at "${target}": ${String(error)}`;
    process.stderr.write(`docker: Error response from daemon: ${problem}\n`);
    process.exit(125);
  }
}

function mount({ source, target, isReadOnly }: ContainerSpec['mounts'][number]): void {
  const path = join(root, target);
  createMountPoint(source, target);

  run('mount', '--rbind', source, path);
  if (isReadOnly) run('mount', '-o', 'remount,bind,ro', path);
}

run('ip', 'link', 'set', 'lo', 'up');
run('ip', 'address', 'add', `${ADDRESS}/32`, 'dev', 'lo');

mkdirSync(root);
run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'image', root);
for (const path of ['/usr', '/bin', '/lib', '/lib64', '/etc'].filter((each) =>
  statSync(each, { throwIfNoEntry: false }),
))
  mount({ source: path, target: path, isReadOnly: true });
for (const path of ['/dev', '/proc']) mount({ source: path, target: path, isReadOnly: false });
mkdirSync(join(root, 'root'), { mode: 0o700 });
run('install', '-d', '-m', '1777', join(root, 'tmp'));
mkdirSync(join(root, spec.workingDir), { recursive: true });

// As in Docker, an outer mount comes before those within it.
for (const each of spec.mounts.toSorted((one, other) => one.target.length - other.target.length)) mount(each);

for (const port of spec.ports)
  createServer((outer) => {
    const inner = connect(port, ADDRESS).on('error', () => outer.destroy());
    outer
      .on('error', () => inner.destroy())
      .pipe(inner)
      .pipe(outer);
  }).listen(join(spec.folder, String(port)));

const variables = Object.entries(spec.environment).map(([name, value]) => `${name}=${value}`);
const command = ['/usr/bin/env', '-i', `--chdir=${spec.workingDir}`, ...variables, ...spec.argv];
const child = spawn('chroot', [`--userspec=${spec.user}`, '--groups=', root, ...command], { stdio: 'inherit' });

process.on('SIGTERM', () => child.kill('SIGTERM'));
child.on('exit', (status) => process.exit(status ?? 137));
