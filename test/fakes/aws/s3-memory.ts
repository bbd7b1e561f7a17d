import { createHash, randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { computeCrc64Base64 } from './crc64-nvme.ts';

/** A request as the fake sees it: names of headers in lower case. */
export interface S3Request {
  readonly operation: Operation;
  readonly bucket: string;
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
}

export interface S3Response {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | string;
}

export type Operation =
  | 'PutObject'
  | 'GetObject'
  | 'HeadObject'
  | 'CopyObject'
  | 'DeleteObject'
  | 'ListObjectsV2'
  | 'ListObjectVersions'
  | 'GetObjectRetention'
  | 'CreateMultipartUpload'
  | 'UploadPart'
  | 'UploadPartCopy'
  | 'CompleteMultipartUpload'
  | 'AbortMultipartUpload'
  | 'ListMultipartUploads'
  | 'ListParts'
  | 'HeadBucket'
  | 'GetBucketVersioning'
  | 'GetBucketLifecycleConfiguration'
  | 'GetObjectLockConfiguration';

const VERSION_EXPIRY =
  '<Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>';

interface Stored {
  readonly body: Buffer;
  readonly metadata: Readonly<Record<string, string>>;
  readonly modified: Date;
  /** Base64 checksum, if the upload supplied one. */
  readonly sha256?: string | undefined;
  /** The full-object CRC-32 with which an upload in parts was completed. */
  readonly crc32?: string | undefined;
  /** The number of parts, if it was uploaded in parts. */
  readonly partCount?: number;
  /** The size to report instead of the body's, so that tests need not allocate 5 GiB. */
  readonly claims?: number;
}

interface Upload extends Omit<Stored, 'body'> {
  readonly key: string;
  readonly parts: Map<number, Buffer>;
  /** The request that started the upload. Its headers determine the encryption. */
  readonly begun: S3Request;
  /** The upload's checksum algorithm, in lower case. */
  readonly algorithm: string | undefined;
}

/** In-memory S3 without fault injection. All bucket names share one object store. See `faulty-s3.md`. */
export interface S3Memory {
  readonly objects: Map<string, Stored>;
  readonly uploads: Map<string, Upload>;
  readonly bucket: {
    versions: 'Enabled' | 'Suspended' | undefined;
    locks: boolean;
    /** The XML of a rule beside the one that expires old versions. */
    lifecycleRule?: string;
    /** The bucket has a default Object Lock retention. */
    locksByDefault: boolean;
    /** The bucket policy requires `If-None-Match`, which makes every CopyObject fail. */
    demandsCondition: boolean;
    /** Whether the caller may list it. */
    lists: boolean;
    /** Keys in one page of a listing: 1,000 on S3. */
    pageSize: number;
    /** Range copies need a source larger than this many bytes: 5 MB on S3. */
    copiesRangesAbove: number;
  };
  /** Who owns a bucket; by default `OWNER`. */
  readonly owners: Map<string, string>;
  /** The policy of all buckets: false is 403. */
  allows: (request: S3Request) => boolean;
  /** Headers that say how an object is encrypted; by default as was asked, or with SSE-S3. */
  encrypts: (request: S3Request) => Readonly<Record<string, string>>;
  answer(request: S3Request): S3Response;
}

type S3State = Pick<S3Memory, 'objects' | 'uploads' | 'bucket' | 'owners' | 'encrypts'>;

export const OWNER = '111111111111';
const CRC64 = 'x-amz-checksum-crc64nvme';
const FIVE_GIB = 5 * 1024 ** 3;

export function createS3Memory(): S3Memory {
  const objects = new Map<string, Stored>();
  const uploads = new Map<string, Upload>();
  const memory: S3Memory = {
    objects,
    uploads,
    bucket: {
      versions: 'Enabled',
      locks: true,
      locksByDefault: false,
      demandsCondition: false,
      lists: true,
      pageSize: 10,
      copiesRangesAbove: 0,
    },
    owners: new Map(),
    allows: () => true,
    encrypts: getEncryptionHeaders,
    answer: (request) => {
      const owner = request.headers['x-amz-expected-bucket-owner'];
      if (owner !== undefined && owner !== getBucketOwner(memory, request.bucket))
        return buildS3Error(403, 'AccessDenied');
      if (!memory.allows(request)) return buildS3Error(403, 'AccessDenied');
      if (memory.bucket.demandsCondition && request.operation === 'CopyObject') {
        const given = request.headers['if-none-match'] !== undefined;
        return given ? buildS3Error(501, 'NotImplemented') : buildS3Error(403, 'AccessDenied');
      }
      if (memory.bucket.locksByDefault && isUnchecked(request)) return buildS3Error(400, 'InvalidRequest', UNCHECKED);
      if (!isIntact(request)) return buildS3Error(400, 'BadDigest');
      if (!matchesSignedDigest(request)) return buildS3Error(400, 'XAmzContentSHA256Mismatch');
      return operations[request.operation](memory, request);
    },
  };
  return memory;
}

const getBucketOwner = ({ owners }: S3State, bucket: string): string => owners.get(bucket) ?? OWNER;

function getEncryptionHeaders({ headers }: S3Request): Record<string, string> {
  const key = headers[SSE_KEY];
  return { [SSE]: headers[SSE] ?? 'AES256', ...(key === undefined ? {} : { [SSE_KEY]: key }) };
}

const SSE = 'x-amz-server-side-encryption';
const SSE_KEY = 'x-amz-server-side-encryption-aws-kms-key-id';

type Run = (memory: S3State, request: S3Request) => S3Response;

const operations: Readonly<Record<Operation, Run>> = {
  PutObject: (memory, request) => {
    const answer = publish(memory, request, { ...readObjectMetadata(request), body: request.body });
    const named = ['sha256', 'crc32'].map((kind) => `x-amz-checksum-${kind}`).find((name) => name in request.headers);
    const checksum = named === undefined ? computeCrc64Base64(request.body) : (request.headers[named] ?? '');
    return answer.status === 200 ? { ...answer, headers: { [named ?? CRC64]: checksum, ...answer.headers } } : answer;
  },
  CopyObject: (memory, request) => {
    const body = readCopySource(memory, request.headers);
    if (!Buffer.isBuffer(body)) return body;
    const answer = publish(memory, request, { ...readObjectMetadata(request), body });
    const tags = `<ETag>${escapeXml(computeEtag(body))}</ETag><ChecksumCRC64NVME>${computeCrc64Base64(body)}</ChecksumCRC64NVME>`;
    return answer.status === 200 ? { ...answer, ...buildXmlBody('CopyObjectResult', tags) } : answer;
  },
  GetObject: ({ objects }, { key, headers }) => {
    const found = objects.get(key);
    return found === undefined ? buildS3Error(404, 'NoSuchKey') : buildGetResponse(found, headers);
  },
  HeadObject: ({ objects, bucket }, { key }) => {
    const found = objects.get(key);
    if (found === undefined) return { status: bucket.lists ? 404 : 403 };
    const { metadata, body, sha256, crc32: crc, claims = body.length } = found;
    const digest = sha256 && { 'x-amz-checksum-sha256': sha256, 'x-amz-checksum-type': 'FULL_OBJECT' };
    const whole = crc && { 'x-amz-checksum-crc32': crc, 'x-amz-checksum-type': 'FULL_OBJECT' };
    const headers = {
      ...metadata,
      ...digest,
      ...whole,
      etag: computeObjectEtag(found),
      'content-length': String(claims),
    };
    return { status: 200, headers };
  },
  DeleteObject: ({ objects }, { key }) => {
    objects.delete(key);
    return { status: 204 };
  },
  ListObjectsV2: ({ objects, bucket }, { query }) => buildListResponse(objects, query, bucket.pageSize),
  CreateMultipartUpload: ({ uploads, encrypts }, request) => {
    const id = randomUUID();
    const algorithm = request.headers['x-amz-checksum-algorithm']?.toLowerCase();
    uploads.set(id, { ...readObjectMetadata(request), key: request.key, parts: new Map(), algorithm, begun: request });
    const begun = buildXmlResponse('InitiateMultipartUploadResult', `<UploadId>${id}</UploadId>`);
    return { ...begun, headers: encrypts(request) };
  },
  UploadPart: ({ uploads }, { query, body }) => {
    const upload = uploads.get(query.get('uploadId') ?? '');
    if (upload === undefined) return buildS3Error(404, 'NoSuchUpload');
    upload.parts.set(Number(query.get('partNumber')), body);
    return { status: 200, headers: { etag: computeEtag(body) } };
  },
  UploadPartCopy: (memory, { query, headers }) => {
    const upload = memory.uploads.get(query.get('uploadId') ?? '');
    if (upload === undefined) return buildS3Error(404, 'NoSuchUpload');
    const part = readCopySource(memory, headers);
    if (!Buffer.isBuffer(part)) return part;
    upload.parts.set(Number(query.get('partNumber')), part);
    const checksum =
      upload.algorithm === 'crc64nvme'
        ? `<ChecksumCRC64NVME>${computeCrc64Base64(part)}</ChecksumCRC64NVME>`
        : `<ChecksumCRC32>${computeCrc32Base64(part)}</ChecksumCRC32>`;
    return buildXmlResponse('CopyPartResult', `<ETag>${escapeXml(computeEtag(part))}</ETag>${checksum}`);
  },
  CompleteMultipartUpload: (memory, request) => {
    const id = request.query.get('uploadId') ?? '';
    const upload = memory.uploads.get(id);
    if (upload === undefined) return buildS3Error(404, 'NoSuchUpload');
    const refusal = findCompletionRefusal(upload, request);
    if (refusal !== undefined) return buildS3Error(400, refusal);

    const numbers = listCitedParts(request).map(({ number }) => number);
    const checksums = request.body.toString().match(/<ChecksumCRC64NVME>/g) ?? [];
    if (upload.algorithm === 'crc64nvme' && checksums.length < numbers.length)
      return buildS3Error(400, 'InvalidRequest');
    const body = Buffer.concat(numbers.map((number) => upload.parts.get(number) ?? Buffer.from('missing')));
    // Stricter than S3: a multi-part upload needs a full-object checksum. A single part was already verified.
    const needed = upload.algorithm === 'crc32' && numbers.length > 1;
    const cited = request.headers['x-amz-checksum-crc32'] ?? (needed ? 'missing' : undefined);
    if (cited !== undefined && cited !== computeCrc32Base64(body)) return buildS3Error(400, 'BadDigest');
    const answer = publish(memory, request, { ...upload, body, crc32: cited, partCount: numbers.length }, upload.begun);
    if (answer.status !== 200) return answer;
    memory.uploads.delete(id);
    const crc64 = `<ChecksumCRC64NVME>${computeCrc64Base64(body)}</ChecksumCRC64NVME>`;
    const tags = cited === undefined ? crc64 : `<ChecksumCRC32>${cited}</ChecksumCRC32>`;
    return { ...answer, ...buildXmlBody('CompleteMultipartUploadResult', tags) };
  },
  AbortMultipartUpload: ({ uploads }, { query }) =>
    uploads.delete(query.get('uploadId') ?? '') ? { status: 204 } : buildS3Error(404, 'NoSuchUpload'),
  ListMultipartUploads: ({ uploads }) => {
    const entries = [...uploads].map(
      ([id, { key, modified }]) =>
        `<Upload><Key>${escapeXml(key)}</Key><UploadId>${id}</UploadId>` +
        `<Initiated>${modified.toISOString()}</Initiated></Upload>`,
    );
    return buildXmlResponse('ListMultipartUploadsResult', `<IsTruncated>false</IsTruncated>${entries.join('')}`);
  },
  ListParts: ({ uploads }, { query }) => {
    const parts = uploads.get(query.get('uploadId') ?? '')?.parts;
    if (parts === undefined) return buildS3Error(404, 'NoSuchUpload');
    const entries = [...parts].map(
      ([number, body]) =>
        `<Part><PartNumber>${number}</PartNumber><ETag>${escapeXml(computeEtag(body))}</ETag>` +
        `<ChecksumCRC32>${computeCrc32Base64(body)}</ChecksumCRC32></Part>`,
    );
    return buildXmlResponse('ListPartsResult', `<IsTruncated>false</IsTruncated>${entries.join('')}`);
  },
  ListObjectVersions: () => buildS3Error(501, 'NotImplemented'),
  GetObjectRetention: () => buildS3Error(501, 'NotImplemented'),
  HeadBucket: () => ({ status: 200 }),
  GetBucketVersioning: ({ bucket: { versions } }) =>
    buildXmlResponse('VersioningConfiguration', versions === undefined ? '' : `<Status>${versions}</Status>`),
  GetBucketLifecycleConfiguration: ({ bucket: { lifecycleRule } }) =>
    buildXmlResponse('LifecycleConfiguration', `<Rule>${VERSION_EXPIRY}</Rule>${lifecycleRule ?? ''}`),
  GetObjectLockConfiguration: ({ bucket: { locks } }) =>
    locks
      ? buildXmlResponse('ObjectLockConfiguration', '<ObjectLockEnabled>Enabled</ObjectLockEnabled>')
      : buildS3Error(404, 'ObjectLockConfigurationNotFoundError'),
};

function listCitedParts({ body }: S3Request) {
  return [...body.toString().matchAll(/<Part>(.*?)<\/Part>/gs)].map(([, part = '']) => ({
    number: Number(/<PartNumber>(\d+)</.exec(part)?.[1]),
    md5: /<ETag>.*?([0-9a-f]{32})/.exec(part)?.[1],
    crc32: /<ChecksumCRC32>(.*?)</.exec(part)?.[1],
  }));
}

/** The code with which S3 refuses a request to complete an upload, if it does. */
function findCompletionRefusal({ parts, begun }: Upload, request: S3Request): string | undefined {
  const cited = listCitedParts(request);
  const { 'x-amz-checksum-type': type, 'x-amz-mp-object-size': size } = request.headers;
  if (cited.length === 0) return 'InvalidRequest';
  if (cited.some(({ number }, index) => number <= (cited[index - 1]?.number ?? 0))) return 'InvalidPartOrder';
  if (type === 'FULL_OBJECT' && begun.headers['x-amz-checksum-type'] !== type) return 'InvalidRequest';

  const bodies: Buffer[] = [];
  for (const { number, md5, crc32: crc } of cited) {
    const body = parts.get(number);
    if (body === undefined || `"${md5}"` !== computeEtag(body)) return 'InvalidPart';
    if (crc !== undefined && crc !== computeCrc32Base64(body)) return 'InvalidPart';
    bodies.push(body);
  }

  // The parts of an object that only claims its size are ranges in words.
  const isClaimed = bodies.some((body) => body.subarray(0, 7).toString() === '[bytes=');
  const total = bodies.reduce((sum, { length }) => sum + length, 0);
  return size === undefined || isClaimed || Number(size) === total ? undefined : 'InvalidRequest';
}

export const buildS3Error = (status: number, code: string, message = `the fake says ${code}`): S3Response => ({
  status,
  body: `<Error><Code>${code}</Code><Message>${message}</Message></Error>`,
});

function publish({ objects, encrypts }: S3State, request: S3Request, object: Stored, begun = request): S3Response {
  const { key, headers } = request;
  if (headers['if-none-match'] === '*' && objects.has(key)) return buildS3Error(412, 'PreconditionFailed');
  objects.set(key, object);
  const version = { 'x-amz-version-id': `version-of-${computeEtag(object.body).slice(1, 9)}` };
  return { status: 200, headers: { etag: computeObjectEtag(object), ...version, ...encrypts(begun) } };
}

function readObjectMetadata({ headers }: S3Request): Omit<Stored, 'body'> {
  const metadata = Object.entries(headers).filter(([name]) => name.startsWith('x-amz-meta-'));
  const sha256 = headers['x-amz-checksum-sha256'];
  return { metadata: Object.fromEntries(metadata) as Record<string, string>, modified: new Date(), sha256 };
}

/** If the signature covers the body, its digest must match the received bytes. */
function matchesSignedDigest({ headers, body }: S3Request): boolean {
  const signed = headers['x-amz-content-sha256'] ?? '';
  return !/^[0-9a-f]{64}$/.test(signed) || signed === createHash('sha256').update(body).digest('hex');
}

/** With Object Lock, S3 requires a checksum header. The digest in the signature does not count. */
const isUnchecked = ({ operation, headers }: S3Request): boolean =>
  (operation === 'PutObject' || operation === 'UploadPart') &&
  !Object.keys(headers).some((name) => name === 'content-md5' || name.startsWith('x-amz-checksum-'));

const UNCHECKED = 'Content-MD5 OR x-amz-checksum- HTTP header is required for requests with Object Lock parameters';

/** S3 refuses a body (of an object or a part) that is not what its checksum says. */
function isIntact({ operation, headers, body }: S3Request): boolean {
  if (operation !== 'PutObject' && operation !== 'UploadPart') return true;
  const sha256 = headers['x-amz-checksum-sha256'];
  if (sha256 !== undefined) return sha256 === createHash('sha256').update(body).digest('base64');
  const crc = headers['x-amz-checksum-crc32'];
  if (crc !== undefined) return crc === computeCrc32Base64(body);
  // The caller verifies the signature's digest next.
  return /^[0-9a-f]{64}$/.test(headers['x-amz-content-sha256'] ?? '');
}

function buildGetResponse(found: Stored, { range, 'if-match': match }: S3Request['headers']): S3Response {
  const [, from, to] = /^bytes=(\d+)-(\d*)$/.exec(range ?? '') ?? [];
  const { body } = found;
  const headers = { etag: computeObjectEtag(found) };
  if (match !== undefined && match !== headers.etag) return buildS3Error(412, 'PreconditionFailed');
  if (from === undefined) return { status: 200, headers: { ...headers, ...buildCrcHeaders(body) }, body };
  if (Number(from) >= body.length) return buildS3Error(416, 'InvalidRange');

  const part = body.subarray(Number(from), to === '' ? undefined : Number(to) + 1);
  const position = { 'content-range': `bytes ${from}-${Number(from) + part.length - 1}/${body.length}` };
  const checksum = part.length === body.length && buildCrcHeaders(body);
  return { status: 206, headers: { ...headers, ...position, ...checksum }, body: part };
}

/** Returns the bytes to copy, or an error response. The source's bucket name only matters for the owner check. */
function readCopySource(memory: S3State, headers: S3Request['headers']): Buffer | S3Response {
  const [bucket = '', ...path] = (headers['x-amz-copy-source'] ?? '').split('/');
  const owner = headers['x-amz-source-expected-bucket-owner'];
  if (owner !== undefined && owner !== getBucketOwner(memory, bucket)) return buildS3Error(403, 'AccessDenied');
  const found = memory.objects.get(decodeURIComponent(path.join('/')));
  if (found === undefined) return buildS3Error(404, 'NoSuchKey');
  const match = headers['x-amz-copy-source-if-match'];
  if (match !== undefined && match !== computeObjectEtag(found)) return buildS3Error(412, 'PreconditionFailed');
  const { body, claims = body.length } = found;
  const range = headers['x-amz-copy-source-range'];
  if (range === undefined) return claims > FIVE_GIB ? buildS3Error(400, 'InvalidRequest') : body;
  if (claims <= memory.bucket.copiesRangesAbove) return buildS3Error(400, 'InvalidRequest');
  const [from, to] = (/^bytes=(\d+)-(\d+)$/.exec(range) ?? []).slice(1).map(Number);
  if (from === undefined || to === undefined || to >= claims) return buildS3Error(400, 'InvalidArgument');
  if (to - from >= FIVE_GIB) return buildS3Error(400, 'EntityTooLarge');
  return found.claims === undefined ? body.subarray(from, to + 1) : Buffer.from(`[${range}]`);
}

function buildListResponse(objects: Map<string, Stored>, query: URLSearchParams, pageSize: number): S3Response {
  const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
  const prefix = query.get('prefix') ?? '';
  const keys = [...objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
  const page = keys.slice(0, Math.min(pageSize, Number(query.get('max-keys') ?? pageSize)));
  const entries = page.map((key) => {
    const { body, modified } = objects.get(key) ?? { body: [], modified: new Date() };
    const size = `<Size>${body.length}</Size><LastModified>${modified.toISOString()}</LastModified>`;
    return `<Contents><Key>${escapeXml(key)}</Key>${size}</Contents>`;
  });
  const more = page.length < keys.length;
  const next = more ? `<NextContinuationToken>${escapeXml(page.at(-1) ?? '')}</NextContinuationToken>` : '';
  return buildXmlResponse('ListBucketResult', `<IsTruncated>${more}</IsTruncated>${next}${entries.join('')}`);
}

const buildXmlBody = (root: string, inside: string) => ({ body: `<${root}>${inside}</${root}>` });
const buildXmlResponse = (root: string, inside: string): S3Response => ({ status: 200, ...buildXmlBody(root, inside) });
const escapeXml = (text: string): string => text.replace(/[&<>"']/g, (letter) => `&#${letter.charCodeAt(0)};`);
const computeEtag = (body: Buffer): string => `"${createHash('md5').update(body).digest('hex')}"`;
/** The ETag of an upload in parts ends in their number, so it differs from that of the same bytes in one request. */
const computeObjectEtag = ({ body, partCount }: Stored): string =>
  partCount === undefined ? computeEtag(body) : computeEtag(body).replace(/"$/, `-${partCount}"`);
const buildCrcHeaders = (body: Buffer) => ({
  'x-amz-checksum-crc32': computeCrc32Base64(body),
  'x-amz-checksum-type': 'FULL_OBJECT',
});

function computeCrc32Base64(body: Buffer): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(crc32(body));
  return bytes.toString('base64');
}
