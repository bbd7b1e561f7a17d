import { execFileSync } from 'node:child_process';
import { access, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { configureProxyFromEnv } from '#aws/clients/proxy-handler.ts';
import { sha256 } from '#io/crypto/digest.ts';
import {
  installPostgresUnlessCached,
  type PostgresRelease,
  selectPostgresRelease,
} from '#io/postgres/packages/fetch.ts';
import { CONDA_PACKAGES } from '#io/postgres/packages/pinned.ts';
import { startForwardProxy } from '#test/support/forward-proxy.ts';
import { type Loopback, serve } from '#test/support/loopback.ts';

const PATH = 'linux-64/postgresql-16.2-h1_0.conda';
const BUILT_IN = `/home/conda/feedstock_root/build_artifacts/postgresql_17/_h_env${'_placehold'.repeat(30)}_pla`;

describe('PostgreSQL from conda-forge', () => {
  let root: string;
  let mirror: Loopback;
  let offer: PostgresRelease;
  let asked: string[];
  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    const files = join(root, 'files');
    for (const name of ['bin', 'include']) await mkdir(join(files, name), { recursive: true });
    for (const name of ['pg_dump', 'psql', 'initdb'])
      await writeFile(join(files, 'bin', name), '#!/bin/sh\n', { mode: 0o755 });
    const strings = `\0${BUILT_IN}/share/zoneinfo\0--a=${BUILT_IN} --b=${BUILT_IN}/lib\0the end`;
    await writeFile(join(files, 'bin', 'postgres'), `#!/bin/sh\nexit 0\n${strings}`, { mode: 0o755 });
    await writeFile(join(files, 'include', 'postgres.h'), 'for compilers');
    const tar = execFileSync('tar', ['-cf', '-', '-C', files, 'bin', 'include']);
    const file = zipOf({
      'metadata.json': Buffer.from('{}'),
      'pkg-a.tar.zst': packed(tar),
      'info-a.tar.zst': packed('b'),
    });
    offer = { version: '16.2', packages: [{ path: PATH, majors: [16], bytes: file.length, sha256: sha256(file) }] };
    mirror = await serve(({ url = '' }, answer) => {
      asked.push(url);
      if (url === `/t/token/conda-forge/${PATH}`) answer.writeHead(302, { location: '/store/1?signed' }).end();
      else if (url === '/store/1?signed') answer.end(file);
      // The rest of it never comes.
      else if (url.startsWith('/slow/'))
        answer.writeHead(200, { 'content-length': file.length }).write(file.subarray(9));
      else answer.writeHead(404).end();
    });
  });
  afterEach(() => configureProxyFromEnv({}));
  afterAll(async () => {
    await mirror[Symbol.asyncDispose]();
    await rm(root, { recursive: true });
  });

  const options = (cache: string, channels = `${mirror.origin}/t/token/`) => {
    asked = [];
    return {
      environment: { ...process.env, CONDA_CHANNEL_ALIAS: channels, LEDGERHOLD_CACHE: join(root, cache) },
      signal: new AbortController().signal,
    };
  };
  const kept = (cache: string) => readdir(join(root, cache, 'postgres'));

  test('PostgreSQL is downloaded once, and unpacked completely into the cache', async () => {
    const folder = join(root, 'good/postgres/server-16.2');
    const good = options('good');
    expect(await installPostgresUnlessCached(offer, good)).toEqual({ folder, kept: false });
    expect(await readdir(folder)).toEqual(['bin']);
    expect(await installPostgresUnlessCached(offer, good)).toEqual({ folder, kept: true });
    expect(await kept('good')).toEqual(['server-16.2']);
    expect(asked).toEqual([`/t/token/conda-forge/${PATH}`, '/store/1?signed']);
  });

  test('patching the install path in a downloaded PostgreSQL binary leaves its other strings in place', async () => {
    const { folder } = await installPostgresUnlessCached(offer, options('$&ä'));
    const [before, after] = await Promise.all(
      [join(root, 'files'), folder].map((each) => readFile(join(each, 'bin/postgres'))),
    );
    expect(after?.length).toBe(before?.length);
    expect(after?.indexOf('the end')).toBe(before?.indexOf('the end'));
    const strings = String(after).split(/\0+/).slice(1);
    expect(strings).toEqual([`${folder}/share/zoneinfo`, `--a=${folder} --b=${folder}/lib`, 'the end']);
  });

  test('two concurrent PostgreSQL downloads give the same result', async () => {
    const both = options('both');
    const [one, other] = await Promise.all([
      installPostgresUnlessCached(offer, both),
      installPostgresUnlessCached(offer, both),
    ]);
    expect(one.folder).toBe(other.folder);
    expect(await kept('both')).toEqual(['server-16.2']);
    await access(join(one.folder, 'bin/postgres'));
  });

  test('PostgreSQL is downloaded through the proxy', async () => {
    await using proxy = await startForwardProxy();
    configureProxyFromEnv({ HTTP_PROXY: `http://127.0.0.1:${proxy.port}` });
    // Nobody listens there but by way of the proxy.
    const outside = `http://127.0.0.9:${mirror.port}`;
    await installPostgresUnlessCached(offer, options('proxied', `${outside}/t/token`));
    expect(proxy.asked).toEqual([`GET ${outside}/t/token/conda-forge/${PATH}`, `GET ${outside}/store/1?signed`]);
  });

  test('a download with the wrong checksum is refused, and nothing is kept', async () => {
    const packages = offer.packages.map((each) => ({ ...each, sha256: sha256(Buffer.from('others')) }));
    await expect(installPostgresUnlessCached({ ...offer, packages }, options('changed'))).rejects.toMatchObject({
      name: 'PostgresPackageChanged',
      kind: 'violation',
    });
    expect(await kept('changed')).toEqual([]);
  });

  test.each([
    ['a mirror that lacks the package', () => `${mirror.origin}/t/other`, `${PATH} of 127.0.0.1:PORT: it answers 404`],
    ['an invalid mirror URL', () => 'mirror.bank', 'CONDA_CHANNEL_ALIAS does not start with https:// or http://'],
  ])('downloading PostgreSQL from %s fails with a clear error that shows no access token', async (_, channels, why) => {
    await expect(installPostgresUnlessCached(offer, options('none', channels()))).rejects.toMatchObject({
      name: 'PostgresNotFetched',
      message: `PostgreSQL was not installed: ${why.replace('PORT', String(mirror.port))}`,
    });
    expect(await kept('none')).toEqual([]);
  });

  test('an interrupted PostgreSQL download leaves nothing behind', async () => {
    const interrupt = new AbortController();
    const slow = { ...options('slow', `${mirror.origin}/slow`), signal: interrupt.signal };
    const fetched = installPostgresUnlessCached(offer, slow);
    while (asked.length === 0) await new Promise(setImmediate);
    interrupt.abort(new Error('Ctrl-C'));
    await expect(fetched).rejects.toThrow('Ctrl-C');
    expect(await kept('slow')).toEqual([]);
  });

  test('each downloadable PostgreSQL release pins the same version of the server and of libpq', () => {
    for (const major of [14, 15, 16, 17, 18]) {
      const names = CONDA_PACKAGES.filter(({ path, majors }) => path.startsWith('linux-64/') && majors.includes(major));
      const versions = names.flatMap(({ path }) => /\/(?:postgresql|libpq)-([\d.]+)-/.exec(path)?.[1] ?? []);
      expect(versions).toEqual([expect.stringMatching(`^${major}\\.`), versions[0]]);
    }
    expect(() => selectPostgresRelease(9)).toThrow(expect.objectContaining({ name: 'NoPostgresPackage' }));
  });
});

const packed = (bytes: Buffer | string): Buffer => zstdCompressSync(Buffer.from(bytes));

/** The entries of a zip that compresses nothing, without its directory. */
function zipOf(entries: Readonly<Record<string, Buffer>>): Buffer {
  return Buffer.concat(
    Object.entries(entries).flatMap(([name, bytes]) => {
      const head = Buffer.alloc(30);
      head.writeUInt32LE(0x04034b50);
      head.writeUInt32LE(bytes.length, 18);
      head.writeUInt32LE(bytes.length, 22);
      head.writeUInt16LE(name.length, 26);
      return [head, Buffer.from(name), bytes];
    }),
  );
}
