import { randomBytes } from 'node:crypto';
import type * as Identity from '@azure/identity';
import type * as Sdk from '@azure/storage-blob';
import { describeCharge } from '#core/storage/storage-classes.ts';
import { findTestPartSize } from '#core/storage/test-part.ts';
import type { Thaw } from '#core/storage/thaw.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { destroyOnAbort } from '#vault/transfer/range-source.ts';
import { uploadParts } from '#vault/transfer/upload-parts.ts';
import type { StoreOpener, StoreSources } from '../kind.ts';
import { createObjectStore, importSdk, type ObjectClient } from '../object-store.ts';
import { assertStoreAnswered, createRequestSender, withRetriedRequests } from '../requests.ts';
import type { AzureSettings } from './kind.ts';

const REMEDY =
  'Check the network, the names of account and container, and the key or the role Storage Blob Data Contributor.';

/** 16 MiB, doubled after every 10,000 blocks. So a blob's 50,000 blocks hold 4.7 TiB. */
const getBlockSize = (index: number): number => 2 ** (24 + Math.floor(index / 10_000));

/** A version's id is the time of its creation, from which lifecycle rules count too. */
const OLD_VERSION_MS = 90 * 86_400_000;

/** With jitter, at most 16 s in all. */
const RETRY_DELAYS = [0.5, 3, 7] as const;

export const openStore: StoreOpener<AzureSettings> = (settings, sources) =>
  createObjectStore(`azure://${settings.account}/${settings.container}`, settings, REMEDY, () =>
    connect(settings, sources),
  );

async function openContainer(settings: AzureSettings, { readSecret }: StoreSources): Promise<Sdk.ContainerClient> {
  const { account, credentials, endpoint = `https://${account}.blob.core.windows.net` } = settings;
  const sdk = await importSdk<typeof Sdk>('@azure/storage-blob');
  const accountKey = credentials ? await readSecret(credentials.accountKey) : process.env['AZURE_STORAGE_KEY'];
  const credential = accountKey
    ? new sdk.StorageSharedKeyCredential(account, accountKey)
    : new (await importSdk<typeof Identity>('@azure/identity')).DefaultAzureCredential();
  return new sdk.BlobServiceClient(endpoint, credential, { retryOptions: { maxTries: 1 } }).getContainerClient(
    settings.container,
  );
}

/** The SDK reports a download that was cut as if we had aborted it. */
async function* nameBrokenConnection(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch (cause) {
    if ((cause as Error).name !== 'AbortError') throw cause;
    throw Object.assign(new Error('the connection broke', { cause }), { code: 'ECONNRESET' });
  }
}

function formatThawCommands(settings: AzureSettings): Pick<Thaw, 'command' | 'listCommand'> {
  const { account, container, endpoint, credentials } = settings;
  const hasKey = credentials !== undefined || Boolean(process.env['AZURE_STORAGE_KEY']);
  const words = ['--auth-mode', hasKey ? 'key' : 'login', '--account-name', account, '--container-name', container];
  if (endpoint !== undefined) words.push('--blob-endpoint', endpoint);

  const place = words.map(quoteShellArg).join(' ');
  const query = `"[?properties.blobTier=='Archive'].name"`;
  return {
    command: `az storage blob set-tier ${place} --tier Hot --name`,
    listCommand: `az storage blob list ${place} --num-results '*' --query ${query} --output tsv --prefix`,
  };
}

type BlobListing = ReturnType<Sdk.ContainerClient['listBlobsFlat']>;

