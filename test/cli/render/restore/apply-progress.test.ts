import { expect, test } from '@jest/globals';
import { formatProgress } from '#cli/render/progress.ts';
import { describeLoad } from '#cli/render/restore/apply-progress.ts';

test.each([
  [500e6, 0, 10, '500 MB of about 1.0 GB, 50.0 MB/s, about 10 s left, 10 of 40 indexes'],
  [1e9, 600e6, 30, '1.0 GB of about 1.0 GB, 50.0 MB/s, about 3 s left, 30 of 40 indexes'],
  [1e9, 0, 40, '1.0 GB of about 1.0 GB, 50.0 MB/s, 40 of 40 indexes'],
])('a restore shows its speed and any time left, with %i bytes loaded and %i of them not yet indexed', (...row) => {
  const [bytes, unindexedBytes, indexes, text] = row;
  expect(formatProgress(describeLoad({ bytes, unindexedBytes, indexes, allIndexes: 40 }, 1e9, 10), 50e6)).toBe(text);
});
