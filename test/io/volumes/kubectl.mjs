// A stand-in of `kubectl` for volumes and their snapshots. The folder CLUSTER has a folder with files for each claim, and for
// each snapshot a copy of it and a JSON file. A file named `slow`, `locked` or `stuck-CLAIM` there makes snapshots fail,
// and so does `no-rights`, `no-class`, `no-pod` or `a-failover`.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const text = { type: 'string' };
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    context: text,
    namespace: { ...text, short: 'n' },
    'field-selector': text,
    output: { ...text, short: 'o' },
    filename: { ...text, short: 'f' },
    patch: { ...text, short: 'p' },
    'dry-run': text,
    selector: text,
    type: text,
    wait: text,
    'ignore-not-found': { type: 'boolean' },
  },
});
const [verb, kind, name] = positionals;
const cluster = process.env['CLUSTER'] ?? '';
const claimed = (claim) => join(cluster, 'claims', claim);
const snapshotted = (snapshot) => join(cluster, 'snapshots', snapshot);
const isSet = (flag) => existsSync(join(cluster, flag));

function fail(why) {
  process.stderr.write(`${why}\n`);
  process.exit(1);
}

const read = (snapshot) => JSON.parse(readFileSync(`${snapshotted(snapshot)}.json`, 'utf8'));
const answer = (object) => process.stdout.write(JSON.stringify(object));

/** The components of one volume ask for its snapshot at the same time, and none may read half a file. */
function write(snapshot, object) {
  const partial = join(cluster, `${snapshot}.${process.pid}`);
  writeFileSync(partial, JSON.stringify(object));
  renameSync(partial, `${snapshotted(snapshot)}.json`);
}

function copy(from, to) {
  mkdirSync(to);
  execFileSync('cp', ['-a', `${from}/.`, to]);
}

/** A snapshot is of one moment, so the volume's PostgreSQL stands still while its files are copied. */
function copyAtOnce(from, to) {
  const pidFile = join(from, 'data/postmaster.pid');
  if (!existsSync(pidFile)) return copy(from, to);
  const server = Number.parseInt(readFileSync(pidFile, 'utf8'), 10);
  process.kill(server, 'SIGSTOP');
  const children = readFileSync(`/proc/${server}/task/${server}/children`, 'utf8').match(/\d+/g).map(Number);
  try {
    for (const pid of children) process.kill(pid, 'SIGSTOP');
    copy(from, to);
  } finally {
    for (const pid of [...children, server]) process.kill(pid, 'SIGCONT');
  }
}

function claimOf(claim) {
  if (!existsSync(claimed(claim))) fail(`Error from server (NotFound): persistentvolumeclaims "${claim}" not found`);
  const spec = { accessModes: ['ReadWriteOnce'], storageClassName: 'premium', volumeMode: 'Filesystem', volumeName: 'pv-1' };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', spec, status: { phase: 'Bound', capacity: { storage: '480Gi' } } };
}

/** The controller says some time after the creation that the snapshot was cut, and later that it is ready. */
function snapshotOf(snapshot) {
  if (!existsSync(`${snapshotted(snapshot)}.json`)) {
    fail(`Error from server (NotFound): volumesnapshots "${snapshot}" not found`);
  }
  const { looks, ...object } = read(snapshot);
  write(snapshot, { ...object, looks: looks + 1 });
  if (looks === 0 && !isSet('slow')) return object;
  const isLate = isSet('slow') || isSet(`stuck-${object.spec.source.persistentVolumeClaimName}`);
  const error = isLate ? { error: { message: 'the driver has no room' } } : {};
  const cut = isSet('slow') ? {} : { creationTime: object.metadata.creationTimestamp };
  const status = { boundVolumeSnapshotContentName: `content-of-${snapshot}`, readyToUse: looks > 1 && !isLate };
  return { ...object, status: { ...status, ...cut, ...error } };
}

function create() {
  const { metadata, ...object } = JSON.parse(readFileSync(0, 'utf8'));
  if (object.kind === 'PersistentVolumeClaim') return createClaim({ metadata, ...object });
  const { generateName, ...others } = metadata;
  const made = `${generateName}${randomBytes(3).toString('hex')}`;
  const creationTimestamp = new Date().toISOString();
  copyAtOnce(claimed(object.spec.source.persistentVolumeClaimName), snapshotted(made));
  const created = { ...object, metadata: { ...others, name: made, creationTimestamp } };
  write(made, { ...created, looks: 0 });
  return created;
}

