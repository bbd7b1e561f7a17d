import { toInstant } from '#core/names.ts';
import { decodeConsecutiveBatches, encodeBatch } from '#ledgers/lightning/replication/log/batch.ts';
import { decodeRecord, encodeRecord } from '#ledgers/lightning/replication/log/record.ts';
import { createMessageSplitter } from '#ledgers/lightning/replication/plugin/messages.ts';
import { parsePackedRequest } from '#ledgers/lightning/replication/plugin/parse-request.ts';
import { packStatements, unpackStatements } from '#ledgers/lightning/replication/statements.ts';
import { createSignedEntry, decodeSignedEntry } from '#ledgers/lightning/replication/vault/entry.ts';
import { encodeFrame, FrameDecoder } from '#ledgers/lightning/replication/wire.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';
import { testWithDamage } from '#test/support/damage.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

/** A request over 32 KiB is read in slices, which may end within an escape or a character. */
for (const [size, times] of Object.entries({ small: 1, large: 4000 })) {
  const params = { data_version: 7, writes: ['BEGIN', 'ü "\\{]\u0001'.repeat(times), 'COMMIT'] };
  const request = `{"id":1,"method":"init"}\n\n${JSON.stringify({ id: 'cln:2', method: 'db_write', params })}\n\n`;
  testWithDamage(
    `${size} requests of lightningd`,
    () => request,
    async (bytes) => {
      const split = createMessageSplitter();
      const chunks = await Array.fromAsync(splitIntoChunks(bytes, 50 * times), (chunk) => Buffer.from(chunk));
      return chunks.flatMap(split).map(parsePackedRequest)[1];
    },
  );
}

const STATEMENTS = packStatements(['PRAGMA foreign_keys = ON', "UPDATE vars SET val = 'ü'"]);

testWithDamage(
  'the statements of a Lightning write',
  () => STATEMENTS,
  (bytes) => [...unpackStatements(bytes)],
);
testWithDamage('a record of a Lightning log', () => encodeRecord(1, 7, STATEMENTS).bytes, decodeRecord);
testWithDamage(
  'a Lightning journal',
  () =>
    Buffer.concat(
      [0, 1].flatMap((number) =>
        encodeBatch({ epoch: 1, number, entries: [{ file: 'log', position: 9, bytes: STATEMENTS }] }),
      ),
    ),
  decodeConsecutiveBatches,
);
testWithDamage(
  'frames for a Lightning replica',
  () => Buffer.concat([encodeFrame(3), encodeFrame(2, STATEMENTS)]),
  (bytes) => [...new FrameDecoder(() => 4096).decode(bytes)],
);
testWithDamage(
  'a Lightning entry in the vault',
  async () => {
    const place = { n: 1, previous: null, base: 1, version: 7, replica: { log: 1, position: 0 } };
    const fields = { ...place, node: 'bank', at: toInstant(new Date(0)), kind: 'writes' } as const;
    return (await createSignedEntry(fields, STATEMENTS, generateKeys().signer)).bytes;
  },
  (bytes) => decodeSignedEntry('entry', bytes),
);
