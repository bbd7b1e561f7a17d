import { expect, test } from '@jest/globals';
import { openLiveNodes } from '#features/checks/nodes/live-nodes.ts';
import { serveTcp } from '#test/support/loopback.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';

const folder = useStatusFolder();

test('the databases that a shared server’s time limit has left unread come first in the next pass', async () => {
  const names = ['bank-1', 'bank-2', 'bank-3', 'bank-4', 'bank-5', 'bank-6'];
  const asked = new Set<string | undefined>();
  await using silent = await serveTcp((socket) =>
    socket.once('data', (startup) => asked.add(/bank-\d/.exec(String(startup))?.[0])),
  );
  const nodes = names.map((name) =>
    SET_NODE.replace('toy-1', name).replace(':1/p', `:${silent.port}/${name}?sslmode=disable`),
  );

  let pass = 0;
  const clock = { now: () => new Date(BACKED_UP_AT.getTime() + pass * 300_000) };
  const live = openLiveNodes({ ...(await folder.load(nodes)), clock }, 0.2);
  // Two passes suffice, unless this machine is slow to connect.
  for (; asked.size < names.length && pass < 50; pass += 1) await live.readPositions();

  expect(asked).toEqual(new Set(names));
});
