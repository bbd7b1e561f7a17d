import type { CompletedPart, UploadPartCommandOutput } from '@aws-sdk/client-s3';
import { getErrorMessage } from '#core/errors.ts';
import { VaultUnfit } from '#core/vault.ts';
import type { S3VaultOptions } from './bucket.ts';
import { getHttpStatus, hasErrorName } from './errors.ts';
import { getUploadPartSize, MAX_PARTS } from './part-sizes.ts';

/** The fields of the requests that write an object. */
interface WriteInput {
  readonly UploadId?: string;
  readonly PartNumber?: number;
  readonly ChecksumCRC32?: string;
  readonly ChecksumSHA256?: string;
  readonly MultipartUpload?: { readonly Parts: readonly CompletedPart[] };
}

const FIRST_REQUESTS: readonly unknown[] = ['PutObjectCommand', 'CreateMultipartUploadCommand'];

/**
 * Adapts a client to a server like Cloudflare R2, whose only checksum of a whole object is CRC-64/NVME, and whose parts
 * must have one size. It switches after the server has refused our usual checksum and accepted that one, which the SDK
 * computes in JavaScript, more slowly.
 */
export function withCrc64Fallback(options: S3VaultOptions): S3VaultOptions {
  let usesCrc64 = false;
  /** By upload and part number. The request that completes an upload repeats them. */
  const partChecksums = new Map<string | undefined, Map<number | undefined, string | undefined>>();
  const convert = (command: unknown, { ChecksumCRC32: _, ChecksumSHA256: __, ...input }: WriteInput): object => {
    if (command !== 'CompleteMultipartUploadCommand') return { ...input, ChecksumAlgorithm: 'CRC64NVME' };
    const checksums = partChecksums.get(input.UploadId);
    const Parts = input.MultipartUpload?.Parts.map(({ PartNumber, ETag }) => ({
      PartNumber,
      ETag,
      ChecksumCRC64NVME: checksums?.get(PartNumber),
    }));
    return { ...input, MultipartUpload: { Parts } };
  };
  options.client.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const input = args.input as WriteInput;
        const sendConverted = () => next({ ...args, input: convert(commandName, input) as typeof args.input });
        if (!usesCrc64 && FIRST_REQUESTS.includes(commandName))
          return next(args).catch(async (error: unknown) => {
            if (!mayRefuseChecksum(commandName, error)) throw error;
            const result = await sendConverted().catch((second: unknown) => {
              // The checksum has passed if the key is found taken.
              throw getHttpStatus(second) === 412 ? second : error;
            });
            usesCrc64 = true;
            return result;
          });
        if (!usesCrc64) return next(args);
        if (commandName === 'UploadPartCommand') {
          const result = await sendConverted();
          const checksums = partChecksums.getOrInsertComputed(input.UploadId, () => new Map());
          checksums.set(input.PartNumber, (result.output as UploadPartCommandOutput).ChecksumCRC64NVME);
          return result;
        }
        const isWrite = FIRST_REQUESTS.includes(commandName) || commandName === 'CompleteMultipartUploadCommand';
        return (isWrite ? sendConverted() : next(args)).finally(() => partChecksums.delete(input.UploadId));
      },
    { step: 'initialize', priority: 'low', name: 'crc64Fallback' },
  );
  const partSize = (index: number): number => {
    if (!usesCrc64) return getUploadPartSize(index);
    if (index <= MAX_PARTS) return getUploadPartSize(0);
    throw new VaultUnfit(
      `the server of s3://${options.bucket} needs parts of one size, so it takes no file above 156 GiB`,
      'Use another store for this node.',
    );
  };
  return { ...options, partSize };
}

function mayRefuseChecksum(command: unknown, error: unknown): boolean {
  if (getHttpStatus(error) === 501) return true;
  const isAboutChecksum = command !== 'PutObjectCommand' || /checksum/i.test(getErrorMessage(error));
  return isAboutChecksum && hasErrorName(error, 'InvalidRequest', 'InvalidArgument');
}
