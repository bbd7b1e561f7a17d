import { describe, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { createPresignedUrlProvider } from '#aws/s3/downloads.ts';
import { InvalidKey } from '#vault/layout/keys.ts';

describe('a download URL for a vault object', () => {
  const credentials = { accessKeyId: 'ASIAEXAMPLE', secretAccessKey: 'secret', sessionToken: 'session' };
  const downloads = createPresignedUrlProvider({
    client: createS3Client({ region: 'eu-central-1', credentials }),
    bucket: 'acme-vault',
    prefix: 'acme',
    account: '111111111111',
  });

  test('a presigned download URL is limited to one object, one bucket owner and the given time', async () => {
    const key = 'chain/consortium/2026-11-01T00:00:00Z-block-0-100000.rlp.gz';
    const { protocol, host, pathname, searchParams } = new URL(await downloads.createDownloadUrl(key, 900));
    expect({ protocol, host }).toEqual({ protocol: 'https:', host: 'acme-vault.s3.eu-central-1.amazonaws.com' });
    expect(decodeURIComponent(pathname)).toBe(`/acme/${key}`);
    expect(Object.fromEntries(searchParams)).toMatchObject({
      'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
      'X-Amz-Expires': '900',
      'X-Amz-Security-Token': 'session',
      // Held to by S3 in lower-case letters only (aws/aws-sdk-go-v2#2508).
      'x-amz-expected-bucket-owner': '111111111111',
      // No header but the host has to be sent beside it.
      'X-Amz-SignedHeaders': 'host',
    });
  });

  test('a presigned download URL cannot point outside the network’s S3 prefix', () => {
    expect(() => downloads.createDownloadUrl('../acme-2/chain/a.rlp', 900)).toThrow(InvalidKey);
  });
});
