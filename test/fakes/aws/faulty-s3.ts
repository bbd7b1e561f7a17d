import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import {
  buildS3Error,
  createS3Memory,
  type Operation,
  type S3Memory,
  type S3Request,
  type S3Response,
} from './s3-memory.ts';

/** See `faulty-s3.md` for what each does. */
export type Fault =
  | { readonly status: number; readonly code: string; readonly message?: string }
  | 'drop'
  | 'drop after'
  | 'flip'
  | 'cut'
  | 'stall';

export interface FaultyS3 {
  readonly endpoint: string;
  readonly memory: S3Memory;
  /** Every request received, in order. */
  readonly log: S3Request[];
  /** Injects `fault` into the next `times` requests for `operation`. Faults for one operation apply in order. */
  plan(operation: Operation, fault: Fault, times?: number): void;
  /** Called with each request before it is answered. */
  onRequest: (request: S3Request) => Promise<void> | void;
  stop(): Promise<void>;
}

/** An S3 in memory, on a free port of loopback, that fails as planned. */
export async function startFaultyS3(): Promise<FaultyS3> {
  const memory = createS3Memory();
  const planned: { operation: Operation; fault: Fault }[] = [];
  // A request is ignored if its client disconnects while sending it.
  const server = createServer((incoming, outgoing) => void serve(incoming, outgoing).catch(() => outgoing.destroy()));
  const serve = async (incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> => {
    const request = await readRequest(incoming);
    fake.log.push(request);
    await fake.onRequest(request);
    const index = planned.findIndex(({ operation }) => operation === request.operation);
    const [plan] = index < 0 ? [] : planned.splice(index, 1);
    respond(memory, request, plan?.fault, outgoing);
  };
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const fake: FaultyS3 = {
    endpoint: `http://127.0.0.1:${(server.address() as { port: number }).port}`,
    memory,
    log: [],
    plan: (operation, fault, times = 1) => {
      for (let time = 0; time < times; time += 1) planned.push({ operation, fault });
    },
    onRequest: () => {},
    stop: async () => {
      server.close();
      server.closeAllConnections();
      await once(server, 'close');
    },
  };
  return fake;
}

function respond(memory: S3Memory, request: S3Request, fault: Fault | undefined, outgoing: ServerResponse): void {
  const drop = (): void => void outgoing.destroy();
  if (fault === 'stall') return;
  if (fault === 'drop') return drop();
  if (typeof fault === 'object') return write(buildS3Error(fault.status, fault.code, fault.message), outgoing);
  const uploading = request.body.length > 0;
  const answer = memory.answer(
    fault === 'flip' && uploading ? { ...request, body: flipFirstBit(request.body) } : request,
  );
  if (fault === 'drop after') return drop();
  const body = Buffer.from(answer.body ?? '');
  if (fault === 'flip' && !uploading) return write({ ...answer, body: flipFirstBit(body) }, outgoing);
  if (fault !== 'cut') return write(answer, outgoing);
  outgoing.writeHead(answer.status, { ...answer.headers, 'content-length': body.length });
  outgoing.write(body.subarray(0, body.length / 2), drop);
}

export function write({ status, headers, body = '' }: S3Response, outgoing: ServerResponse): void {
  outgoing.writeHead(status, { 'content-length': Buffer.byteLength(body), ...headers });
  outgoing.end(body);
}

function flipFirstBit(body: Buffer): Buffer {
  const copy = Buffer.from(body);
  copy.writeUInt8(copy.readUInt8(0) ^ 1, 0);
  return copy;
}

export async function readRequest(incoming: IncomingMessage): Promise<S3Request> {
  const chunks: Buffer[] = [];
  for await (const chunk of incoming) chunks.push(chunk);
  const { pathname, searchParams: query } = new URL(incoming.url ?? '/', 'http://fake');
  const [, bucket = '', ...path] = pathname.split('/');
  const key = decodeURIComponent(path.join('/'));
  const headers = incoming.headers as Record<string, string>;
  return {
    operation: detectOperation(incoming.method ?? '', key, query, headers),
    bucket,
    key,
    query,
    headers,
    body: Buffer.concat(chunks),
  };
}

function detectOperation(
  method: string,
  key: string,
  query: URLSearchParams,
  headers: Record<string, string>,
): Operation {
  const upload = query.has('uploadId');
  if (method === 'PUT' && 'x-amz-copy-source' in headers) return upload ? 'UploadPartCopy' : 'CopyObject';
  if (method === 'PUT') return upload ? 'UploadPart' : 'PutObject';
  if (method === 'POST') return upload ? 'CompleteMultipartUpload' : 'CreateMultipartUpload';
  if (method === 'DELETE') return upload ? 'AbortMultipartUpload' : 'DeleteObject';
  if (method === 'HEAD') return key === '' ? 'HeadBucket' : 'HeadObject';
  if (upload) return 'ListParts';
  if (query.has('versioning')) return 'GetBucketVersioning';
  if (query.has('versions')) return 'ListObjectVersions';
  if (query.has('retention')) return 'GetObjectRetention';
  if (query.has('lifecycle')) return 'GetBucketLifecycleConfiguration';
  if (query.has('object-lock')) return 'GetObjectLockConfiguration';
  if (query.has('list-type')) return 'ListObjectsV2';
  return query.has('uploads') ? 'ListMultipartUploads' : 'GetObject';
}
