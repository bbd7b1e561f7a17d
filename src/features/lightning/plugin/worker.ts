import type { Readable, Writable } from 'node:stream';
import { WriteRefused } from '../errors.ts';
import type { Write } from '../ports.ts';
import { Keeper, type KeeperPorts, said } from './keeper.ts';
import { cutter, logged, type Message, parsed, written } from './messages.ts';
import { REPORT_STOP } from './supervisor.ts';

export interface Work extends Omit<KeeperPorts, 'say'> {
  /** Requests of lightningd, and the answers to them. */
  readonly input: Readable;
  readonly output: Writable;
}

/**
 * Answers each `db_write` when it is on stable storage. Resolves when `input` ends.
 */
export async function work({ input, output, ...ports }: Work): Promise<void> {
  const keeper = new Keeper({ ...ports, say: (level, text) => void output.write(logged(level, text)) });

  const answer = async ({ id, method, params }: Message): Promise<void> => {
    if (method === REPORT_STOP) {
      // Not awaited: a write that follows must not wait for it.
      void keeper
        .reportStop((params as { readonly version: number }).version)
        .then(() => output.write(written({ id, result: {} })));
      return;
    }
    try {
      await keeper.keep(writeOf(params));
      output.write(written({ id, result: { result: 'continue' } }));
    } catch (error) {
      output.write(logged('error', said(error)));
      // Whatever is not `continue` ends lightningd without a commit. Its last line repeats this answer.
      output.write(written({ id, result: { result: 'refused', why: said(error) } }));
    }
  };

  const cut = cutter();
  let last = Promise.resolve();
  for await (const chunk of input) {
    for (const message of cut(chunk as Buffer)) last = last.then(() => answer(parsed(message)));
  }
  // A replica that is silent must not keep this process.
  void keeper.close();
}

/** Rejects what no lightningd with SQLite sends. */
function writeOf(params: unknown): Write {
  const { data_version: version, writes } = (params ?? {}) as { data_version?: unknown; writes?: unknown };
  if (typeof version !== 'number' || version !== version >>> 0 || !isTexts(writes)) {
    throw new WriteRefused('lightningd sends changes in a form that is not known here', 'Install a newer Ledgerhold.');
  }
  if (writes.length === 0) {
    throw new WriteRefused(
      'lightningd does not say what it changes, because its database is in PostgreSQL',
      'Remove this plugin, and replicate that database synchronously.',
    );
  }
  return { version, statements: writes };
}

const isTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((each) => typeof each === 'string');
