import type * as Sdk from '@google-cloud/storage';
import { describeJsonError } from '#core/parsing/json.ts';
import { describeCharge } from '#core/storage/storage-classes.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { StoreOpener, StoreSources } from '../kind.ts';
import { createObjectStore, importSdk, type ObjectClient } from '../object-store.ts';
import { assertStoreAnswered, createRequestSender, withRetriedRequests } from '../requests.ts';
import { downloadRange } from './download.ts';
import type { GcsSettings } from './kind.ts';
import { testChunkUpload, uploadChunks } from './upload.ts';

const REMEDY =
  'Check the network, the name of the bucket, and that the credentials have the role Storage Object User on it.';

/** Without a key and a project, the SDK would look for default credentials even for an emulator. */
const EMULATOR_LOGIN = { projectId: 'emulator', apiKey: 'emulator' };

/** With jitter, at most 2.1 s in all. */
const RETRY_DELAYS = [0.1, 0.4, 0.9] as const;

export const openStore: StoreOpener<GcsSettings> = (settings, sources) =>
  createObjectStore(`gs://${settings.bucket}`, settings, REMEDY, () => connect(settings, sources));

async function connect(
  { bucket: name, endpoint, credentials }: GcsSettings,
  { readSecret }: StoreSources,
): Promise<ObjectClient> {
  const { Storage } = await importSdk<typeof Sdk>('@google-cloud/storage');
  // No token is sent without TLS.
  const isEmulator = endpoint?.startsWith('http:') === true;
  const bucket = new Storage({
    ...(credentials && !isEmulator && { credentials: parseKey(await readSecret(credentials.serviceAccountKey)) }),
    ...(endpoint !== undefined && { apiEndpoint: endpoint, useAuthWithCustomEndpoint: !isEmulator }),
    ...(isEmulator && EMULATOR_LOGIN),
    retryOptions: { autoRetry: false, retryableErrorFn: () => false },
  }).bucket(name);
  const send = createRequestSender(`gs://${name}`, endpoint, RETRY_DELAYS);
  return {
    async create(key, body, writeId, plainUpload) {
      const upload = withRetriedRequests(plainUpload, send);
      const options = { preconditionOpts: { ifGenerationMatch: 0 }, metadata: { metadata: { writeId } } };
      const file = bucket.file(key);
      if (body instanceof Uint8Array)
        return upload.send(() => file.save(Buffer.from(body), { ...options, resumable: false }));
      const [url] = await upload.send(() => file.createResumableUpload(options));
      await uploadChunks(bucket.storage, url, body, upload);
    },
    async testUpload(key, _fileBytes, plainUpload) {
      const upload = withRetriedRequests(plainUpload, send);
      const options = { preconditionOpts: { ifGenerationMatch: 0 } };
      const [url] = await upload.send(() => bucket.file(key).createResumableUpload(options));
      return testChunkUpload(bucket.storage, url, upload);
    },
    readWriteId: async (key) => (await send(() => bucket.file(key).getMetadata()))[0].metadata?.['writeId']?.toString(),
    read: (key, request) => send(() => downloadRange(bucket, key, request), request.signal),
    async *list(prefix, startOffset, maxResults) {
      let query: Sdk.GetFilesOptions | undefined = { prefix, maxResults, ...(startOffset !== '' && { startOffset }) };
      while (query) {
        const page: Sdk.GetFilesOptions = { ...query, autoPaginate: false };
        const [files, next, response]: Sdk.GetFilesResponse = await send(() => bucket.getFiles(page));
        assertStoreAnswered(response);
        for (const { name: key, metadata } of files)
          yield {
            key,
            size: Number(metadata.size ?? 0),
            modifiedAt: new Date(metadata.timeCreated ?? Number.NaN),
            ...describeCharge(metadata.storageClass),
          };
        query = next;
      }
    },
    remove: async (key) => void (await send(() => bucket.file(key).delete({ ignoreNotFound: true }))),
    async readDateHeader(prefix) {
      // The SDK's own listing does not pass on the headers.
      const { storageTransport, apiEndpoint } = bucket.storage;
      const request = { url: new URL(`/storage/v1/b/${name}/o`, apiEndpoint), params: { prefix, maxResults: 1 } };
      const { headers } = await send(() => storageTransport.authClient.request(request));
      return headers.get('date') ?? undefined;
    },
    async hasEndlessVersions(prefix) {
      const [{ versioning, lifecycle }] = await send(() => bucket.getMetadata());
      const expires = lifecycle?.rule?.some(({ action, condition: { isLive, matchesPrefix = [''] } }) => {
        const overlaps = matchesPrefix.some((start) => prefix.startsWith(start) || start.startsWith(prefix));
        return action.type === 'Delete' && isLive !== true && overlaps;
      });
      return versioning?.enabled === true && expires !== true;
    },
  };
}

/** The parser's own error would quote the key. */
function parseKey(text: string): NonNullable<Sdk.StorageOptions['credentials']> {
  try {
    return JSON.parse(text);
  } catch {
    throw new VaultUnavailable(
      `\`credentials.serviceAccountKey\` is not JSON: ${describeJsonError(text)}`,
      'Give the key file as Google made it.',
    );
  }
}
