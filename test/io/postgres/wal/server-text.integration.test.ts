import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { parsePgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { writeConfigFiles } from '#io/postgres/wal/data-folder.ts';
import { appendSettings, readPgBackRestNeeds } from '#io/postgres/wal/needs.ts';
import { openServerShell } from '#io/postgres/wal/server-shell.ts';
import { decodeServerText, encodeServerText } from '#io/postgres/wal/server-text.ts';

const root = mkdtempSync(join(tmpdir(), 'ledgerhold-server-text-'));
afterAll(() => rmSync(root, { recursive: true }));

const toBytes = (latin1: string): Buffer => Buffer.from(latin1, 'latin1');

test.each([
  ['UTF-8', Buffer.from('Zürich 東京 😀')],
  ['UTF-8 with private characters', Buffer.from('\uf780\uf7ff\uf8ff\ufffd')],
  ['Latin-1', toBytes('Z\xfcrich \xe9\xff')],
  ['Shift JIS', toBytes('\x93\x8c\x8b\x9e\x95\x5c')],
  ['two encodings', Buffer.concat([Buffer.from('Zürich'), toBytes('Z\xfcrich \xed\xa0\x80 \xe2\x82')])],
])('config files and a passphrase in %s come back byte for byte', async (_, word) => {
  const host = mkdtempSync(join(root, 'hôte-'));
  const data = join(host, 'data');
  const config = join(host, 'etc');
  const backrest = join(host, 'pgbackrest.conf');
  for (const folder of [data, config]) mkdirSync(folder);
  const main = Buffer.concat([toBytes("cluster_name = '"), word, toBytes("'\n")]);
  const passphrase = Buffer.concat([toBytes('repo1-cipher-pass='), word, toBytes('\n')]);
  writeFileSync(join(data, 'postmaster.opts'), `/usr/bin/postgres "-D" "${config}"\n`);
  writeFileSync(join(config, 'postgresql.conf'), main);
  writeFileSync(backrest, Buffer.concat([toBytes('[global]\n'), passphrase]));
  const environment = { PATH: process.env['PATH'], PGBACKREST_CONFIG: backrest };
  const shell = openServerShell({ stanza: 'main', via: [] }, { environment, signal: new AbortController().signal });

  const artifact = Buffer.from(JSON.stringify({ needs: await readPgBackRestNeeds(shell, 'main', data) }));
  for (const path of [config, backrest]) rmSync(path, { recursive: true });
  const needs = parsePgBackRestNeeds(artifact);
  if (needs === undefined) throw new Error('the artifact has no needs');
  await writeConfigFiles(shell, needs);
  await appendSettings(shell, 'main', needs.settings);

  expect(readFileSync(join(config, 'postgresql.conf'))).toEqual(main);
  expect(readFileSync(backrest)).toEqual(Buffer.concat([toBytes('\n[main]\n'), passphrase]));
});

test('any bytes are decoded to well-formed text, which is encoded to the same bytes', async () => {
  const part = fc.oneof(
    fc.uint8Array(),
    fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
  );
  await fc.assert(
    fc.property(fc.array(part), (parts) => {
      const bytes = Buffer.concat(parts);
      const stored = Buffer.from(decodeServerText(bytes)).toString();
      expect(encodeServerText(stored)).toEqual(bytes);
    }),
  );
});
