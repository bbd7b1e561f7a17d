import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { encodeFrameInSlices, FrameDecoder } from '#ledgers/lightning/replication/wire.ts';

test('Lightning replication frames are decoded as they were sent, wherever the stream is split', async () => {
  const sizes = fc.array(fc.oneof(fc.nat(8), fc.nat(200_000)), { maxLength: 4 });
  await fc.assert(
    fc.property(sizes, fc.array(fc.oneof(fc.nat(30), fc.nat(400_000))), (lengths, cuts) => {
      const frames = lengths.map((length, kind) => ({ kind, body: Buffer.alloc(length, `${kind} of ${length}`) }));
      const stream = Buffer.concat(frames.flatMap(({ kind, body }) => encodeFrameInSlices(kind, body)));
      const places = [0, ...cuts.filter((at) => at < stream.length).sort((a, b) => a - b)];
      const decoder = new FrameDecoder();
      const found = places.flatMap((from, n) => [...decoder.decode(Buffer.from(stream.subarray(from, places[n + 1])))]);
      const describeFrame = ({ kind, body }: { kind: number; body: Buffer }) => `${kind} ${body.toString()}`;
      expect(found.map(describeFrame)).toEqual(frames.map(describeFrame));
    }),
  );
});
