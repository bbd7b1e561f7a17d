import { createHash } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import { connect } from 'node:tls';
import { OtherReplica, TargetAway } from './errors.ts';
import { credentialsOf, pinOfPeer } from './identity.ts';
import { Line } from './line.ts';
import type { NewestState, NodeReport, ReplicaStatus, Target, Write } from './ports.ts';
import { packStatements } from './statements.ts';
import { frame, KIND, PROTOCOL, uint32 } from './wire.ts';

export interface ReplicaAddress {
  readonly host: string;
  readonly port: number;
  /** The replica's pin, as `ledgerhold lightning replica` prints it. No other server is talked to. */
  readonly pin: string;
}

export interface ReplicaOptions extends ReplicaAddress {
  /** This side's private key in PEM (`newPrivateKey`). The replica knows its pin. */
  readonly key: string;
  /** The name under which the replica keeps this node's writes. */
  readonly node: string;
  /** Of the plugin, from its settings: 1, or what `takeOver` has given. Who has none only reads. */
  readonly lease?: number;
  /** Milliseconds until a silent replica counts as away. */
  readonly patience?: number;
}

/** A connection to a replica. Once it has ended, every call rejects with `TargetAway`: connect again. */
export interface Replica extends Target {
  /** Resolves when the connection has ended, whoever has ended it. */
  readonly ended: Promise<void>;
  status(): Promise<ReplicaStatus>;
  /** Resolves when the replica has stored what follows from it. Rejects with `WriteRefused` if it keeps another node. */
  report(report: NodeReport): Promise<void>;
  /** From now on the replica refuses every plugin with an older lease. Resolves to the lease of the restored node. */
  takeOver(): Promise<number>;
  /** Resolves when the replica has stored that the node may go on without it. */
  allowSpool(): Promise<void>;
  /** The same that it always waits, if the replica's newest version is this one too. */
  endSpool(version: number): Promise<void>;
  /** Writes the newest state, as a database, to a new file. Never overwrites. */
  download(file: string): Promise<NewestState>;
  /** Begins the node's log anew with its database. The node must not run. Resolves to the database's version. */
  upload(file: string): Promise<number>;
}

/** Of a file that is uploaded, in one frame. */
const PIECE = 1024 * 1024;

/**
 * Connects by TLS 1.3. Both sides know the other's key, so no authority, name or clock matters. Rejects with
 * `TargetAway` if there is no such replica, with `OtherReplica` if it has another key, and with `WriteRefused` if it does not take this node.
 */
export async function connectReplica(options: ReplicaOptions): Promise<Replica> {
  const { host, port, pin, key, node, lease = 0, patience = 10_000 } = options;
  const socket = connect({ host, port, ...credentialsOf(key), rejectUnauthorized: false, minVersion: 'TLSv1.3' });
  const line = new Line(socket, `the replica at ${host}:${port}`, patience);
  await line.opened;
  if (pinOfPeer(socket) !== pin) {
    await line.close();
    throw new OtherReplica(`${host}:${port}`);
  }
  const hello = frame(KIND.hello, Buffer.from([PROTOCOL]), uint32(lease), Buffer.from(node));
  await line.ask(hello, KIND.done);
  return {
    ended: line.ended,
    newest: async () => numberIn(await line.ask(frame(KIND.newest), KIND.number)),
    append: async ({ version, statements }: Write) => {
      await line.ask(frame(KIND.append, uint32(version), packStatements(statements)), KIND.done);
    },
    status: async () => documentIn(await line.ask(frame(KIND.status), KIND.document)),
    report: (report) => sendReport(line, report),
    takeOver: async () => (await line.ask(frame(KIND.takeOver, Buffer.of(1)), KIND.number)).readUInt32BE(),
    allowSpool: async () => {
      await line.ask(frame(KIND.allowSpool), KIND.done);
    },
    endSpool: async (version) => {
      await line.ask(frame(KIND.endSpool, uint32(version)), KIND.done);
    },
    download: (file) => download(line, file),
    upload: (file) => upload(line, file),
    close: () => line.close(),
  };
}

const numberIn = (body: Buffer): number | undefined => (body.length === 0 ? undefined : body.readUInt32BE());
const documentIn = <Document>(body: Buffer): Document => JSON.parse(body.toString()) as Document;

async function sendReport(line: Line, report: NodeReport): Promise<void> {
  try {
    await line.ask(frame(KIND.report, Buffer.from(JSON.stringify(report))), KIND.done);
  } catch (error) {
    // The node must go on while its replica has not been updated yet.
    if (!(error instanceof TargetAway && error.message.includes('does not know requests of kind'))) throw error;
  }
}

async function download(line: Line, path: string): Promise<NewestState> {
  await using file = await open(path, 'wx', 0o600);
  try {
    const state = documentIn<NewestState>(await line.ask(frame(KIND.rebuild), KIND.document));
    const hash = createHash('sha256');
    for (let at = 0; at < state.size; ) {
      const position = Buffer.alloc(8);
      position.writeBigUInt64BE(BigInt(at));
      const piece = await line.ask(frame(KIND.read, position), KIND.piece);
      if (piece.length === 0) throw line.end('has sent too little');
      await file.writeFile(piece);
      hash.update(piece);
      at += piece.length;
    }
    if (hash.digest('hex') !== state.sha256) throw line.end('has sent other bytes than it has rebuilt');
    await file.sync();
    return state;
  } catch (error) {
    // Half a database must never be started.
    await rm(path);
    throw error;
  }
}

async function upload(line: Line, path: string): Promise<number> {
  await using file = await open(path);
  const piece = Buffer.alloc(PIECE);
  for (let read = 1; read > 0; ) {
    read = (await file.read(piece)).bytesRead;
    if (read > 0) await line.ask(frame(KIND.upload, piece.subarray(0, read)), KIND.done);
  }
  return (await line.ask(frame(KIND.upload), KIND.number)).readUInt32BE();
}
