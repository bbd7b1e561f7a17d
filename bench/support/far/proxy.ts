import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** One HTTP request and its response. Times are in milliseconds since 1970. */
export interface Exchange {
  /** The method and the path. */
  readonly request: string;
  readonly start: number;
  end: number;
  bytesDown: number;
}

export interface Link {
  readonly roundTripMs: number;
  /** For each connection and direction. There is no slow start and no loss. */
  readonly bytesPerSecond: number;
  /** All connections share that limit. */
  readonly isShared?: boolean;
}

export interface FarProxy {
  readonly endpoint: string;
  /** Resolves to the exchanges that began while `work` ran. */
  record(work: () => Promise<unknown>): Promise<Exchange[]>;
  stop(): void;
}

const REQUEST_LINE = /^[A-Z]+ \S+(?= HTTP\/1)/;

/** Makes a server on loopback seem far away. Only HTTP is recorded. */
export async function startFarProxy(target: string, link: Link): Promise<FarProxy> {
  const options = { allowHalfOpen: true, noDelay: true };
  const exchanges: Exchange[] = [];
  const createLanes = () => ({ up: { idleAt: 0 }, down: { idleAt: 0 } });
  const sharedLanes = link.isShared === true ? createLanes() : undefined;

  const proxy = createServer(options, (client) => {
    const server = connect({ ...options, host: '127.0.0.1', port: Number(new URL(target).port) });
    let current: Exchange | undefined;

    client.on('data', (chunk: Buffer) => {
      const request = REQUEST_LINE.exec(chunk.toString('latin1', 0, 2000))?.[0];
      if (request === undefined) return;
      current = { request, start: Date.now(), end: Date.now(), bytesDown: 0 };
      exchanges.push(current);
    });

    const { up, down } = sharedLanes ?? createLanes();
    forwardSlowly(client, server, link, up);
    forwardSlowly(server, client, link, down, (bytes) => {
      if (current === undefined) return;
      current.end = Date.now();
      current.bytesDown += bytes;
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');

  return {
    endpoint: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    record: async (work) => {
      const before = exchanges.length;
      await work();
      return exchanges.slice(before);
    },
    stop: () => void proxy.close(),
  };
}

/** One direction of a link. */
interface Lane {
  /** When it has carried all that is queued. */
  idleAt: number;
}

function forwardSlowly(from: Socket, to: Socket, link: Link, lane: Lane, onDelivered?: (bytes: number) => void): void {
  // An entry without a chunk is the end of the stream.
  const queue: { readonly chunk: Buffer | undefined; readonly dueAt: number }[] = [];
  // Enough to keep the link busy if a timer is 100 ms late.
  const maxQueuedBytes = (link.bytesPerSecond * (link.roundTripMs + 100)) / 1000;
  let queuedBytes = 0;
  let timer: NodeJS.Timeout | undefined;

  function deliverDueChunks(): void {
    clearTimeout(timer);

    for (let next = queue[0]; next !== undefined && !to.writableNeedDrain; next = queue[0]) {
      const waitMs = next.dueAt - performance.now();
      // A timer takes at least a millisecond, which would add latency to a link that has none.
      if (waitMs >= 1) {
        timer = setTimeout(deliverDueChunks, waitMs);
        break;
      }

      queue.shift();
      if (next.chunk === undefined) return void to.end();
      queuedBytes -= next.chunk.length;
      onDelivered?.(next.chunk.length);
      to.write(next.chunk);
    }

    if (queuedBytes > maxQueuedBytes) from.pause();
    else from.resume();
  }

  function enqueue(chunk?: Buffer): void {
    const bytes = chunk?.length ?? 0;
    lane.idleAt = Math.max(lane.idleAt, performance.now()) + (1000 * bytes) / link.bytesPerSecond;
    queuedBytes += bytes;
    queue.push({ chunk, dueAt: lane.idleAt + link.roundTripMs / 2 });
    deliverDueChunks();
  }

  from.on('data', enqueue).on('end', enqueue);
  from.on('error', () => to.destroy());
  to.on('drain', deliverDueChunks);
}

/** The longest series of exchanges that do not overlap: about the round trips that the client has waited for. */
export function countRoundTrips(exchanges: readonly Exchange[]): number {
  let count = 0;
  let lastEnd = 0;

  for (const { start, end } of exchanges.toSorted((a, b) => a.end - b.end)) {
    if (start < lastEnd) continue;
    count += 1;
    lastEnd = end;
  }
  return count;
}