async function connect(settings: AzureSettings, sources: StoreSources): Promise<ObjectClient> {
  let container = await openContainer(settings, sources);
  const thawCommands = formatThawCommands(settings);
  const sendRequest = createRequestSender(
    `azure://${settings.account}/${settings.container}`,
    settings.endpoint,
    RETRY_DELAYS,
  );

  /** Makes a new iterator for each attempt, because one that has failed cannot continue. */
  const listPage = (options: Sdk.ContainerListBlobsOptions, page: Parameters<BlobListing['byPage']>[0] = {}) =>
    sendRequest(async (): Promise<Sdk.ContainerListBlobFlatSegmentResponse> => {
      const checked = { ...options, onResponse: assertStoreAnswered };
      const { value } = await container.listBlobsFlat(checked).byPage(page).next();
      return value;
    });

  async function* listBlobs(options: Sdk.ContainerListBlobsOptions, maxPageSize: number): AsyncGenerator<Sdk.BlobItem> {
    let continuationToken: string | undefined;
    do {
      const page = await listPage(options, { maxPageSize, ...(continuationToken && { continuationToken }) });
      yield* page.segment.blobItems;
      ({ continuationToken } = page);
    } while (continuationToken);
  }

  return {
    async create(key, body, writeId, upload) {
      const send = (
        request: (blob: Sdk.BlockBlobClient, abortSignal: AbortSignal) => Promise<unknown>,
        stop?: AbortSignal,
      ) =>
        withRetriedRequests(upload, sendRequest).send(
          (signal) =>
            request(container.getBlockBlobClient(key), signal).catch(async (error: unknown) => {
              // The key may have been rotated during the upload.
              container = await openContainer(settings, sources);
              throw error;
            }),
          stop,
        );
      const options = { conditions: { ifNoneMatch: '*' }, metadata: { writeid: writeId } };
      if (body instanceof Uint8Array)
        return void (await send((blob, abortSignal) => blob.upload(body, body.length, { ...options, abortSignal })));
      const ids: string[] = [];
      const sendPart = (block: Buffer, stop: AbortSignal): Promise<unknown> => {
        // Writers of one key share its uncommitted blocks, so each uses ids of its own. All must have one length.
        const id = btoa(`${writeId}${String(ids.length).padStart(6, '0')}`);
        ids.push(id);
        return send((blob, abortSignal) => blob.stageBlock(id, block, block.length, { abortSignal }), stop);
      };

      await uploadParts(body, { partSize: getBlockSize, sendPart, signal: upload.signal });
      await send((blob, abortSignal) => blob.commitBlockList(ids, { ...options, abortSignal }));
    },
    async testUpload(key, fileBytes, upload) {
      const { send } = withRetriedRequests(upload, sendRequest);
      const blob = container.getBlockBlobClient(key);
      const block = randomBytes(findTestPartSize(getBlockSize, fileBytes));
      // Each test uses the same id, so blocks that cannot be deleted replace each other.
      await send((abortSignal) => blob.stageBlock(btoa('test'), block, block.length, { abortSignal }));

      // Deleting a blob that was never committed discards its blocks.
      await send((abortSignal) => blob.deleteIfExists({ abortSignal })).catch(() => {});
      return block.length;
    },
    // By a listing, because a caching proxy turns HEAD into GET, which breaks the signature.
    async readWriteId(key) {
      for await (const { name, metadata } of listBlobs({ prefix: key, includeMetadata: true }, 1))
        return name === key ? metadata?.['writeid'] : undefined;
      return undefined;
    },
    async read(key, { from, to, version, signal }) {
      const count = to === Infinity ? undefined : to - from;
      const response = await sendRequest(
        () =>
          container.getBlobClient(key).download(from, count, {
            abortSignal: signal,
            conditions: version === undefined ? {} : { ifMatch: version },
            // The SDK would resume a body without checking which range it gets.
            maxRetryRequests: 0,
          }),
        signal,
      );

      const { readableStreamBody, contentRange, contentLength, etag } = response;
      const body = nameBrokenConnection(destroyOnAbort(readableStreamBody as AsyncIterable<Uint8Array>, signal));
      return { body, status: response._response.status, contentRange, contentLength, version: etag };
    },
    async *list(prefix, _from, maxPageSize) {
      for await (const { name: key, properties } of listBlobs({ prefix }, maxPageSize)) {
        const { contentLength: size = 0, lastModified: modifiedAt, accessTier, archiveStatus } = properties;
        const thaw = { ...thawCommands, name: key, isUnderWay: archiveStatus !== undefined };
        // Azure's tier named Cold needs no thaw.
        const tier = accessTier === 'Archive' ? { isArchived: true, thaw } : describeCharge(accessTier);
        yield { key, size, modifiedAt, ...tier };
      }
    },
    remove: async (key) => void (await sendRequest(() => container.getBlobClient(key).deleteIfExists())),
    // Only the management API shows lifecycle rules, so this looks at the first page for a version that none has removed.
    readDateHeader: async (prefix) => (await listPage({ prefix }, { maxPageSize: 1 })).date?.toUTCString(),
    async hasEndlessVersions(prefix) {
      const page = await listPage({ prefix, includeVersions: true });
      return page.segment.blobItems.some(
        ({ versionId = '', isCurrentVersion }) =>
          !isCurrentVersion && Date.now() - Date.parse(versionId) > OLD_VERSION_MS,
      );
    },
  };
}