function list() {
  const [label, value] = values.selector.split('=');
  const all = readdirSync(join(cluster, 'snapshots')).filter((file) => file.endsWith('.json'));
  const items = all.map((file) => read(file.slice(0, -5))).filter(({ metadata }) => metadata.labels[label] === value);
  return { items: items.map(({ looks, ...object }) => ({ ...object, status: { readyToUse: looks > 1 } })) };
}

function remove() {
  if (isSet('locked')) fail(`Error from server (Forbidden): volumesnapshots "${name}" is forbidden`);
  rmSync(`${snapshotted(name)}.json`, { force: values['ignore-not-found'] === true });
  rmSync(snapshotted(name), { recursive: true, force: true });
}

/** Makes the volume of a claim from its snapshot. */
function createClaim({ metadata, spec }) {
  if (values['dry-run'] === 'server') {
    if (!existsSync(claimed(metadata.name))) return { metadata, spec };
    fail(`Error from server (AlreadyExists): persistentvolumeclaims "${metadata.name}" already exists`);
  }
  if (existsSync(claimed(metadata.name))) fail(`The PersistentVolumeClaim "${metadata.name}" is invalid: spec: Forbidden`);
  copy(snapshotted(spec.dataSource.name), claimed(metadata.name));
  return { metadata, spec };
}

function retainVolume() {
  const { spec } = JSON.parse(values.patch);
  if (name !== 'pv-1' || spec.persistentVolumeReclaimPolicy !== 'Retain') fail(`persistentvolumes "${name}" not found`);
  answer({ spec });
}

const removeClaim = () => rmSync(claimed(name), { recursive: true });

const VERBS = {
  create: () => answer(create()),
  'get persistentvolumeclaim': () => {
    if (existsSync(claimed(name)) || values['ignore-not-found'] !== true) answer({ metadata: { name }, ...claimOf(name) });
  },
  'auth can-i': () => {
    process.stdout.write(isSet('no-rights') ? 'no\n' : 'yes\n');
    process.exitCode = isSet('no-rights') ? 1 : 0;
  },
  'get volumesnapshotclasses': () => {
    const annotations = { 'snapshot.storage.kubernetes.io/is-default-class': 'true' };
    answer({ items: isSet('no-class') ? [] : [{ metadata: { name: 'premium', annotations }, driver: 'pd.csi.storage.gke.io' }] });
  },
  'get pods': () => {
    const volumes = readdirSync(claimed('')).map((claimName) => ({ persistentVolumeClaim: { claimName } }));
    const primary = { metadata: { name: 'postgres-1' }, spec: {}, status: { podIPs: [{ ip: '127.0.0.1' }] } };
    const pods = [{ metadata: { name: 'postgres-0' }, spec: { volumes } }, ...(isSet('a-failover') ? [primary] : [])];
    answer({ items: isSet('no-pod') ? [] : pods });
  },
  'get pvc': () => process.stdout.write(claimOf(name).spec.volumeName),
  'get volumesnapshot': () => answer(snapshotOf(name)),
  'get volumesnapshots': () => answer(list()),
  'get volumesnapshotcontents': () => answer({ items: [] }),
  'get volumesnapshotcontent': () => {
    const snapshotHandle = `projects/p/snapshots/${name.slice('content-of-'.length)}`;
    answer({ spec: { driver: 'pd.csi.storage.gke.io', deletionPolicy: 'Delete' }, status: { snapshotHandle } });
  },
  'patch volumesnapshotcontent': () => answer({}),
  'patch pv': retainVolume,
  'patch persistentvolume': retainVolume,
  'delete volumesnapshot': remove,
  'delete pvc': removeClaim,
  'delete persistentvolumeclaim': removeClaim,
  apply: () => createClaim(JSON.parse(readFileSync(values.filename, 'utf8'))),
};
const act = VERBS[kind === undefined ? verb : `${verb} ${kind}`];
if (act === undefined) fail(`error: unknown command "${positionals.join(' ')}"`);
act();
