import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { WriteRefused } from '../errors.ts';
import type { AnyWrite } from '../ports.ts';
import { type RuneKeys, sealRunesInWrite } from '../runes.ts';
import { freeGrownBytes } from './growing-buffer.ts';
import { createMessageSplitter, serializeLogMessage, serializeMessage } from './messages.ts';
import { parsePackedRequest } from './parse-request.ts';
import { REPORT_STOP } from './supervisor.ts';
import { formatErrorLine, WriteForwarder, type WriteForwarderPorts } from './write-forwarder.ts';

export interface WorkerOptions extends Omit<WriteForwarderPorts, 'log'> {
  /** Requests of lightningd, and the answers to them. */
  readonly input: Readable;
  readonly output: Writable;
  /** Called for each write that stores a rune. */
  readonly readRuneKeys: () => Promise<RuneKeys>;
}

/** Answers each `db_write` once the write is on stable storage. Resolves when `input` ends. */
export async function serveDbWriteRequests({ input, output, readRuneKeys, ...ports }: WorkerOptions): Promise<void> {
  const forwarder = new WriteForwarder({
    ...ports,
    log: (level, text) => void output.write(serializeLogMessage(level, text)),
  });

  const handleRequest = async (request: Buffer): Promise<void> => {
    const { id, method, params } = parsePackedRequest(request);
    freeGrownBytes(request);
    if (method === REPORT_STOP) {
      // Not awaited: the next write must not wait for the stop report.
      void forwarder
        .reportStop((params as { readonly version: number }).version)
        .then(() => output.write(serializeMessage({ id, result: {} })));
      return;
    }
    try {
      const write = parseDbWriteParams(params);
      await forwarder.storeOnReplicaOrSpool(await sealRunesInWrite(write, readRuneKeys));
      if ('packed' in write) freeGrownBytes(write.packed);
      output.write(serializeMessage({ id, result: { result: 'continue' } }));
    } catch (error) {
      output.write(serializeLogMessage('error', formatErrorLine(error)));
      // Any result but `continue` makes lightningd exit without a commit. Its last log line repeats this response.
      output.write(serializeMessage({ id, result: { result: 'refused', why: formatErrorLine(error) } }));
    }
  };

  const splitMessages = createMessageSplitter();
  let last = Promise.resolve();
  // `for await` would join the chunks that are waiting, and leave the originals to the garbage collector.
  input.on('data', (chunk: Buffer) => {
    for (const message of splitMessages(chunk)) last = last.then(() => handleRequest(message));
  });
  await once(input, 'end');
  // Not awaited: an unresponsive replica must not keep this process alive.
  void forwarder.close();
}

/** Throws `WriteRefused` for parameters that a lightningd with SQLite would not send. */
function parseDbWriteParams(params: unknown): AnyWrite {
  const { data_version: version, writes } = (params ?? {}) as { data_version?: unknown; writes?: unknown };
  if (typeof version !== 'number' || version !== version >>> 0 || !(Buffer.isBuffer(writes) || isStringArray(writes))) {
    throw new WriteRefused('lightningd sends changes in an unknown format', 'Install a newer Ledgerhold.');
  }
  if (writes.length === 0) {
    throw new WriteRefused(
      'lightningd does not say what it changes, because its database is in PostgreSQL',
      'Remove this plugin, and replicate that database synchronously.',
    );
  }
  return Buffer.isBuffer(writes) ? { version, packed: writes } : { version, statements: writes };
}

const isStringArray = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((each) => typeof each === 'string');
