import { expect, test } from '@jest/globals';
import type { VaultLocation } from '#config/schema.ts';
import { openStore } from '#features/shared/vaults.ts';
import { serve } from '../support/loopback.ts';

// Neither emulator has lifecycle rules, and Azurite has no versions. These answers follow the REST references.
Object.assign(process.env, { METADATA_SERVER_DETECTION: 'none', GCE_METADATA_HOST: '127.0.0.1:1' });

async function hasEndlessVersions(getLocation: (endpoint: string) => VaultLocation, type: string, body?: string) {
  await using server = await serve((_, response) =>
    response.writeHead(body === undefined ? 403 : 200, { 'content-type': type }).end(body),
  );
  const secrets = { env: { KEY: btoa('key') }, readFile: async () => '', secretsManager: async () => '' };
  return await (await openStore(getLocation(server.origin), { path: String, secrets })).hasEndlessVersions?.();
}

const withRule = (condition: object, type = 'Delete') => ({
  versioning: { enabled: true },
  lifecycle: { rule: [{ action: { type }, condition }] },
});

test.each([
  ['versions and no rule', { versioning: { enabled: true } }, true],
  ['a rule for live objects', withRule({ age: 30, isLive: true }), true],
  ['a rule for another prefix', withRule({ isLive: false, matchesPrefix: ['logs/'] }), true],
  ['a rule that only moves them', withRule({ isLive: false }, 'SetStorageClass'), true],
  ['a rule that deletes them', withRule({ daysSinceNoncurrentTime: 30, matchesPrefix: ['acme/'] }), false],
  ['no versions', {}, false],
  ['settings that we may not read', undefined, false],
])('a Google Cloud bucket is flagged only if it keeps old object versions forever: %s', async (_, bucket, expected) => {
  const getLocation = (endpoint: string) => ({ gcs: { bucket: 'backups', prefix: 'acme', endpoint } });
  expect(await hasEndlessVersions(getLocation, 'application/json', bucket && JSON.stringify(bucket))).toBe(expected);
});

const getVersion = (days: number) =>
  `<VersionId>${new Date(Date.now() - days * 86_400_000).toISOString().replace('Z', '1234Z')}</VersionId>`;

test.each([
  ['an old version of a deleted blob', getVersion(100), true],
  ['a recent one', getVersion(10), false],
  ['an old blob', `${getVersion(100)}<IsCurrentVersion>true</IsCurrentVersion>`, false],
  ['no versions', '', false],
])('an Azure container is flagged only if it keeps old blob versions forever: %s', async (_, version, expected) => {
  const credentials = { accountKey: { env: 'KEY' } };
  const getLocation = (server: string) => ({
    azure: { account: 'acme', container: 'backups', endpoint: `${server}/acme`, credentials },
  });
  const blob = `<Blob><Name>sets/a</Name>${version}<Properties><Content-Length>1</Content-Length></Properties></Blob>`;
  const listing = `<EnumerationResults><Blobs>${blob}</Blobs></EnumerationResults>`;
  expect(await hasEndlessVersions(getLocation, 'application/xml', listing)).toBe(expected);
});
