import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import {
  type CheckFinding,
  toErrorFinding,
  toFailFinding,
  toOkFinding,
  toUnreadFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { catchLedgerholdError, ignoreError, ignoreViolation, LedgerholdError, tryRead } from '#core/errors.ts';
import { PASSED_KEY } from '#core/storage/test-part.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { ColdObject, NoSuchKey, type StoredObject, type Vault } from '#core/vault.ts';
import { listErrorCodes } from '#io/async/outages.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { isVaultDiskFullError } from '#local/disk/reserve.ts';
import type { Store } from '#stores/kind.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { FORMAT_KEY, getChainFileKey } from '#vault/layout/layout.ts';
import { UnknownFormat } from '#vault/logs/documents.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { CheckContext } from '../check.ts';

type BackupFile = Pick<StoredObject, 'key' | 'size'>;

/** Makes the requests of a large backup and of its restore. The store's other tests must have passed. */
export async function checkTransfers(ctx: CheckContext, store: Store, mayUpload: boolean): Promise<CheckFinding[]> {
  const listed = await tryRead(() => listLargestNewFiles(ctx));
  const unread = listed.failure === undefined ? [] : [toUnreadFinding('the newest backups', listed.failure)];
  const files = listed.failure === undefined ? listed.value : [];
  const largestBytes = Math.max(0, ...files.map(({ size }) => size));

  const uploads = mayUpload ? await checkUpload(store, largestBytes) : [];
  const reads = await checkRangedRead(store.vault);
  // A deployment reads its files with its own roles.
  const isWorthReading = ctx.config.aws === undefined && reads.every(({ level }) => level !== 'fail');
  return [
    ...unread,
    ...uploads,
    ...reads,
    ...(isWorthReading ? await checkFilesReadable(ctx, store.vault, files) : []),
  ];
}

/** The largest file of each node's newest backup. Other checks report records that are damaged or archived. */
async function listLargestNewFiles(ctx: CheckContext): Promise<BackupFile[]> {
  const find = (node: AnyNode) =>
    findLargestNewFile(ctx, node).catch(ignoreError(ColdObject, UnknownFormat)).catch(ignoreViolation);
  return (await mapNodes([...ctx.setNodes, ...ctx.chains], find)).flatMap((file) => file ?? []);
}

async function findLargestNewFile({ vault, reads }: CheckContext, node: AnyNode): Promise<BackupFile | undefined> {
  if (isChainNode(node)) {
    const file = (await reads.readChainState(node.name)).last?.value.file;
    return file && { key: getChainFileKey(node.name, file.name), size: file.size };
  }

  const { components = [] } = (await findNewestManifest(vault, node.name)) ?? {};
  return components.flatMap(({ artifacts }) => artifacts).toSorted((a, b) => b.size - a.size)[0];
}

const RAISE_REQUEST_LIMIT =
  'Check the largest request that the server and any proxy in front of it accept. In nginx, set `client_max_body_size 0`.';

async function checkUpload({ vault, testUpload }: Store, fileBytes: number): Promise<CheckFinding[]> {
  try {
    const { bytes, abortFailure } = await testUpload(fileBytes);
    if (abortFailure === undefined) return [toOkFinding(`${vault.url} accepts a part of ${formatBytes(bytes)}`)];

    const text = `${vault.url} keeps the parts of unfinished uploads, such as this test’s ${formatBytes(bytes)}: ${abortFailure.message}`;
    return [
      toWarnFinding(
        'UPLOAD_PARTS_KEPT',
        text,
        'Allow s3:AbortMultipartUpload, or add a lifecycle rule that aborts incomplete uploads.',
      ),
    ];
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;

    const text = `${vault.url} does not accept a part of a large backup: ${error.message}`;
    if (isVaultDiskFullError(error)) return [toWarnFinding('LARGE_UPLOAD_REFUSED', text, error.remedy)];

    // A proxy may close the connection before its answer has arrived.
    const mayBeTooLarge = listErrorCodes(error).some((code) => /^(413|EntityTooLarge|EPIPE|ECONNRESET)$/.test(code));
    const remedy = mayBeTooLarge && !vault.url.startsWith('file:') ? RAISE_REQUEST_LIMIT : error.remedy;
    return [{ ...toErrorFinding(error), text, remedy }];
  }
}

const PASS_RANGES_ON =
  'Let the server, and any proxy in front of it, accept the headers Range and If-Match. In nginx, set `proxy_cache off` for this address.';

/** Reads a small file in tiny ranges, which takes every kind of request that the download of a large one does. */
async function checkRangedRead(vault: Vault): Promise<CheckFinding[]> {
  const key = (await vault.stat(FORMAT_KEY)) === undefined ? PASSED_KEY : FORMAT_KEY;
  const expected = await vault.get(key).catch(ignoreError(ColdObject));
  if (expected === undefined || expected.length < 2) return [];

  const seen = { isOneStream: false };
  const options = { rangeBytes: Math.ceil(expected.length / 4), onOneStream: () => void (seen.isOneStream = true) };
  try {
    const received = await readAllBytes(vault.read(key, { start: 1, end: expected.length - 1 }, options));
    if (!received.equals(expected.subarray(1)))
      return [
        toFailFinding(
          'RANGES_WRONG',
          `${vault.url} sends wrong bytes for a range, so backups cannot be read`,
          PASS_RANGES_ON,
        ),
      ];
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;

    const text = `${vault.url} sends whole files but no ranges, so backups cannot be read: ${error.message}`;
    return [{ ...toErrorFinding(error), text, remedy: PASS_RANGES_ON }];
  }

  const slow = `${vault.url} refuses or ignores ranges, so each file is downloaded on one connection, which slows a restore`;
  return [
    seen.isOneStream
      ? toWarnFinding('RANGES_SLOW', slow, PASS_RANGES_ON)
      : toOkFinding(`${vault.url} can be read in ranges`),
  ];
}

const FILE_START = { start: 0, end: 1023 } as const;

/** A policy or a proxy may treat the backups differently from the small files beside them. */
async function checkFilesReadable(
  { config }: CheckContext,
  vault: Vault,
  files: readonly BackupFile[],
): Promise<CheckFinding[]> {
  const readStart = async ({ key }: BackupFile): Promise<CheckFinding[]> => {
    // Other checks report a file that is missing or cold.
    const reading = readAllBytes(vault.read(key, FILE_START)).catch(ignoreError(NoSuchKey, ColdObject));
    const error = await catchLedgerholdError(reading);
    if (error === undefined) return [];

    const text = `the backup’s file ${key} cannot be read: ${error.message}`;
    // Without a read-back, this machine may lack the permission on purpose.
    return [
      config.readBack?.perDay === 0
        ? toWarnFinding('BACKUP_FILE_UNREADABLE', text, error.remedy)
        : { ...toErrorFinding(error), text },
    ];
  };

  return (await mapNodes(files, readStart)).flat();
}
