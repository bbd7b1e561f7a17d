import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type ArchiveListing, createListingParser } from '#io/postgres/wal/archive-listing.ts';
import { formatSegmentName } from '#io/postgres/wal/timelines.ts';

function parseInPieces(text: string, size: number): ArchiveListing {
  const parser = createListingParser();
  for (let at = 0; at < text.length; at += size) parser.write(text.slice(at, at + size));
  return parser.end();
}

const toPath = (name: string, suffix: string) => `${name.slice(0, 16)}/${name}${suffix}`;
const formatListing = (paths: readonly string[]): string =>
  JSON.stringify(Object.fromEntries(paths.map((path) => [path, { type: 'file', size: 1, time: path.length }])));

test('a listing gives its segments in order, however its output is cut and whatever other files it has', async () => {
  const place = fc.record({ timeline: fc.nat(3), high: fc.nat(2 ** 32 - 1), low: fc.nat(255) });
  const names = fc.uniqueArray(place.map(formatSegmentName), { maxLength: 30 });
  const others = fc.array(fc.string({ unit: fc.constantFrom('}', ',', '"', ':', '{', '\\', 'x') }));

  const check = fc.property(names, others, fc.integer({ min: 1, max: 300 }), (segments, strays, size) => {
    const paths = segments.map((name, n) => toPath(name, `-${n.toString(16)}${n % 2 === 0 ? '.zst' : ''}`));
    const pushed = segments.map((name) => toPath(name, '-ab.gz.pgbackrest.tmp'));
    const listing = parseInPieces(formatListing([...strays, ...paths, '00000002.history', ...pushed]), size);

    const found = listing.segments.map((each) => [listing.getPath(each), listing.getStoredAt(each)]);
    expect(found).toEqual(paths.toSorted().map((path) => [path, path.length * 1000]));
    expect([...listing.histories]).toEqual([[2, { path: '00000002.history', storedAt: 16_000 }]]);
  });
  await fc.assert(check);
});

test('a long listing keeps each path, and never more than a piece of its text', () => {
  const paths = Array.from({ length: 5000 }, (_, n) =>
    toPath(formatSegmentName({ timeline: 1, high: n >> 8, low: n & 255 }), `-${n.toString(16).padStart(40, 'a')}.gz`),
  );
  const parser = createListingParser();
  for (const piece of formatListing(paths).match(/.{1,1000}/g) ?? []) {
    parser.write(piece);
    expect(parser.getRest().length).toBeLessThan(1000);
  }
  const listing = parser.end();
  expect(listing.segments.map(listing.getPath)).toEqual(paths);
});

const WHOLE = formatListing(['a', 'b', 'c']);

test.each([
  ['empty', ''],
  ['cut off', WHOLE.slice(0, -1)],
  ['cut off between two files', WHOLE.slice(0, WHOLE.indexOf('"c"'))],
  ['preceded by a warning', `WARN: low memory\n${WHOLE}`],
  ['of another shape', WHOLE.replace('"time":1', '"time":"now"')],
])('a listing that is %s is refused, and does not count as a shorter one', (_, text) => {
  expect(() => parseInPieces(text, 10)).toThrow('not valid');
});
