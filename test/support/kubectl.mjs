// A stand-in of `kubectl` for volume snapshots. It keeps what was created in the folder CLUSTER.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const [verb, kind, name] = process.argv.slice(2).filter((word) => !/^--(context|namespace|request-timeout)=/.test(word));
const cluster = process.env['CLUSTER'] ?? '';
const fileOf = (snapshot) => join(cluster, `${snapshot}.json`);

function fail(why) {
  process.stderr.write(`${why}\n`);
  process.exit(1);
}

function found() {
  if (kind === 'volumesnapshots' || kind === 'volumesnapshotcontents') return { items: [] };
  if (kind === 'persistentvolumeclaim' && name === 'cometbft-data') {
    const spec = { accessModes: ['ReadWriteOnce'], storageClassName: 'premium', volumeMode: 'Filesystem', volumeName: 'pv-1' };
    return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', spec, status: { phase: 'Bound', capacity: { storage: '480Gi' } } };
  }
  if (kind === 'volumesnapshotcontent') {
    const spec = { driver: 'pd.csi.storage.gke.io', deletionPolicy: 'Delete' };
    return { kind: 'VolumeSnapshotContent', spec, status: { readyToUse: true, snapshotHandle: 'projects/p/snapshots/1' } };
  }
  if (kind === 'volumesnapshot' && existsSync(fileOf(name))) {
    const { looks, ...snapshot } = JSON.parse(readFileSync(fileOf(name), 'utf8'));
    writeFileSync(fileOf(name), JSON.stringify({ ...snapshot, looks: looks + 1 }));
    // The controller adds the status some time after the creation.
    if (looks === 0) return snapshot;
    const isSlow = existsSync(join(cluster, 'slow'));
    const error = isSlow ? { error: { message: 'the driver has no room' } } : {};
    return { ...snapshot, status: { boundVolumeSnapshotContentName: 'content-1', readyToUse: !isSlow, ...error } };
  }
  return fail(`Error from server (NotFound): ${kind} "${name}" not found`);
}

if (verb === 'create') {
  const snapshot = JSON.parse(readFileSync(0, 'utf8'));
  const { generateName, ...metadata } = snapshot.metadata;
  const created = { ...snapshot, metadata: { ...metadata, name: `${generateName}x7k2p` } };
  writeFileSync(fileOf(created.metadata.name), JSON.stringify({ ...created, looks: 0 }));
  process.stdout.write(JSON.stringify(created));
} else if (verb === 'get') {
  process.stdout.write(JSON.stringify(found()));
} else if (verb === 'patch') {
  process.stdout.write('{}');
} else if (verb === 'delete') {
  rmSync(fileOf(name));
  process.stdout.write(`${kind} "${name}" deleted\n`);
} else {
  fail(`error: unknown command "${verb}"`);
}
