import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { findResource, type Pod, type Resource } from './chart.ts';
import { ROOT } from './tools.ts';

type Files = Readonly<Record<string, string>>;

/** Reads what the Dockerfile's last stage says about running the image. */
export function readImage() {
  const stage =
    readFileSync(join(ROOT, 'Dockerfile'), 'utf8')
      .split(/^FROM /m)
      .at(-1) ?? '';
  const read = (word: string) => [...stage.matchAll(new RegExp(`^${word} (.*)$`, 'gm'))].map(([, rest = '']) => rest);
  return {
    copied: read('COPY').map((line) => line.split(' ').at(-1) ?? ''),
    env: read('ENV'),
    user: read('USER').join(),
    workdir: read('WORKDIR').join(),
    entrypoint: JSON.parse(read('ENTRYPOINT').join()) as string[],
    command: JSON.parse(read('CMD').join()) as string[],
  };
}

/** Writes files as the kubelet does: root's, for the pod's group, behind links into a folder whose name changes. */
function writeProjectedFiles(folder: string, files: Files, mode = 0o644, fsGroup?: number): void {
  const version = mkdtempSync(join(folder, '..version-'));
  chmodSync(version, 0o755);
  symlinkSync(basename(version), join(folder, '..data'));
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(version, name), text);
    chownSync(join(version, name), 0, fsGroup ?? 0);
    chmodSync(join(version, name), fsGroup === undefined ? mode : mode | 0o440);
    symlinkSync(join('..data', name), join(folder, name));
  }
}

export interface Cluster {
  /** Holds the volumes. A claim keeps its files from pod to pod, in the subfolder of its name. */
  readonly folder: string;
  readonly secrets: Readonly<Record<string, Files>>;
  /** The folder with a built image's files. Default: this machine's programs, and what the Dockerfile copies. */
  readonly image?: string;
}

function createVolume(cluster: Cluster, resources: readonly Resource[], pod: Pod, name: string): string {
  const {
    configMap,
    secret,
    projected,
    persistentVolumeClaim: claim,
  } = pod.volumes.find((each) => each.name === name) ?? {};
  const { fsGroup } = pod.securityContext;
  const folder = claim ? join(cluster.folder, claim.claimName) : mkdtempSync(join(cluster.folder, `${name}-`));
  mkdirSync(folder, { recursive: true });
  chownSync(folder, 0, fsGroup ?? 0);
  chmodSync(folder, claim ? 0o2775 : 0o2777);
  const secrets = secret ? [secret.secretName] : (projected?.sources.map((each) => each.secret.name) ?? []);
  const files = configMap
    ? resources.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === configMap.name)?.data
    : Object.fromEntries(secrets.flatMap((each) => Object.entries(cluster.secrets[each] ?? {})));
  if (configMap || secrets.length > 0)
    writeProjectedFiles(folder, files ?? {}, (secret ?? projected)?.defaultMode, fsGroup);
  return folder;
}

/** Runs a rendered pod with its user, variables and volumes, by `startContainer`. */
export function startPod(
  cluster: Cluster,
  resources: readonly Resource[],
  kind: 'Deployment' | 'Job',
  otherArgs?: readonly string[],
): ChildProcess {
  const pod = findResource(resources, kind).spec?.template?.spec;
  if (pod === undefined) throw new Error(`the ${kind} has no pod`);
  const [{ args, env = [], volumeMounts, securityContext }] = pod.containers;
  const { runAsUser, runAsGroup, fsGroup = runAsGroup } = pod.securityContext;
  return startContainer(cluster, {
    argv: [...readImage().entrypoint, ...(otherArgs ?? args)],
    user: { uid: runAsUser, gid: runAsGroup, group: fsGroup },
    env: env.map(({ name, value, valueFrom: from }) => {
      return `${name}=${from ? cluster.secrets[from.secretKeyRef.name]?.[from.secretKeyRef.key] : value}`;
    }),
    mounts: volumeMounts.map((mount) => ({ ...mount, source: createVolume(cluster, resources, pod, mount.name) })),
    isRootWritable: !securityContext.readOnlyRootFilesystem,
  });
}

interface Container {
  readonly argv: readonly string[];
  readonly user: { readonly uid: number; readonly gid: number; readonly group: number };
  /** `NAME=value`, besides those of the Dockerfile. */
  readonly env?: readonly string[];
  readonly mounts?: readonly { readonly source: string; readonly mountPath: string; readonly readOnly?: boolean }[];
  readonly isRootWritable?: boolean;
}

/**
 * Runs a container without an engine: as process 1, without capabilities, in this machine's network. Needs root. The
 * returned process is the parent of process 1, and takes it along when it is killed.
 */
export function startContainer(
  cluster: Cluster,
  { argv, user, env = [], mounts = [], isRootWritable = false }: Container,
): ChildProcess {
  const image = readImage();
  const root = mkdtempSync(join(cluster.folder, 'root-'));
  const bind = (source: string, target: string, isReadOnly = true) => [
    'bind',
    source,
    root + target,
    isReadOnly ? 'ro' : 'rw',
  ];
  const ids = [`--reuid=${user.uid}`, `--regid=${user.gid}`, `--groups=${user.group}`];
  const asUser = ['setpriv', ...ids, '--no-new-privs', '--bounding-set=-all', '--pdeathsig=keep'];
  const variables = ['PATH=/usr/local/bin:/usr/bin:/bin', ...image.env, ...env];
  const borrowedFiles = [
    ['mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', root],
    ...['/usr', '/bin', '/lib', '/lib64', '/etc/alternatives'].map((path) => bind(path, path)),
    ['mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', `${root}/usr/local`],
    bind(process.execPath, '/usr/local/bin/node'),
    ['mount', '-o', 'remount,bind,ro', `${root}/usr/local`],
    ...image.copied.map((path) => bind(join(ROOT, basename(path)), path)),
  ];
  const steps = [
    ...(cluster.image === undefined ? borrowedFiles : [bind(cluster.image, '', false)]),
    bind('/etc/hosts', '/etc/hosts'),
    ['mkdir', '-p', `${root}/dev`, `${root}/proc`],
    ['mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', `${root}/dev`],
    ...['/dev/null', '/dev/urandom'].map((path) => bind(path, path, false)),
    ['mkdir', '-m', '1777', `${root}/dev/shm`],
    ['ln', '-s', '/proc/self/fd', `${root}/dev/fd`],
    ['mount', '-t', 'proc', 'proc', `${root}/proc`],
    ...mounts.map(({ source, mountPath, readOnly = false }) => bind(source, mountPath, readOnly)),
    ...(isRootWritable ? [] : [['mount', '-o', 'remount,bind,ro', root]]),
    // As in runc, root enters the working folder, which the user may not be allowed to.
    ['exec', 'chroot', root, 'env', `--chdir=${image.workdir}`, ...asUser, 'env', '-i', ...variables, ...argv],
  ];
  const script = `bind() {
      [ -e "$1" ] || return 0
      if [ -d "$1" ]; then mkdir -p "$2"; else mkdir -p "$(dirname "$2")" && touch "$2"; fi
      mount --bind -o "$3" "$1" "$2"
    }
    umask 022
    ${steps.map((step) => step.map(quoteShellArg).join(' ')).join('\n')}`;
  return spawn('unshare', ['--mount', '--pid', '--kill-child', 'sh', '-ec', script], {
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
  });
}

/** Sends SIGTERM to the pod's process 1, as the kubelet does. */
export function stopPod({ pid }: ChildProcess): void {
  const child = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
  if (child > 1) process.kill(child, 'SIGTERM');
}
