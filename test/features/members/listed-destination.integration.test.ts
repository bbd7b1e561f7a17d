import { resolve } from 'node:path';
import { expect, test } from '@jest/globals';
import { assertDestinationListed } from '#features/members/resolve-destination.ts';
import type { LoadedConfig } from '#features/shared/config.ts';

const account = '222222222222';
const bucket = { bucket: 'theirs', region: 'eu-west-1' };
const members = [
  { id: 'folder', folder: 'copies' },
  { id: 'bucket', account, ...bucket },
  { id: 'account', account },
  { id: 'server', account, endpoint: 'http://127.0.0.1:1' },
  { id: 'google', gcs: { bucket: 'theirs' } },
];
const loaded = { config: { members }, path: (path: string) => resolve('/site', path) } as LoadedConfig;

test.each([
  ['folder', {}],
  ['folder', { folder: '/site/copies' }],
  ['bucket', { ...bucket, account, kmsKey: 'key' }],
  ['account', bucket],
  ['google', {}],
])('the console may add the member %s with %j', (id, options) => {
  expect(() => assertDestinationListed(loaded, id, options)).not.toThrow();
});

test.each([
  ['unlisted', { folder: 'copies' }],
  ['unlisted', { ...bucket, account }],
  ['folder', { folder: 'copies/../ledgerhold-secrets' }],
  ['folder', { ...bucket, account }],
  ['bucket', { bucket: 'other' }],
  ['account', { folder: 'copies' }],
  ['account', { ...bucket, account: '333333333333' }],
  ['server', bucket],
  ['google', { folder: 'copies' }],
])('the console may not add the member %s with %j', (id, options) => {
  expect(() => assertDestinationListed(loaded, id, options)).toThrow('the config does not');
});
