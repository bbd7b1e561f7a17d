import { Agent, type ClientRequest, type IncomingMessage, type ServerResponse, request as send } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { collect } from './bytes.ts';
import { serve } from './loopback.ts';

/** A fault for one request. With `after` or `in the answer`, the server has already executed the request. */
export type ProxyFault =
  'busy' | 'busy after' | 'cut' | 'cut after' | 'cut in the answer' | 'error in 200' | 'error in 200 after';

export const PROXY_FAULTS: readonly ProxyFault[] = [
  ...(['busy', 'busy after', 'cut', 'cut after', 'cut in the answer'] as const),
  ...(['error in 200', 'error in 200 after'] as const),
];

/** The faults and the latency of the connection to one bucket. */
export interface LinkBehavior {
  /** The fault of the next request, if it has one. */
  readonly fault?: () => ProxyFault | undefined;
  /** Extra latency for each request. */
  readonly slowMs?: number;
}

/** A proxy in front of an S3 server that injects faults, separately for each bucket. */
export interface FaultyProxy extends AsyncDisposable {
  readonly endpoint: string;
  /** How often each fault was injected. */
  readonly met: ReadonlyMap<ProxyFault, number>;
  set(bucket: string, behavior: LinkBehavior): void;
  /**
   * After this many requests to a bucket, runs `act` with no request in flight, and then lets requests through again.
   */
  after(bucket: string, requests: number, act: () => Promise<void>): void;
}

/** Starts a proxy to `origin`. It keeps the Host header, so that request signatures stay valid. */
export async function startFaultyProxy(origin: string): Promise<FaultyProxy> {
  const behaviors = new Map<string, LinkBehavior>();
  const met = new Map<ProxyFault, number>();
  const gates = new Map<string, Gate>();
  const agent = new Agent({ keepAlive: true });
  const server = await serve(async (incoming, outgoing) => {
    try {
      const body = await collect(incoming);
      const [, bucket = ''] = new URL(incoming.url ?? '/', origin).pathname.split('/');
      const { fault, slowMs = 0 } = behaviors.get(bucket) ?? {};
      if (slowMs > 0) await sleep(slowMs);
      const gate = gates.get(bucket) ?? new Gate();
      gates.set(bucket, gate);
      await gate.through(async () => {
        const injected = fault?.();
        if (injected !== undefined) met.set(injected, (met.get(injected) ?? 0) + 1);
        await handleRequest({ origin, agent, body }, incoming, outgoing, injected);
      });
    } catch {
      outgoing.destroy();
    }
  });
  return {
    endpoint: server.origin,
    met,
    set: (bucket, behavior) => void behaviors.set(bucket, behavior),
    after: (bucket, requests, act) => void gates.set(bucket, new Gate(requests, act)),
    [Symbol.asyncDispose]: async () => {
      agent.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}

/** Counts requests. At the limit, it waits for those in flight and runs `act` once. */
class Gate {
  #left: number;
  #act: (() => Promise<void>) | undefined;
  #acting: Promise<void> = Promise.resolve();
  readonly #inFlight = new Set<Promise<void>>();

  constructor(requests = Number.POSITIVE_INFINITY, act?: () => Promise<void>) {
    this.#left = requests;
    this.#act = act;
  }

  async through(task: () => Promise<void>): Promise<void> {
    this.#left -= 1;
    const act = this.#left < 0 ? this.#act : undefined;
    if (act !== undefined) {
      this.#act = undefined;
      this.#acting = Promise.allSettled(this.#inFlight).then(act);
    }
    await this.#acting;
    const inFlight = task().finally(() => this.#inFlight.delete(inFlight));
    this.#inFlight.add(inFlight);
    await inFlight;
  }
}

interface Upstream {
  readonly origin: string;
  readonly agent: Agent;
  readonly body: Buffer;
}

async function handleRequest(
  upstream: Upstream,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  fault: ProxyFault | undefined,
) {
  if (fault === 'cut') return void outgoing.destroy();
  if (fault === 'busy') return sendError(outgoing, 503, 'SlowDown');
  if (fault === 'error in 200') return sendError(outgoing, getErrorStatus(incoming), 'InternalError');
  const response = await forwardRequest(upstream, incoming);
  const body = await collect(response);
  if (fault === 'cut after') return void outgoing.destroy();
  if (fault === 'busy after') return sendError(outgoing, 503, 'SlowDown');
  if (fault === 'error in 200 after') return sendError(outgoing, getErrorStatus(incoming), 'InternalError');
  outgoing.writeHead(response.statusCode ?? 500, response.rawHeaders);
  if (fault !== 'cut in the answer') return void outgoing.end(body);
  outgoing.write(body.subarray(0, body.length / 2), () => outgoing.destroy());
}

/** S3 starts its response to copies and multipart completions early, so their errors come with status 200. */
const getErrorStatus = ({ method, headers, url = '' }: IncomingMessage): number =>
  'x-amz-copy-source' in headers || (method === 'POST' && url.includes('uploadId=')) ? 200 : 500;

function sendError(outgoing: ServerResponse, status: number, code: string): void {
  const body = `<?xml version="1.0" encoding="UTF-8"?><Error><Code>${code}</Code><Message>Of this test.</Message></Error>`;
  outgoing.writeHead(status, { 'content-type': 'application/xml', 'content-length': Buffer.byteLength(body) });
  outgoing.end(body);
}

function forwardRequest(
  { origin, agent, body }: Upstream,
  { method, url, rawHeaders }: IncomingMessage,
): Promise<IncomingMessage> {
  const { hostname, port } = new URL(origin);
  return new Promise((resolve, reject) => {
    const options = { hostname, port, agent, path: url, headers: rawHeaders, setHost: false };
    const onward: ClientRequest = send({ ...options, ...(method === undefined ? {} : { method }) }, resolve);
    onward.on('error', reject).end(body);
  });
}
