import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { classifyWrite, getVersionDelta, type LogHead } from '#ledgers/lightning/replication/log/decide.ts';

const TOP = 2 ** 32;
const version = fc.oneof(fc.integer({ min: 0, max: TOP - 1 }), fc.constantFrom(0, 1, TOP - 1, 2 ** 31));
const written = (at: number): LogHead => ({ version: at, write: 'written', record: 'written' });

describe('how the replica’s log classifies a write', () => {
  test('the Lightning replica appends only the next write in sequence, even when the counter wraps to 0', async () => {
    await fc.assert(
      fc.property(version, version, (newest, offered) => {
        const decision = classifyWrite(written(newest), { version: offered, digest: 'new', isPragmaOnly: false });
        expect(decision === 'append').toBe(offered === (newest + 1) % TOP);
        // All others are refused: half of the circle is older, the other half is ahead.
        const ahead = (offered - newest + TOP) % TOP;
        expect(decision === 'older').toBe(ahead === 0 || ahead >= TOP / 2);
        expect(decision === 'gap').toBe(ahead > 1 && ahead < TOP / 2);
      }),
    );
  });

  test('a Lightning replica does not count a write of only SQLite settings (PRAGMAs) as a data change', async () => {
    await fc.assert(
      fc.property(version, version, (newest, offered) => {
        const decision = classifyWrite(written(newest), { version: offered, digest: 'new', isPragmaOnly: true });
        expect(['beside', 'older', 'gap']).toContain(decision);
        expect(decision === 'beside').toBe([0, -1].includes(getVersionDelta(newest, offered)));
      }),
    );
  });

  test('a Lightning replica recognizes a write that is sent twice, and does not store it again', () => {
    const newest = { version: 7, write: 'written', record: 'pragmas' };
    expect(classifyWrite(newest, { version: 7, digest: 'written', isPragmaOnly: false })).toBe('repeat');
    expect(classifyWrite(newest, { version: 7, digest: 'pragmas', isPragmaOnly: true })).toBe('repeat');
  });

  test('a Lightning replica does not store a write that its full copy of the database already contains', () => {
    const snapshot = { version: 7, write: undefined, record: undefined };
    expect(classifyWrite(snapshot, { version: 7, digest: 'new', isPragmaOnly: false })).toBe('older');
    expect(classifyWrite(snapshot, { version: 8, digest: 'new', isPragmaOnly: false })).toBe('append');
  });

  test('an empty Lightning replica accepts only the first write of a new node', () => {
    expect(classifyWrite(undefined, { version: 1, digest: 'new', isPragmaOnly: false })).toBe('append');
    expect(classifyWrite(undefined, { version: 2, digest: 'new', isPragmaOnly: false })).toBe('gap');
  });
});
