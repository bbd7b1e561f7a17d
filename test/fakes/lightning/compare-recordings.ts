import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { PassThrough } from 'node:stream';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import {
  createMessageSplitter,
  parseMessage,
  serializeMessage,
} from '#ledgers/lightning/replication/plugin/messages.ts';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import { dumpDatabaseContents } from './contents.ts';
import { ModelNode } from './node.ts';
import {
  describeWithLightningRecordings,
  type Request,
  readRecordedDatabase,
  readRecordedSessions,
} from './recordings.ts';

/** Starts a plugin that answers `continue` to every write. */
function startAcceptingPlugin(): Worker {
  const input = new PassThrough();
  const output = new PassThrough();
  const ended = Promise.withResolvers<string>();
  const cut = createMessageSplitter();
  input.on('data', (chunk: Buffer) => {
    for (const { id, method } of cut(chunk).map(parseMessage)) {
      const result = method === 'getmanifest' ? { hooks: [{ name: 'db_write' }] } : { result: 'continue' };
      output.write(serializeMessage({ id, result }));
    }
  });
  return { input, output, ended: ended.promise, kill: () => ended.resolve('killed') };
}

/** Strips the request counter, because a real node also counts its requests to other plugins. */
const withoutId = (request: string): string => request.replace(/"id":"cln:(\w+)#\d+"/, '"id":"$1"');

const isPragma = ({ params }: Request): boolean => params.writes.every((each) => each.startsWith('PRAGMA'));

/** Tests that the model does what real nodes did in these recordings. */
export const testModelAgainstRecordings = (recordings: readonly string[]): void =>
  describeWithLightningRecordings('the model of lightningd', () => {
    let folder = '';
    beforeAll(() => {
      folder = mkdtempSync(join(tmpdir(), 'ledgerhold-model-'));
    });
    afterAll(() => rmSync(folder, { recursive: true, force: true }));

    const openRecordedDatabase = (name: string): DatabaseSync => {
      const file = join(folder, `${name}.sqlite3`);
      writeFileSync(file, readRecordedDatabase(name));
      return new DatabaseSync(file);
    };

    test.each(recordings)('%s: the fake lightningd sends the same database writes as a real one', async (name) => {
      const sent: string[] = [];
      const file = join(folder, `${name}-model.sqlite3`);
      if (name === 'b') writeFileSync(file, readRecordedDatabase('a'));
      const node = new ModelNode({ file, startPlugin: startAcceptingPlugin, sends: (request) => sent.push(request) });
      const starts = readRecordedSessions(name);
      const expected: string[] = [];
      for (const [at, requests] of starts.entries()) {
        const changes = requests.filter(({ method }) => method === 'db_write');
        // A real node that was killed after the answer sends the same version again.
        const again = starts[at + 1]?.find(({ method }) => method === 'db_write')?.params.data_version;
        const isLost = again === changes.at(-1)?.params.data_version;
        await node.start();
        for (const change of changes) {
          expected.push(change.raw);
          const isLast = change === changes.at(-1);
          if (isPragma(change)) await node.pragma(change.params.writes.join());
          else await node.change(change.params.writes.slice(0, -1), isLast && isLost);
        }
        node.kill();
      }
      expect(sent.filter((each) => each.includes('"method":"db_write"')).map(withoutId)).toEqual(
        expected.map(withoutId),
      );
      expect(dumpDatabaseContents(node.database)).toEqual(dumpDatabaseContents(openRecordedDatabase(name)));
      node.close();
    });
  });
