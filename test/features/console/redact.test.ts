import { randomUUID } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { listKnownSecrets, redactJson } from '#features/console/redact.ts';

const KEY = randomUUID();

test.each([
  ['postgres://app:p@ss/word@db:5432/ledger refused', 'postgres://***@db:5432/ledger refused'],
  [`https://rpc.example.com/v3/${KEY} is silent`, 'https://rpc.example.com/v3/*** is silent'],
  [`https://rpc.example.com/?apikey=${KEY}&b=1`, 'https://rpc.example.com/?apikey=***&b=***'],
  ['s3://vault?region=x&endpoint=http://a:b@minio', 's3://vault?region=x&endpoint=http://***@minio'],
])('redaction masks the credentials in %s', (text, masked) => {
  expect(redactJson({ nested: [{ text }] }, [])).toEqual({ nested: [{ text: masked }] });
});

test.each([
  's3://a-bucket-with-a-very-long-name/a-prefix-that-is-long-too?region=eu-central-1',
  'file:///var/lib/a-folder-with-a-very-long-name/vault',
  'https://a-host-with-a-very-long-name/api/validator/v0',
  'postgres://db.internal:5432/participant_of_the_validator_1',
])('secret redaction leaves %s unchanged', (text) => {
  expect(redactJson(text, [])).toBe(text);
});

test('redaction masks secrets from environment variables wherever they appear in a text', async () => {
  const secrets = await listKnownSecrets({ AWS_SESSION_TOKEN: KEY, AWS_SECRET_ACCESS_KEY: 'test' });
  expect(redactJson(`the latest token was ${KEY}`, secrets)).toBe('the latest token was ***');
});
