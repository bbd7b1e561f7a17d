import { setImmediate as turn } from 'node:timers/promises';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { TargetAway, WriteRefused } from '#ledgers/lightning/replication/errors.ts';
import { PersistentConnection } from '#ledgers/lightning/replication/plugin/persistent-connection.ts';
import { MemoryTarget } from '#test/fakes/lightning/memory-target.ts';

const write = (version: number) => ({ version, statements: [`${version}`] });

describe('the connection to a replica', () => {
  let target: MemoryTarget;
  /** Ends each connection, in the order in which they were opened. */
  let ends: (() => void)[];
  let refusal: Error | undefined;
  let tries: number;
  let kept: PersistentConnection;

  beforeEach(() => {
    target = new MemoryTarget();
    ends = [];
    refusal = undefined;
    tries = 0;
    kept = new PersistentConnection({
      pause: () => turn(),
      open: async () => {
        tries += 1;
        if (refusal !== undefined) throw refusal;
        const { promise: ended, resolve } = Promise.withResolvers<void>();
        ends.push(resolve);
        const close = async () => resolve();
        return {
          ended,
          close,
          report: async () => {},
          newest: () => target.newest(),
          append: (each) => target.append(each),
        };
      },
    });
  });

  const turns = async () => {
    for (let left = 20; left > 0; left -= 1) await turn();
  };

  test('the Lightning plugin connects to the replica lazily, and reconnects automatically', async () => {
    await turns();
    expect(ends).toHaveLength(0);
    await kept.append(write(1));
    refusal = new TargetAway('away', 'Wait.');
    ends[0]?.();
    await turns();
    expect(ends).toHaveLength(1);
    refusal = undefined;
    await turns();
    expect(ends).toHaveLength(2);
    await kept.append(write(2));
    expect(ends).toHaveLength(2);
  });

  test('the Lightning plugin does not reconnect to a replica that refused it until there is a new write', async () => {
    await kept.append(write(1));
    refusal = new WriteRefused('restored elsewhere', 'Stop.');
    ends[0]?.();
    await turns();
    expect(tries).toBe(2);
    await expect(kept.append(write(2))).rejects.toThrow('restored elsewhere');
  });

  test('the Lightning plugin reconnects to the replica after a failed write', async () => {
    await kept.append(write(1));
    target.isAway = true;
    await expect(kept.append(write(2))).rejects.toMatchObject({ name: 'TargetAway' });
    target.isAway = false;
    await kept.append(write(2));
    expect(ends).toHaveLength(2);
    await kept.close();
    await turns();
    expect(ends).toHaveLength(2);
  });
});
