import { createHash } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import { connect } from 'node:tls';
import { OtherReplica } from './errors.ts';
import { createSelfSignedTlsCredentials, getPeerPin } from './identity.ts';
import type { AnyWrite, NewestState, NodeReport, ReplicaStatus, WriteTarget } from './ports.ts';
import { RequestChannel } from './request-channel.ts';
import { packWrite } from './statements.ts';
import { encodeFrame, encodeFrameInSlices, encodeUint32, KIND, PROTOCOL } from './wire.ts';

export interface ReplicaAddress {
  readonly host: string;
  readonly port: number;
  /** The replica's key pin, as `ledgerhold lightning replica` prints it. A server with another key is rejected. */
  readonly pin: string;
}

export interface ReplicaOptions extends ReplicaAddress {
  /** The client's private key in PEM (`generatePrivateKey`). The replica knows its pin. */
  readonly key: string;
  /** The name under which the replica stores this node's writes. */
  readonly node: string;
  /** The fencing number that permits writes: 1 at first, raised by each restore. Without it, access is read-only. */
  readonly lease?: number;
  /** Milliseconds without a response before the replica counts as unreachable. */
  readonly timeoutMs?: number;
}

/** A connection to a replica. Once it has ended, every call rejects with `TargetAway`: connect again. */
export interface Replica extends WriteTarget, AsyncDisposable {
  /** Resolves when either side has closed the connection. */
  readonly ended: Promise<void>;
  status(): Promise<ReplicaStatus>;
  /** Resolves when the replica has stored the report. Rejects with `WriteRefused` if it holds another node's data. */
  report(report: NodeReport): Promise<void>;
  /** Makes the replica reject every plugin with an older lease. Resolves to the new one, which this connection then has. */
  takeOver(): Promise<number>;
  /** Resolves when the replica has recorded that the node may spool writes while the replica is unreachable. */
  allowSpool(spoolId?: string): Promise<void>;
  /** Records that the node has stopped spooling, provided that `version` is also the replica's newest version. */
  endSpool(version: number): Promise<void>;
  /** Writes the newest state, as a database, to a new file. Never overwrites. */
  download(file: string): Promise<NewestState>;
  /** Resets the node's log to this database file. The node must be stopped. Resolves to the database's version. */
  upload(file: string): Promise<number>;
}

/** Bytes of an uploaded file per frame. */
const UPLOAD_CHUNK_BYTES = 1024 * 1024;

/**
 * Connects over TLS 1.3. Each side pins the other's key, so certificate authorities, host names and clocks play no
 * part. Rejects with `TargetAway` if the replica is unreachable, with `OtherReplica` if it has another key, and with
 * `WriteRefused` if it does not accept this node.
 */
export async function connectReplica(options: ReplicaOptions): Promise<Replica> {
  const { host, port, pin, key, node, lease = 0, timeoutMs = 10_000 } = options;
  const socket = connect({
    host,
    port,
    ...createSelfSignedTlsCredentials(key),
    rejectUnauthorized: false,
    minVersion: 'TLSv1.3',
  });
  const channel = new RequestChannel(socket, `the replica at ${host}:${port}`, timeoutMs);
  await channel.opened;
  if (getPeerPin(socket) !== pin) {
    await channel.close();
    throw new OtherReplica(`${host}:${port}`);
  }
  const hello = encodeFrame(KIND.hello, Buffer.from([PROTOCOL]), encodeUint32(lease), Buffer.from(node));
  await channel.request(hello, KIND.done);
  return {
    ended: channel.ended,
    newest: async () => parseOptionalUint32(await channel.request(encodeFrame(KIND.newest), KIND.number)),
    append: async (write: AnyWrite) => {
      await channel.request(encodeFrameInSlices(KIND.append, encodeUint32(write.version), packWrite(write)), KIND.done);
    },
    status: async () => parseJsonBody(await channel.request(encodeFrame(KIND.status), KIND.document)),
    report: async (report) => {
      await channel.request(encodeFrame(KIND.report, Buffer.from(JSON.stringify(report))), KIND.done);
    },
    takeOver: async () => (await channel.request(encodeFrame(KIND.takeOver, Buffer.of(1)), KIND.number)).readUInt32BE(),
    allowSpool: async (spoolId = '') => {
      await channel.request(encodeFrame(KIND.allowSpool, Buffer.from(spoolId)), KIND.done);
    },
    endSpool: async (version) => {
      await channel.request(encodeFrame(KIND.endSpool, encodeUint32(version)), KIND.done);
    },
    download: (file) => downloadDatabase(channel, file),
    upload: (file) => uploadDatabase(channel, file),
    close: () => channel.close(),
    [Symbol.asyncDispose]: () => channel.close(),
  };
}

const parseOptionalUint32 = (body: Buffer): number | undefined => (body.length === 0 ? undefined : body.readUInt32BE());
const parseJsonBody = <Document>(body: Buffer): Document => JSON.parse(body.toString()) as Document;

async function downloadDatabase(channel: RequestChannel, path: string): Promise<NewestState> {
  await using file = await open(path, 'wx', 0o600);
  try {
    const state = parseJsonBody<NewestState>(await channel.request(encodeFrame(KIND.rebuild), KIND.document));
    const hash = createHash('sha256');
    for (let at = 0; at < state.size;) {
      const position = Buffer.alloc(8);
      position.writeBigUInt64BE(BigInt(at));
      const chunk = await channel.request(encodeFrame(KIND.read, position), KIND.chunk);
      if (chunk.length === 0) throw channel.destroyAndRejectPending('has sent an incomplete database');
      await file.writeFile(chunk);
      hash.update(chunk);
      at += chunk.length;
    }
    if (hash.digest('hex') !== state.sha256)
      throw channel.destroyAndRejectPending('has sent a database that does not match its checksum');
    await file.sync();
    return state;
  } catch (error) {
    // A node must never start from a partial download.
    await rm(path);
    throw error;
  }
}

async function uploadDatabase(channel: RequestChannel, path: string): Promise<number> {
  await using file = await open(path);
  const chunk = Buffer.alloc(UPLOAD_CHUNK_BYTES);
  for (let read = 1; read > 0;) {
    read = (await file.read(chunk)).bytesRead;
    if (read > 0) await channel.request(encodeFrame(KIND.upload, chunk.subarray(0, read)), KIND.done);
  }
  return (await channel.request(encodeFrame(KIND.upload), KIND.number)).readUInt32BE();
}
